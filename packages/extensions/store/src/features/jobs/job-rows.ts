import { isDeepStrictEqual } from "node:util";
import type { Random } from "@octopii/interfaces";
import { encodeKey, getPrefixRange } from "../../data/encoding/keys.ts";
import { decodeValue, encodeValue, readValue } from "../../data/encoding/values.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import type { JobPolicy } from "../../definition/job-settings.ts";
import type { JobFailure, JobState } from "../../definition/jobs.ts";
import type { ReadonlyTable } from "../../definition/table.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import type { CallerRelease } from "../../schema/release.ts";
import type { ReleaseGate } from "../../schema/release-gate.ts";
import {
  countFreeSlots,
  findNextStart,
  type GroupLimits,
  type GroupRow,
  JobGroups,
} from "./job-groups.ts";
import type { StoredInput } from "./job-input.ts";
import { countStartsLeft, type RateState } from "./rate-limit.ts";
import { inputsTable } from "./shared.ts";

/** An id to the members of its {@link JobRow}, as {@link encodeJob} orders them. */
const jobsTable = "$jobs";
/**
 * Orders the jobs of each type and state: {@link QueueKey} to a batch of ids. The jobs that one
 * transaction gives the same position share a row, which halves the writes of a busy queue.
 */
const queuesTable = "$jobQueues";
/** A name to its {@link TypeRow}. */
export const typesTable = "$jobTypes";
/** A {@link MemberKey} to the job's type, for each stored job that has a group. */
const membersTable = "$jobGroupMembers";
/**
 * `[name, deduplication key, sequence]` to the id, for each unfinished job that has a key. All but
 * the first job of a key are blocked.
 */
const keysTable = "$jobKeys";

export const jobStates = [
  "blocked",
  "delayed",
  "waiting",
  "active",
  "completed",
  "cancelled",
  "failed",
] as const;

/** A job, without its input. Times are log times. */
export interface JobRow {
  name: string;
  state: JobState;
  /** Orders its queue: when it is due, when its lease ends, or when it finished. */
  at: number;
  /** Orders the jobs of a type that have the same `at`. */
  sequence: number;
  /** The `sequence` of the job that started this job's batch. */
  batch: number;
  attempts: number;
  priority?: number;
  /** A dead letter keeps the limits, for a retry after its group has been deleted. */
  group?: [id: string, position: number, limits?: GroupLimits];
  key?: string;
  /** Identifies the claim whose worker may end the job. */
  token?: number;
  startedAt?: number;
  /** How many attempts in a row have lost their worker. */
  interruptions?: number;
  isCancelled?: true;
  /** When its handler first threw `RetryAfterError`. */
  postponedAt?: number;
  /** When a dead letter that has never run was due, so that a retry does not run it early. */
  dueAt?: number;
  /** The ID of the last bulk change that promoted it. */
  promotedBy?: number;
  /** The span that enqueued the job. It is dropped once the job cannot run again. */
  traceContext?: string;
  progress?: Uint8Array;
  result?: Uint8Array;
  error?: JobFailure;
}

/** The members that most jobs lack. They come last, and are left out of the row. */
const rareFields = [
  ...["priority", "group", "key", "result", "progress", "error", "interruptions", "isCancelled"],
  ...["postponedAt", "dueAt", "traceContext", "promotedBy"],
] as readonly (keyof JobRow)[];

function encodeJob(job: JobRow): Uint8Array {
  const { name, state, at, sequence, batch, attempts, token, startedAt } = job;
  const values: unknown[] = [name, state, at, sequence, batch, attempts, token, startedAt];
  for (const field of rareFields) values.push(job[field]);
  while (values.at(-1) === undefined) values.pop();
  return encodeValue(values);
}

function decodeJob(values: readonly unknown[]): JobRow {
  const [name, state, at, sequence, batch, attempts, token, startedAt, ...rare] = values;
  const job: Record<string, unknown> = {
    name,
    state,
    at,
    sequence,
    batch,
    attempts,
    token,
    startedAt,
  };
  for (const [index, value] of rare.entries())
    if (value !== undefined) job[rareFields[index] as string] = value;
  return job as unknown as JobRow;
}

/** A job that is in no queue yet. */
export type NewJob = Omit<JobRow, "state" | "sequence" | "batch" | "group">;

/** The state of a job type. It is rewritten by every transaction that changes one of its jobs. */
export interface TypeRow extends RateState {
  /** In the order of {@link jobStates}. */
  counts: number[];
  sequence: number;
  /** Whether a claim would return a job. */
  isClaimable: boolean;
  isPaused: boolean;
  /** Set by a dead letter, until a job completes. */
  hasFailedLast?: true;
  retainedBytes: number;
  /** The attempts that have ended, those of them that failed, and the duration of all. */
  totals: { ended: number; failed: number; durationMs: number };
}

type QueueKey = [name: string, state: number, priority: number, at: number, batch: number];
export type MemberKey = [group: string, section: number, position: number, id: string];

/** The job types and settings of a node, for the transactions that read or change jobs. */
export interface JobHost {
  readonly jobs: ModuleDefinition["jobs"];
  readonly release: CallerRelease;
  /** On the leader, it also has the types that only other members declare. */
  readonly policies: Map<string, JobPolicy>;
  readonly random: Random;
  /**
   * How many bytes one call of a worker may write. The worker sends the rest in its next call. It
   * also limits the trace contexts in the jobs of one command.
   */
  readonly maxCallBytes: number;
  /** Whether the dead letters of timers get a stack. */
  readonly recordStacks?: boolean;
  readonly releaseGate: ReleaseGate;
  /** Called when a type has a job to claim. The transaction may still be rolled back. */
  readonly onClaimable?: (name: string) => void;
  /** Called in the transaction in which an attempt has ended as a dead letter. */
  readonly onDeadLetter?: (writer: JobWriter, id: string, job: JobRow) => void;
}

/** Roughly the size of the rows of a finished job, without its values. */
const finishedJobBytes = 200;
/** Removing a job rewrites its batch, so a batch stays near 1 KiB. */
export const maxBatchJobs = 32;
const idBytes = 38;
/** Bounds one transaction. After its concurrency was raised, each claim admits more jobs. */
const maxAdmissions = 4;
/** Bounds the transaction that raises a rate limit. Further jobs keep their earlier delay. */
const maxReleases = 256;

export const isFinished = ({ state }: { state: JobState }): boolean =>
  state === "completed" || state === "cancelled" || state === "failed";

/** Unfinished jobs share a section of their group, so that only their end moves their row. */
export const getSection = (state: JobState): number =>
  isFinished({ state }) ? jobStates.indexOf(state) : 0;

export const getCount = (type: TypeRow, state: JobState): number =>
  type.counts[jobStates.indexOf(state)] as number;

/** Returns how many jobs a claim may take at the log time `now`. */
export function countClaimable(type: TypeRow, policy: JobPolicy | undefined, now: number): number {
  if (policy === undefined || type.isPaused) return 0;
  const left = countStartsLeft(type, policy.rateLimit, now);
  const slots = policy.concurrency - getCount(type, "active");
  return Math.max(0, Math.min(getCount(type, "waiting"), slots, left));
}

/** Reads the rows of jobs. */
export class JobReader {
  readonly view: ReadTransaction;
  readonly queues: ReadonlyTable<string[], QueueKey>;
  #last = { id: "", rowKey: encodeKey(jobsTable, "") };

  constructor(view: ReadTransaction) {
    this.view = view;
    this.queues = view.table(queuesTable);
  }

  get members(): ReadonlyTable<string, MemberKey> {
    return this.view.table(membersTable);
  }

  get(id: string): JobRow | undefined {
    const values = readValue<unknown[]>(this.view.reader, this.getRowKey(id));
    return values && decodeJob(values);
  }

  /** Reuses the key of a read for the write that follows, because hashing a new string is slow. */
  protected getRowKey(id: string): string {
    if (id !== this.#last.id) this.#last = { id, rowKey: encodeKey(jobsTable, id) };
    return this.#last.rowKey;
  }

  getInput(id: string): StoredInput | undefined {
    return readValue(this.view.reader, encodeKey(inputsTable, id));
  }

  getType(name: string): TypeRow {
    return readValue<TypeRow>(this.view.reader, encodeKey(typesTable, name)) ?? createType();
  }

  /** Returns the id of the first or last unfinished job that has a deduplication key. */
  findByKey(name: string, key: string, end: "first" | "last"): string | undefined {
    const keys = this.view.table<string, [string, string, number]>(keysTable);
    return keys.range({ prefix: [name, key], reverse: end === "last", limit: 1 })[0]?.value;
  }

  listTypes(): string[] {
    return this.view.table(typesTable).keys();
  }

  /** Returns the ids of the first jobs of a queue whose `at` is at most `until`. */
  listFirst(name: string, state: JobState, limit: number, until?: number): string[] {
    const prefix = [name, jobStates.indexOf(state)];
    const [from] = getPrefixRange(queuesTable, prefix);
    const [, to] = getPrefixRange(
      queuesTable,
      until === undefined ? prefix : [...prefix, 0, until],
    );
    const ids: string[] = [];
    for (const [, row] of this.view.reader.range(from, to, false))
      if (ids.push(...(decodeValue(row) as string[])) >= limit) break;
    return ids.slice(0, limit);
  }

  /** Returns the position of a queue's first job, or of the first one after `afterPriority`. */
  findFirst(
    name: string,
    state: JobState,
    afterPriority: number = -Infinity,
  ): { priority: number; at: number } | undefined {
    const prefix: [string, number] = [name, jobStates.indexOf(state)];
    const [key] = this.queues.keys({ prefix, gt: [...prefix, afterPriority], limit: 1 });
    if (key === undefined) return undefined;
    const [, , priority, at] = key;
    return { priority, at };
  }
}

/** Changes jobs, and keeps their queues, groups, keys and types consistent with them. */
export class JobWriter extends JobReader {
  readonly tx: Transaction;
  readonly host: JobHost;
  readonly groups: JobGroups;
  /** The time that the commands of this writer's dead letters have taken. */
  commandMs = 0;
  readonly #types = new Map<string, TypeRow>();
  /** The changed batches that are not written yet, by row key. */
  readonly #batches = new Map<string, string[]>();
  #batchBytes = 0;
  /** The batch that the last job entered, and the one that the last job left. */
  #entered: Batch | undefined;
  #left: Batch | undefined;

  private constructor(tx: Transaction, host: JobHost) {
    super(tx);
    this.host = host;
    this.tx = tx;
    this.groups = new JobGroups(tx);
  }

  /** Runs `work` atomically, and then writes each type that it has passed to {@link editType}. */
  static run<T>(tx: Transaction, host: JobHost, work: (jobs: JobWriter) => T): T {
    const jobs = new JobWriter(tx, host);
    return tx.attempt(() => {
      const result = work(jobs);
      jobs.flush();
      return result;
    });
  }

  /** Writes and forgets the buffered rows, so that another writer can change the same jobs. */
  flush(): void {
    const { tx, host } = this;
    this.#writeBatches();
    this.groups.flush();
    for (const [name, type] of this.#types) {
      type.isClaimable = countClaimable(type, host.policies.get(name), tx.now) > 0;
      tx.write(encodeKey(typesTable, name), encodeValue(type));
      if (type.isClaimable) host.onClaimable?.(name);
    }
    this.#types.clear();
  }

  /** The size of the transaction, with an estimate for the rows that are not written yet. */
  get bytes(): number {
    return this.tx.bytes + this.#batchBytes + this.groups.bytes;
  }

  override listFirst(name: string, state: JobState, limit: number, until?: number): string[] {
    this.#writeBatches();
    return super.listFirst(name, state, limit, until);
  }

  override getType(name: string): TypeRow {
    return this.#types.get(name) ?? super.getType(name);
  }

  editType(name: string): TypeRow {
    const type = this.getType(name);
    this.#types.set(name, type);
    return type;
  }

  /** Replaces a group's limits, also for the jobs that the old ones hold back. */
  setLimits(groupId: string, limits: GroupLimits): void {
    const { now } = this.tx;
    if (isDeepStrictEqual(this.groups.get(groupId)?.limits, limits)) return;
    const group = this.groups.edit(groupId);
    const heldUntil = findNextStart(group, now);
    group.limits = limits;
    const nextAt = findNextStart(group, now);
    const admitted = { prefix: [groupId, 0], lt: [groupId, 0, group.next] } as const;
    const keys = nextAt < heldUntil ? this.members.keys(admitted) : [];
    let released = 0;
    for (const [, , , id] of keys) {
      const job = this.get(id) as JobRow;
      if (job.state === "delayed" && job.at === heldUntil && released++ < maxReleases)
        this.requeue(id, job, nextAt);
    }
    this.admit(groupId);
  }

  /** Queues a job that has no rows but its input. It is due at `job.at`. */
  add(id: string, job: NewJob, groupId?: string): void {
    const { tx } = this;
    const { name, key, at } = job;
    const sequence = this.editType(name).sequence++;
    const row: JobRow = { state: at > tx.now ? "delayed" : "waiting", sequence, batch: 0, ...job };
    if (key !== undefined) tx.write(encodeKey(keysTable, [name, key, sequence]), encodeValue(id));
    if (groupId !== undefined) row.group = [groupId, this.groups.join(groupId)];
    if (this.#isHeld(id, row)) row.state = "blocked";
    this.insert(id, row);
    this.#setMember(id, row, true);
    if (groupId !== undefined) this.admit(groupId);
  }

  /** Writes a job that is in no queue. */
  insert(id: string, job: JobRow): void {
    this.#count(job, 1);
    let batch = this.#entered;
    if (matchesPosition(batch, job) && batch.ids.length < maxBatchJobs) batch.ids.push(id);
    else {
      // Start a batch. A requeued job may have started one here before, whose row is reused.
      batch = this.#openBatch(job, job.sequence);
      batch.ids.unshift(id);
    }
    this.#entered = batch;
    this.#batchBytes += idBytes;
    job.batch = batch.sequence;
    this.tx.write(this.getRowKey(id), encodeJob(job));
  }

  /** Changes a job in place. `change` may set any member but `name`. */
  update(id: string, job: JobRow, change: Partial<JobRow>): void {
    const isMoved = getSection(change.state ?? job.state) !== getSection(job.state);
    if (isMoved) this.#setMember(id, job, false);
    this.#dequeue(id, job);
    this.insert(id, Object.assign(job, change));
    if (isMoved) this.#setMember(id, job, true);
  }

  /** Makes a job waiting, or delayed until the log time `at`. */
  requeue(id: string, job: JobRow, at: number): void {
    this.update(id, job, { state: at > this.tx.now ? "delayed" : "waiting", at });
  }

  /** Ends an unfinished job, and lets the next jobs of its key and its group start. */
  finish(id: string, job: JobRow, state: "completed" | "cancelled" | "failed"): void {
    const { tx, groups } = this;
    const { name, key, sequence, group } = job;
    if (group !== undefined && state === "failed") group[2] = groups.edit(group[0]).limits;
    if (job.traceContext !== undefined && state !== "failed") delete job.traceContext;
    this.update(id, job, { state, at: tx.now });
    if (state !== "failed") tx.write(encodeKey(inputsTable, id), undefined);
    if (key !== undefined) {
      tx.write(encodeKey(keysTable, [name, key, sequence]), undefined);
      const next = this.findByKey(name, key, "first");
      if (next !== undefined) this.#unblock(next);
    }
    if (group === undefined) return;
    const [groupId] = group;
    if (this.#isAdmitted(group)) groups.edit(groupId).admitted--;
    this.admit(groupId);
  }

  /** Deletes a finished job. Only a failed one still has its input. */
  remove(id: string, job: JobRow, keepsInput = false): void {
    this.#dequeue(id, job);
    this.#setMember(id, job, false);
    this.tx.write(this.getRowKey(id), undefined);
    if (job.state === "failed" && !keepsInput) this.tx.write(encodeKey(inputsTable, id), undefined);
  }

  /** Admits the next blocked jobs of a group, while it has fewer than its concurrency. */
  admit(groupId: string): void {
    const stored = this.groups.get(groupId) as GroupRow;
    const limit = Math.min(countFreeSlots(stored), maxAdmissions);
    if (limit <= 0 || stored.next === stored.end) return;
    const group = this.groups.edit(groupId);
    const keys = this.members.keys({ prefix: [groupId, 0], gte: [groupId, 0, group.next], limit });
    for (const [, , position, id] of keys) {
      group.next = position + 1;
      group.admitted++;
      this.#unblock(id);
    }
    if (keys.length < limit) group.next = group.end;
  }

  /** Puts a blocked job at the end of its type's queue, unless its group or key still holds it. */
  #unblock(id: string): void {
    const job = this.get(id) as JobRow;
    if (job.state === "blocked" && !this.#isHeld(id, job))
      this.requeue(id, job, Math.max(job.at, this.tx.now));
  }

  #isHeld(id: string, { name, key, group }: JobRow): boolean {
    if (group !== undefined && !this.#isAdmitted(group)) return true;
    return key !== undefined && this.findByKey(name, key, "first") !== id;
  }

  #isAdmitted([groupId, position]: NonNullable<JobRow["group"]>): boolean {
    return position < (this.groups.get(groupId) as GroupRow).next;
  }

  #setMember(id: string, { name, state, group }: JobRow, isMember: boolean): void {
    if (group === undefined) return;
    const [groupId, position] = group;
    const key: MemberKey = [groupId, getSection(state), position, id];
    this.tx.write(encodeKey(membersTable, key), isMember ? encodeValue(name) : undefined);
  }

  #dequeue(id: string, job: JobRow): void {
    this.#count(job, -1);
    if (!matchesPosition(this.#left, job) || this.#left.sequence !== job.batch)
      this.#left = this.#openBatch(job, job.batch);
    this.#left.ids.splice(this.#left.ids.indexOf(id), 1);
  }

  #openBatch(job: JobRow, sequence: number): Batch {
    const { name, state, at } = job;
    const priority = getQueuePriority(job);
    const key: QueueKey = [name, jobStates.indexOf(state), priority, at, sequence];
    const rowKey = encodeKey(queuesTable, key);
    let ids = this.#batches.get(rowKey);
    if (ids === undefined) {
      ids = readValue<string[]>(this.tx.reader, rowKey) ?? [];
      this.#batches.set(rowKey, ids);
      this.#batchBytes += rowKey.length + ids.length * idBytes;
    }
    return { name, state, priority, at, sequence, ids };
  }

  #writeBatches(): void {
    for (const [rowKey, ids] of this.#batches)
      this.tx.write(rowKey, ids.length === 0 ? undefined : encodeValue(ids));
    this.#batches.clear();
    this.#batchBytes = 0;
    this.#entered = undefined;
    this.#left = undefined;
  }

  #count({ name, state, result, progress, error }: JobRow, sign: number): void {
    const type = this.editType(name);
    type.counts[jobStates.indexOf(state)] = getCount(type, state) + sign;
    if (sign > 0 && state === "failed") type.hasFailedLast = true;
    if (sign > 0 && state === "completed" && type.hasFailedLast) delete type.hasFailedLast;
    if (state !== "completed" && state !== "cancelled") return;
    const valueBytes = (result?.length ?? 0) + (progress?.length ?? 0);
    type.retainedBytes += sign * (finishedJobBytes + valueBytes + (error?.message.length ?? 0));
  }
}

/** A row of {@link queuesTable}: the jobs that share one position in a queue. */
interface Batch extends Pick<JobRow, "name" | "state" | "priority" | "at" | "sequence"> {
  readonly ids: string[];
}

/** Priority orders only the waiting jobs. The other queues are ordered by time. */
const getQueuePriority = ({ state, priority = 0 }: JobRow): number =>
  state === "waiting" ? priority : 0;

/** Whether a batch has the position that a job needs. */
const matchesPosition = (batch: Batch | undefined, job: JobRow): batch is Batch =>
  batch?.at === job.at &&
  batch.state === job.state &&
  batch.name === job.name &&
  batch.priority === getQueuePriority(job);

const createType = (): TypeRow => ({
  counts: jobStates.map(() => 0),
  sequence: 0,
  isClaimable: false,
  isPaused: false,
  starts: [],
  retainedBytes: 0,
  totals: { ended: 0, failed: 0, durationMs: 0 },
});

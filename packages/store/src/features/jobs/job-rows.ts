import { encodeKey } from "../../data/encoding/keys.js";
import { encodeValue, readValue } from "../../data/encoding/values.js";
import type { JobPolicy } from "../../definition/job-settings.js";
import type { JobFailure, JobState } from "../../definition/jobs.js";
import type { ReadonlyTable } from "../../definition/table.js";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.js";
import type { StoredInput } from "./job-input.js";
import { inputsTable } from "./shared.js";

/** An id to the members of its {@link JobRow}, in the order of {@link jobFields}. */
const jobsTable = "$jobs";
/**
 * Orders the jobs of each type and state: {@link QueueKey} to a batch of ids. The jobs that one
 * transaction gives the same position share a row, which halves the writes of a busy queue.
 */
const queuesTable = "$jobQueues";
/** A name to its {@link TypeRow}. */
export const typesTable = "$jobTypes";
/** `[group, position]` to the id, for each unfinished job of a group. */
const groupsTable = "$jobGroups";
/** `[name, deduplication key]` to the id of the unfinished job that has the key. */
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
  group?: [name: string, position: number];
  key?: string;
  /** Identifies the claim whose worker may end the job. */
  token?: number;
  startedAt?: number;
  /** How many attempts in a row have lost their worker. */
  interruptions?: number;
  isCancelled?: true;
  progress?: Uint8Array;
  result?: Uint8Array;
  error?: JobFailure;
}

/** The members that most jobs lack come last, and are left out of the row. */
const jobFields = [
  ...["name", "state", "at", "sequence", "batch", "attempts", "token", "startedAt", "priority"],
  ...["group", "key", "result", "progress", "error", "interruptions", "isCancelled"],
] as readonly (keyof JobRow)[];

function encodeJob(job: JobRow): Uint8Array {
  const values = jobFields.map((field) => job[field]);
  while (values.at(-1) === undefined) values.pop();
  return encodeValue(values);
}

function decodeJob(values: readonly unknown[]): JobRow {
  const job: Partial<Record<keyof JobRow, unknown>> = {};
  for (const [index, value] of values.entries())
    if (value !== undefined) job[jobFields[index] as keyof JobRow] = value;
  return job as JobRow;
}

/** A job that is in no queue yet. */
export type NewJob = Omit<JobRow, "state" | "sequence" | "batch" | "group">;

/** The state of a job type. It is rewritten by every transaction that changes one of its jobs. */
export interface TypeRow {
  /** In the order of {@link jobStates}. */
  counts: number[];
  sequence: number;
  /**
   * Counts the writes of this row. A worker's live query then reports new jobs even if
   * `isClaimable` was already true.
   */
  version: number;
  /** Whether a claim would return a job. Workers read it instead of applying limits themselves. */
  isClaimable: boolean;
  isPaused: boolean;
  /** The claims that count against the rate limit, oldest first. */
  starts: { at: number; count: number }[];
  retainedBytes: number;
  /** The attempts that have ended, those of them that failed, and the duration of all. */
  totals: { ended: number; failed: number; durationMs: number };
}

interface StoredType extends Omit<TypeRow, "starts" | "totals"> {
  starts: [at: number, count: number][];
  totals: [ended: number, failed: number, durationMs: number];
}

function encodeType(type: TypeRow): Uint8Array {
  const { ended, failed, durationMs } = type.totals;
  const starts = type.starts.map(({ at, count }) => [at, count]);
  return encodeValue({ ...type, starts, totals: [ended, failed, durationMs] });
}

function decodeType(stored: StoredType): TypeRow {
  const [ended, failed, durationMs] = stored.totals;
  const starts = stored.starts.map(([at, count]) => ({ at, count }));
  return { ...stored, starts, totals: { ended, failed, durationMs } };
}

type QueueKey = [name: string, state: number, priority: number, at: number, batch: number];
export type Policies = ReadonlyMap<string, JobPolicy>;

/** Roughly the size of the rows of a finished job, without its values. */
const finishedJobBytes = 200;
/** Removing a job rewrites its batch, so a batch stays near 1 KiB. */
export const maxBatchJobs = 32;
const idBytes = 38;

export const isFinished = ({ state }: { state: JobState }): boolean =>
  state === "completed" || state === "cancelled" || state === "failed";

export const getCount = (type: TypeRow, state: JobState): number =>
  type.counts[jobStates.indexOf(state)] as number;

/** Returns how many jobs a claim may take at the log time `now`. */
export function countClaimable(type: TypeRow, policy: JobPolicy | undefined, now: number): number {
  if (policy === undefined || type.isPaused) return 0;
  const { max = Infinity, durationMs = 0 } = policy.rateLimit ?? {};
  let left = max;
  for (const { at, count } of type.starts) if (at + durationMs > now) left -= count;
  const slots = policy.concurrency - getCount(type, "active");
  return Math.max(0, Math.min(getCount(type, "waiting"), slots, left));
}

/** Reads the rows of jobs. */
export class JobReader {
  readonly view: ReadTransaction;
  readonly queues: ReadonlyTable<string[], QueueKey>;

  constructor(view: ReadTransaction) {
    this.view = view;
    this.queues = view.table(queuesTable);
  }

  get(id: string): JobRow | undefined {
    const values = readValue<unknown[]>(this.view.reader, encodeKey(jobsTable, id));
    return values && decodeJob(values);
  }

  getInput(id: string): StoredInput | undefined {
    return readValue(this.view.reader, encodeKey(inputsTable, id));
  }

  getType(name: string): TypeRow {
    const stored = this.view.table<StoredType>(typesTable).get(name);
    return stored ? decodeType(stored) : createType();
  }

  findByKey(name: string, key: string): string | undefined {
    return this.view.table<string, [string, string]>(keysTable).get([name, key]);
  }

  listTypes(): string[] {
    return this.view.table(typesTable).keys();
  }

  /** Returns the ids of the first jobs of a queue whose `at` is at most `until`. */
  listFirst(name: string, state: JobState, limit: number, until?: number): string[] {
    const prefix: [string, number] = [name, jobStates.indexOf(state)];
    const bound = until === undefined ? {} : { lte: [...prefix, 0, until] as Partial<QueueKey> };
    const ids: string[] = [];
    for (let cursor: QueueKey | undefined; ids.length < limit; ) {
      const page = this.queues.page({ prefix, ...bound, cursor, limit: Math.min(limit, 8) });
      for (const { value } of page.entries) ids.push(...value);
      cursor = page.cursor;
      if (cursor === undefined) break;
    }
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
  readonly #types = new Map<string, TypeRow>();
  /** The changed batches that are not written yet, by row key. */
  readonly #batches = new Map<string, string[]>();
  #batchBytes = 0;
  /** The batch that the last job entered, and the one that the last job left. */
  #entered: Batch | undefined;
  #left: Batch | undefined;

  private constructor(tx: Transaction) {
    super(tx);
    this.tx = tx;
  }

  /** Runs `work` atomically, and then writes each type that it has passed to {@link editType}. */
  static run<T>(tx: Transaction, policies: Policies, work: (jobs: JobWriter) => T): T {
    const jobs = new JobWriter(tx);
    return tx.attempt(() => {
      const result = work(jobs);
      jobs.#writeBatches();
      for (const [name, type] of jobs.#types) {
        type.version++;
        type.isClaimable = countClaimable(type, policies.get(name), tx.now) > 0;
        tx.write(encodeKey(typesTable, name), encodeType(type));
      }
      return result;
    });
  }

  /** The size of the transaction, with an estimate for the batches that are not written yet. */
  get bytes(): number {
    return this.tx.bytes + this.#batchBytes;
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

  /** Queues a job that has no rows but its input. It is due at `job.at`. */
  add(id: string, job: NewJob, group?: string): void {
    const { tx } = this;
    const { name, key, at } = job;
    const sequence = this.editType(name).sequence++;
    const row: JobRow = { state: at > tx.now ? "delayed" : "waiting", sequence, batch: 0, ...job };
    if (key !== undefined && this.findByKey(name, key) === undefined)
      tx.table<string, [string, string]>(keysTable).set([name, key], id);
    if (group !== undefined) {
      const groups = tx.table<string, [string, number]>(groupsTable);
      const [last] = groups.keys({ prefix: [group], reverse: true, limit: 1 });
      const [, lastPosition = -1] = last ?? [];
      row.group = [group, lastPosition + 1];
      if (last !== undefined) row.state = "blocked";
      groups.set(row.group, id);
    }
    this.insert(id, row);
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
    this.tx.write(encodeKey(jobsTable, id), encodeJob(job));
  }

  /** Changes a job in place. `change` may set any member but `name`. */
  update(id: string, job: JobRow, change: Partial<JobRow>): void {
    this.#dequeue(id, job);
    this.insert(id, Object.assign(job, change));
  }

  /** Makes a job waiting, or delayed until the log time `at`. */
  requeue(id: string, job: JobRow, at: number): void {
    this.update(id, job, { state: at > this.tx.now ? "delayed" : "waiting", at });
  }

  /** Lets another job take this one's deduplication key. */
  freeKey(id: string, { name, key }: JobRow): void {
    if (key !== undefined && this.findByKey(name, key) === id)
      this.tx.write(encodeKey(keysTable, [name, key]), undefined);
  }

  /** Ends an unfinished job, frees its key, and lets the next job of its group start. */
  finish(id: string, job: JobRow, state: "completed" | "cancelled" | "failed"): void {
    const { tx } = this;
    const { group } = job;
    const wasFirst = job.state !== "blocked";
    this.update(id, job, { state, at: tx.now });
    if (state !== "failed") tx.write(encodeKey(inputsTable, id), undefined);
    this.freeKey(id, job);
    if (group === undefined) return;
    tx.write(encodeKey(groupsTable, group), undefined);
    if (!wasFirst) return;
    const groups = tx.table<string, [string, number]>(groupsTable);
    const [groupName] = group;
    const [next] = groups.range({ prefix: [groupName], gt: group, limit: 1 });
    if (next === undefined) return;
    const successor = this.get(next.value) as JobRow;
    this.requeue(next.value, successor, successor.at);
  }

  /** Deletes a finished job. Only a failed one still has its input. */
  remove(id: string, job: JobRow, keepsInput = false): void {
    this.#dequeue(id, job);
    this.tx.write(encodeKey(jobsTable, id), undefined);
    if (job.state === "failed" && !keepsInput) this.tx.write(encodeKey(inputsTable, id), undefined);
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
  version: 0,
  isClaimable: false,
  isPaused: false,
  starts: [],
  retainedBytes: 0,
  totals: { ended: 0, failed: 0, durationMs: 0 },
});

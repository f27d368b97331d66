import { decodeKey } from "../../data/encoding/keys.ts";
import type { JobPolicy } from "../../definition/job-settings.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { DueWorkLoop } from "../due-work-loop.ts";
import { createBudget, expireLease, findPolicy } from "./claims.ts";
import {
  countClaimable,
  getCount,
  type JobHost,
  JobReader,
  type JobRow,
  JobWriter,
  type TypeRow,
  typesTable,
} from "./job-rows.ts";
import { listOpenings } from "./rate-limit.ts";

const maxRetainedBytes = 64 * 1024 * 1024;
/** Finished jobs are deleted this much late, so that many deletions share a log entry. */
const retentionSlackMs = 1_000;
/** Blocked jobs come first, so that failing the first job of a group does not requeue them. */
const queuedStates = ["blocked", "delayed", "waiting"] as const;
const maxJobsPerStep = 256;
/** The interval of the checks while a job is active. */
const tickMs = 1_000;
const retryDelayMs = 250;
const unclaimedWarningMs = 10_000;
/** Lets a caller that waits right after enqueuing read the result, even across an election. */
const minRetentionMs = 10_000;
const finishedStates = ["cancelled", "completed", "failed"] as const;

const getRetentionMs = (policy: JobPolicy, state: JobRow["state"]): number =>
  Math.max(state === "failed" ? policy.deadLetterRetentionMs : policy.retentionMs, minRetentionMs);

/**
 * Runs on the leader. Starts delayed jobs, expires leases, reopens rate limits and deletes old
 * jobs. It writes only if one of these is due.
 */
export class JobScheduler {
  readonly #parts: StoreParts;
  readonly #host: JobHost;
  readonly #loop: DueWorkLoop;
  /** The row keys of the types that were written since the last run. */
  readonly #changed = new Set<string>();
  /** For each type, the log time at which to look at it again. */
  readonly #checks = new Map<string, number>();
  /** For each type that waits for a worker, when to warn. Infinity after the warning. */
  readonly #warnings = new Map<string, number>();
  /** The types whose transaction is in flight. */
  readonly #busy = new Set<string>();
  /**
   * The log time since which this leader could accept lease renewals. An election, a pause of this
   * process or a clock jump resets it. No lease expires within `leaseMs` of it, so workers do not
   * lose their jobs to the leader's outage.
   */
  #availableSince = 0;
  #checkedAt = -Infinity;

  constructor(parts: StoreParts, host: JobHost, signal: AbortSignal) {
    this.#parts = parts;
    this.#host = host;
    this.#loop = new DueWorkLoop(parts, signal, {
      keyPrefix: typesTable,
      onWrite: ({ key }) => {
        this.#changed.add(key);
        this.#loop.runBy(0);
      },
      run: () => this.#run(),
    });
  }

  /** Looks for due work in these job types now. */
  check(names: readonly string[]): void {
    for (const name of names) this.#checkAt(name, 0);
  }

  #checkAt(name: string, at: number): void {
    this.#checks.set(name, at);
    this.#loop.runBy(at);
  }

  #run(): void {
    const { executor, reads } = this.#parts;
    const now = executor.now();
    for (const key of this.#changed) this.#checks.set(decodeKey(key) as string, 0);
    this.#changed.clear();
    this.#detectPause(now);
    for (const [name, at] of [...this.#checks]) {
      this.#checks.delete(name);
      if (this.#busy.has(name)) continue;
      const check = () => reads.readIfIntact((view) => this.#check(new JobReader(view), name, now));
      const next = at > now ? at : (check() ?? Infinity);
      if (next <= now) void this.#advance(name);
      else if (next < Infinity) this.#checkAt(name, next);
    }
  }

  #detectPause(now: number): void {
    if (now - this.#checkedAt > 2 * tickMs) this.#availableSince = now;
    this.#checkedAt = now;
  }

  /** Returns when the type needs attention. At `now` or earlier, it needs a transaction. */
  #check(reader: JobReader, name: string, now: number): number {
    const policy = findPolicy(this.#host, name);
    const { leaseMs, rateLimit } = policy;
    const type = reader.getType(name);
    const isClaimable = countClaimable(type, this.#host.policies.get(name), now) > 0;
    if (isClaimable !== type.isClaimable || type.retainedBytes > maxRetainedBytes) return now;
    // A poll may have arrived between the transaction that added the job and its commit.
    if (isClaimable) this.#host.onClaimable?.(name);
    if (this.#isUndeclared(name) && queuedStates.some((state) => getCount(type, state) > 0))
      return now;
    const findFirst = (state: JobRow["state"]): number =>
      getCount(type, state) === 0 ? Infinity : (reader.findFirst(name, state)?.at ?? Infinity);
    const isLimited = !isClaimable && getCount(type, "waiting") > 0;
    return Math.min(
      findFirst("delayed"),
      Math.max(findFirst("active"), this.#availableSince + leaseMs),
      getCount(type, "active") > 0 ? now + tickMs : Infinity,
      ...finishedStates.map(
        (state) => findFirst(state) + getRetentionMs(policy, state) + retentionSlackMs,
      ),
      ...(isLimited ? listOpenings(type, rateLimit, now) : []),
      this.#warnIfUnclaimed(name, type, now),
    );
  }

  #isUndeclared(name: string): boolean {
    return !this.#host.policies.has(name);
  }

  /** Warns once if jobs keep waiting without a worker. Returns the log time of the next check. */
  #warnIfUnclaimed(name: string, type: TypeRow, now: number): number {
    const { logger } = this.#parts;
    const waiting = getCount(type, "waiting");
    if (getCount(type, "active") > 0 || !type.isClaimable) {
      this.#warnings.delete(name);
      return Infinity;
    }
    const warnAt = this.#warnings.get(name) ?? now + unclaimedWarningMs;
    if (warnAt <= now) {
      const remedy = "Start a worker that has this job type, or cancel its jobs.";
      logger.warn({ job: name, waiting, remedy }, "Jobs are waiting, but no worker claims them");
    }
    const nextAt = warnAt > now ? warnAt : Infinity;
    this.#warnings.set(name, nextAt);
    return nextAt;
  }

  async #advance(name: string): Promise<void> {
    const { executor, logger } = this.#parts;
    let nextAt = 0;
    this.#busy.add(name);
    try {
      const expired = await executor.submit((tx) => this.#step(tx, name), "jobs");
      for (const [id, { state, attempts, error }] of expired) {
        const fields = { id, job: name, attempts, error: error?.message };
        if (state === "failed") logger.error(fields, "Job became a dead letter");
        else logger.warn(fields, "Job lost its worker");
      }
    } catch (error) {
      logger.debug({ job: name, error }, "Advancing jobs failed");
      nextAt = executor.now() + retryDelayMs;
    }
    this.#busy.delete(name);
    this.#checkAt(name, nextAt);
  }

  /**
   * Does a bounded part of what is due. Returns the jobs that have lost their worker or their type.
   */
  #step(tx: Transaction, name: string): [id: string, job: JobRow][] {
    const policy = findPolicy(this.#host, name);
    const { leaseMs } = policy;
    const { now } = tx;
    this.#detectPause(now);
    return JobWriter.run(tx, this.#host, (writer) => {
      const isFull = createBudget(writer);
      const forEach = (
        state: JobRow["state"],
        until: number | undefined,
        work: (id: string) => void,
      ) => {
        for (const id of writer.listFirst(name, state, maxJobsPerStep, until))
          if (!isFull()) work(id);
      };
      const read = (id: string) => writer.get(id) as JobRow;
      const expired: [string, JobRow][] = [];
      if (this.#availableSince + leaseMs <= now)
        forEach("active", now, (id) => expired.push([id, expireLease(writer, id)]));
      for (const state of this.#isUndeclared(name) ? queuedStates : [])
        forEach(state, undefined, (id) => expired.push([id, failUndeclared(writer, id)]));
      forEach("delayed", now, (id) => writer.update(id, read(id), { state: "waiting" }));
      const type = writer.editType(name);
      const isEvicting = type.retainedBytes > maxRetainedBytes;
      for (const state of finishedStates) {
        const until = Math.max(now - getRetentionMs(policy, state), 0);
        const mayEvict = isEvicting && state !== "failed";
        forEach(state, mayEvict ? now : until, (id) => {
          const job = read(id);
          const isOver = mayEvict && type.retainedBytes > 0.9 * maxRetainedBytes;
          if (isOver || job.at <= until) writer.remove(id, job);
        });
      }
      for (let left = maxJobsPerStep; left > 0 && !isFull(); left--)
        if (!writer.groups.deleteExpired()) break;
      return expired;
    });
  }
}

/** Makes a dead letter of a job whose type no member declares, which frees its group. */
function failUndeclared(writer: JobWriter, id: string): JobRow {
  const job = writer.get(id) as JobRow;
  const message = `No member declares the job type ${job.name}. Deploy a definition that has it and retry the job, or delete the job.`;
  job.error = { code: "OCTOPII_UNKNOWN_NAME", message };
  if (job.attempts === 0) job.dueAt = job.at;
  writer.finish(id, job, "failed");
  return job;
}

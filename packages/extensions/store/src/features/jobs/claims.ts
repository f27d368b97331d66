import { defaultPolicy, type JobPolicy, maxRetryDelayMs } from "../../definition/job-settings.ts";
import type { JobFailure, JobState } from "../../definition/jobs.ts";
import { getInputBytes, readJobInput, type StoredInput } from "./job-input.ts";
import {
  countClaimable,
  type JobHost,
  type JobReader,
  type JobRow,
  type JobWriter,
} from "./job-rows.ts";
import {
  type Claim,
  createResultError,
  type Lease,
  type Renewal,
  type Report,
} from "./protocol.ts";
import { recordStarts } from "./rate-limit.ts";
import {
  addStack,
  describeFailure,
  getCreationTime,
  getRetryDelayMs,
  otherReleaseDelayMs,
} from "./shared.ts";

// How the leader starts, renews and ends the attempts of jobs. A claim counts the attempt before it
// starts, so a job that crashes its worker is not retried forever.

/** A claim's response is stored in the log, so a worker reads a larger input with a query. */
const maxInlineInputBytes = 512;
/** A crash interrupts every job on a worker. Require three in a row before blaming one job. */
const maxInterruptions = 3;
const isolationDelayMs = 1_000;
const minPostponeMs = 10_000;
const maxPostponeMs = 600_000;
/** Keeps `RetryAfterError(0)` from running a job in a tight loop. */
const minRetryAfterMs = 100;
/** After this long in the commands of dead letters, further jobs wait for the next transaction. */
const maxCommandMs = 10;

/** Falls back to the defaults, because a deploy may have removed the type of a stored job. */
export const findPolicy = ({ policies }: JobHost, name: string): JobPolicy =>
  policies.get(name) ?? defaultPolicy;

/** Returns a function that is true after `maxCallBytes` more bytes, or {@link maxCommandMs}. */
export function createBudget(writer: JobWriter): () => boolean {
  const end = writer.bytes + writer.host.maxCallBytes;
  return () => writer.bytes >= end || writer.commandMs >= maxCommandMs;
}

/**
 * Claims up to `count` jobs, and stops once `isFull` returns true. Leaves an equal share for each
 * of `idleWorkers` other workers.
 */
export function claimJobs(
  writer: JobWriter,
  name: string,
  count: number,
  idleWorkers: number,
  isFull: () => boolean,
): Claim {
  const { host } = writer;
  const { now } = writer.tx;
  const policy = findPolicy(host, name);
  const { leaseMs, timeoutMs } = policy;
  const countLeft = () => countClaimable(writer.getType(name), host.policies.get(name), now);
  const token = host.random.uint32() * 2 ** 20 + (host.random.uint32() >>> 12);
  const jobs: Claim["jobs"] = [];
  const share = Math.ceil(countLeft() / (idleWorkers + 1));
  for (const id of writer.listFirst(name, "waiting", Math.min(count, share))) {
    if (isFull()) break;
    const job = writer.get(id) as JobRow;
    if (isLastChance(job, policy, 1) && !tryIsolate(writer, id)) {
      writer.requeue(id, job, now + isolationDelayMs);
      continue;
    }
    const limitedUntil = job.group && writer.groups.tryStart(job.group[0]);
    if (limitedUntil !== undefined) {
      writer.requeue(id, job, limitedUntil);
      continue;
    }
    const attempts = job.attempts + 1;
    const at = now + Math.ceil(leaseMs);
    writer.update(id, job, { state: "active", at, token, attempts, startedAt: now });
    if (job.group !== undefined) writer.admit(job.group[0]);
    const input = writer.getInput(id) as StoredInput;
    const inline = getInputBytes(input) <= maxInlineInputBytes ? input : null;
    const { traceContext } = job;
    jobs.push(traceContext ? [id, attempts, inline, traceContext] : [id, attempts, inline]);
  }
  if (jobs.length > 0) recordStarts(writer.editType(name), policy.rateLimit, now, jobs.length);
  const hasMore = countLeft() > 0;
  // Polls run while `isClaimable` is set. If it is stale, editing the type recomputes it.
  if (writer.getType(name).isClaimable !== hasMore) writer.editType(name);
  return { name, token, leaseMs, timeoutMs, jobs, hasMore };
}

/** Whether one more interruption makes a dead letter, after `added` further attempts. */
const isLastChance = (job: JobRow, { maxAttempts }: JobPolicy, added: number): boolean =>
  (job.interruptions ?? 0) + 1 >= maxInterruptions && job.attempts + added >= maxAttempts;

/**
 * Lets only one job at a time run its last attempt, so that its crash cannot turn other jobs into
 * dead letters. Returns false if another such job is active.
 */
function tryIsolate(writer: JobWriter, id: string): boolean {
  const settings = writer.tx.table<string>("$settings");
  const current = settings.get("isolatedJob");
  if (current !== undefined && writer.get(current)?.state === "active") return false;
  settings.set("isolatedJob", id);
  return true;
}

/** Returns the job if the lease is still its current one. */
export function findLeased(reader: JobReader, { id, token }: Lease): JobRow | undefined {
  const job = reader.get(id);
  return job?.state === "active" && job.token === token ? job : undefined;
}

export function renewLease(writer: JobWriter, lease: Lease): Renewal {
  const job = findLeased(writer, lease);
  if (job === undefined) return "lost";
  const { id, progress } = lease;
  const at = writer.tx.now + Math.ceil(findPolicy(writer.host, job.name).leaseMs);
  writer.update(id, job, { at, ...(progress && !job.isCancelled && { progress }) });
  return job.isCancelled ? "cancelled" : "renewed";
}

/** Ends an attempt. Returns the job's new state, or null if the lease was lost. */
export function endAttempt(writer: JobWriter, report: Report): JobState | null {
  const { id, token, outcome, progress } = report;
  const job = findLeased(writer, report);
  if (job === undefined) {
    // A worker repeats a report whose outcome it does not know.
    const ended = writer.get(id);
    return ended?.token === token ? ended.state : null;
  }
  const { now } = writer.tx;
  if (progress !== undefined && !job.isCancelled) job.progress = progress;
  if (job.isCancelled) writer.finish(id, job, "cancelled");
  else if (outcome === "postponed") postpone(writer, job, report);
  else if (outcome === "released" || (outcome === "invalid" && mayFitOtherRelease(writer, id))) {
    job.attempts--;
    if (outcome === "invalid" && report.error !== undefined) job.error = report.error;
    if (outcome === "released") putBack(writer, id, job);
    else writer.requeue(id, job, now + otherReleaseDelayMs);
  } else {
    if (job.interruptions !== undefined) job.interruptions = 0;
    if (outcome === "completed") complete(writer, job, report);
    else fail(writer, job, report);
  }
  if (job.state === "failed") writer.host.onDeadLetter?.(writer, id, job);
  return job.state;
}

function complete(writer: JobWriter, job: JobRow, report: Report): void {
  const { result } = report;
  const isKept = result !== undefined && result.length <= writer.host.maxCallBytes;
  const error =
    result && !isKept ? describeFailure(createResultError(result.length)) : report.error;
  if (isKept) job.result = result;
  if (error !== undefined) job.error = error;
  else if (job.error !== undefined) delete job.error;
  countAttempt(writer, job, 0);
  writer.finish(report.id, job, "completed");
}

function fail(writer: JobWriter, job: JobRow, report: Report): void {
  const { host } = writer;
  const { maxAttempts, retryDelayMs } = findPolicy(host, job.name);
  const { error, stack, outcome } = report;
  const retryAfterMs =
    report.retryAfterMs === undefined
      ? undefined
      : Math.max(Math.ceil(report.retryAfterMs), minRetryAfterMs);
  const isWaiting = retryAfterMs !== undefined && slowDown(writer, job, retryAfterMs);
  if (isWaiting) job.attempts--;
  const isFinal = !isWaiting && (outcome !== "failed" || job.attempts >= maxAttempts);
  if (error !== undefined) job.error = isFinal ? addStack(error, stack, host.maxCallBytes) : error;
  countAttempt(writer, job, isWaiting ? 0 : 1);
  if (isFinal) return writer.finish(report.id, job, "failed");
  const delayMs = retryAfterMs ?? getRetryDelayMs(retryDelayMs, job.attempts, host.random);
  writer.requeue(report.id, job, writer.tx.now + delayMs);
}

/**
 * Handles a `RetryAfterError`: holds back the job's group, or else its type, whose other jobs would
 * hit the same limit. Returns whether the job may still wait without using an attempt.
 */
function slowDown(writer: JobWriter, job: JobRow, delayMs: number): boolean {
  const { now } = writer.tx;
  const rate = job.group ? writer.groups.edit(job.group[0]) : writer.editType(job.name);
  // One response with an absurd delay must not stop the other jobs for days.
  rate.limitedUntil = Math.max(rate.limitedUntil ?? 0, now + Math.min(delayMs, maxRetryDelayMs));
  job.postponedAt ??= now;
  return now + delayMs - job.postponedAt <= findPolicy(writer.host, job.name).maxRetryAfterMs;
}

/**
 * Requeues a job that lacked space or an index, without counting the attempt. Each run repeats the
 * handler's side effects, so the delay grows with the job's age.
 */
function postpone(writer: JobWriter, job: JobRow, { id, error }: Report): void {
  const { now } = writer.tx;
  const delayMs = Math.min(Math.max(now - getCreationTime(id), minPostponeMs), maxPostponeMs);
  job.attempts--;
  if (error !== undefined) job.error = error;
  writer.requeue(id, job, now + delayMs);
}

/** Whether an input that a worker's schema rejected may be valid for another release. */
function mayFitOtherRelease(writer: JobWriter, id: string): boolean {
  const { name } = writer.get(id) as JobRow;
  const { host } = writer;
  const input = writer.getInput(id) as StoredInput;
  try {
    readJobInput(host, name, input);
    return true;
  } catch {
    return host.releaseGate.hasOtherJob(name);
  }
}

const leaseExpired: JobFailure = {
  code: "OCTOPII_STORE_LEASE_LOST",
  message:
    "The worker stopped renewing the lease. It crashed, lost its connection, or blocked its event loop for longer than leaseMs.",
};

/** Ends an attempt whose worker stopped renewing its lease. Returns the job. */
export function expireLease(writer: JobWriter, id: string): JobRow {
  const job = writer.get(id) as JobRow;
  const policy = findPolicy(writer.host, job.name);
  const isFinal = isLastChance(job, policy, 0);
  const interruptions = (job.interruptions ?? 0) + 1;
  Object.assign(job, { interruptions, error: leaseExpired, token: -1 });
  countAttempt(writer, job, 1);
  if (job.isCancelled) writer.finish(id, job, "cancelled");
  else if (isFinal) writer.finish(id, job, "failed");
  else if (interruptions === 1) putBack(writer, id, job);
  else {
    const delayMs = getRetryDelayMs(policy.retryDelayMs, interruptions - 1, writer.host.random);
    writer.requeue(id, job, writer.tx.now + delayMs);
  }
  if (job.state === "failed") writer.host.onDeadLetter?.(writer, id, job);
  return job;
}

/** Makes a job waiting again, ahead of the backlog that was enqueued after it. */
const putBack = (writer: JobWriter, id: string, job: JobRow): void =>
  writer.requeue(id, job, getCreationTime(id));

function countAttempt(writer: JobWriter, { name, startedAt }: JobRow, failures: number): void {
  const { totals } = writer.editType(name);
  totals.ended++;
  totals.failed += failures;
  totals.durationMs += writer.tx.now - (startedAt as number);
}

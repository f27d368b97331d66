import { anArray, checkArgument, onAbort } from "@octopii/common";
import type { EnqueueOptions, JobSelection } from "../../definition/jobs.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import { type CallLease, checkLeaseCommand, pollCommand } from "../../execution/requests/batch.ts";
import type { RunCommand } from "../../execution/requests/run-batch.ts";
import type { Feature, StoreParts } from "../../schema/store-parts.ts";
import { type BulkRequest, runBulkStep } from "./bulk-change.ts";
import { claimJobs, createBudget, endAttempt, findLeased, renewLease } from "./claims.ts";
import type { JobAction } from "./job-changes.ts";
import {
  getCount,
  isFinished,
  type JobHost,
  JobReader,
  type JobRow,
  JobWriter,
} from "./job-rows.ts";
import { JobScheduler } from "./job-scheduler.ts";
import { Enqueuer, JobCommands, JobQueries } from "./job-table.ts";
import type { LongPolls } from "./long-polls.ts";
import {
  aLease,
  aSyncRequest,
  type Completion,
  createLeaseLostError,
  type Lease,
  listOf,
  maxResultBytes,
  type SyncRequest,
  type SyncResponse,
  toCompleted,
} from "./protocol.ts";
import { recordLeaderStart } from "./run-dead-letter-command.ts";
import { timerPrefix } from "./shared.ts";

const leaseList = listOf(aLease);

/**
 * The commands and queries behind `Store.jobs` and workers, and the leader's job scheduler.
 * @param isRunHere - Whether a worker of this node claims the jobs of a type.
 */
export function createJobFeature(
  parts: StoreParts,
  host: JobHost,
  polls: LongPolls,
  isRunHere: (name: string) => boolean,
): Feature {
  const change = (method: JobAction | "pause" | "resume") => [
    `$jobs.${method}`,
    (tx: Transaction, id: string) => new JobCommands(tx, host)[method](id),
  ];
  const listTypes = () => parts.reads.readIfIntact((view) => new JobReader(view).listTypes()) ?? [];
  const runSync = (tx: Transaction, request: SyncRequest) =>
    sync(tx, host, polls, request, isRunHere);
  let scheduler: JobScheduler | undefined;
  return {
    prepare: (tx) => recordLeaderStart(tx, host),
    lead(signal) {
      onAbort(signal, () => polls.end());
      const names = listTypes();
      if (names.length + host.policies.size > 0) scheduler = new JobScheduler(parts, host, signal);
      scheduler?.check(names);
    },
    onMembersChanged() {
      adoptPolicies(host);
      scheduler?.check(listTypes());
    },
    commands: {
      ...Object.fromEntries(
        (["cancel", "retry", "promote", "delete", "pause", "resume"] as const).map(change),
      ),
      "$jobs.enqueue"(tx, call: [name: string, input: unknown, options?: EnqueueOptions]) {
        checkArgument("jobs.enqueue()", "input", call, anArray);
        const [name, input, options] = call;
        return Enqueuer.run(tx, host, (enqueuer) => enqueuer.enqueue(name, input, options));
      },
      "$jobs.changeAll": (tx, request: BulkRequest) => runBulkStep(tx, host, request),
      "$jobs.sync": runSync,
      [pollCommand]: runSync,
      "$jobs.renew"(tx, leases: Lease[]) {
        checkArgument("renew", "input", leases, leaseList);
        return JobWriter.run(tx, host, (writer) =>
          mapUntil(leases, createBudget(writer), (lease) => renewLease(writer, lease)),
        );
      },
      [checkLeaseCommand]: (tx, [id, token]: CallLease) => checkLease(tx, { id, token }),
      "$jobs.complete": (tx, completion: Completion) => complete(tx, host, parts, completion),
    },
    queries: {
      "$jobs.get": (view, id: string) => new JobQueries(view, host).get(id),
      "$jobs.list": (view, selection: JobSelection) => new JobQueries(view, host).list(selection),
      "$jobs.page": (view, selection: JobSelection) => new JobQueries(view, host).page(selection),
      "$jobs.status": (view) => new JobQueries(view, host).status(),
      "$jobs.input": (view, id: string) => new JobReader(view).getInput(id),
      /** Null until the job has finished, so that a live query sends nothing before. */
      "$jobs.ending"(view, id: string) {
        const job = new JobReader(view).get(id);
        if (job === undefined) return undefined;
        if (!isFinished(job)) return null;
        const error = parts.failures.reveals ? job.error : job.error && hiddenFailure;
        return { state: job.state, result: job.result, error };
      },
    },
  };
}

/** Replaces a job's failure, which can quote any value, in the error that `jobs.wait()` throws. */
const hiddenFailure = {
  message: "jobs.get() returns the cause, which is also logged with its ID.",
};

/**
 * Adds the job types that only other members declare, so that their workers can claim the jobs. The
 * leader's settings apply, but a finished job is kept for as long as any member would keep it, and
 * another member's `onDeadLetter` applies if the leader has none.
 */
function adoptPolicies({ policies, releaseGate }: JobHost): void {
  policies.clear();
  for (const { jobs } of [...releaseGate.members, releaseGate.manifest])
    for (const [name, { policy }] of jobs) {
      const other = policies.get(name) ?? policy;
      const onDeadLetter = policy.onDeadLetter ?? other.onDeadLetter;
      policies.set(name, {
        ...policy,
        ...(onDeadLetter !== undefined && { onDeadLetter }),
        retentionMs: Math.max(policy.retentionMs, other.retentionMs),
        deadLetterRetentionMs: Math.max(policy.deadLetterRetentionMs, other.deadLetterRetentionMs),
      });
    }
}

/**
 * Returns the type of a job or dead letter. For the ID of a pending timer, whose dead letter may be
 * committing, returns the type of a timer without a command.
 */
export function findJobName(view: ReadTransaction, id: string): string | undefined {
  const reader = new JobReader(view);
  return reader.get(id)?.name ?? (reader.getInput(id) === undefined ? undefined : timerPrefix);
}

/** Whether a command only ends or renews attempts, which code of any release may do. */
export const isAttemptCommand = (name: string): boolean =>
  name === "$jobs.sync" || name === pollCommand || name === "$jobs.renew";

/**
 * Runs an {@link isAttemptCommand} of a caller whose other commands are refused, without its
 * claims. Refusing its reports too would make the leases expire, and finished jobs would run again.
 */
export const runWithoutClaims =
  (run: RunCommand): RunCommand =>
  (tx, name, input) => {
    if (name === "$jobs.renew") return run(tx, name, input);
    const { states } = run(tx, name, { ...(input as SyncRequest), claims: [] }) as SyncResponse;
    return { states, claims: [] } satisfies SyncResponse;
  };

function sync(
  tx: Transaction,
  host: JobHost,
  polls: LongPolls,
  request: SyncRequest,
  isRunHere: (name: string) => boolean,
): SyncResponse {
  checkArgument("sync", "input", request, aSyncRequest);
  return JobWriter.run(tx, host, (writer) => {
    const isFull = createBudget(writer);
    const states = mapUntil(request.reports, isFull, (report) => endAttempt(writer, report));
    const claim = ([name, count]: SyncRequest["claims"][number]) =>
      getCount(writer.getType(name), "waiting") > 0 &&
      (host.releaseGate.mayClaim(request.release, name, isRunHere(name))
        ? claimJobs(writer, name, count, polls.count(name), isFull)
        : null);
    return { states, claims: request.claims.map(claim) };
  });
}

/** @throws {StoreError} `LEASE_LOST` unless the attempt may still write. */
function checkLease(tx: Transaction, lease: Lease): void {
  const job = findLeased(new JobReader(tx), lease);
  if (job === undefined || job.isCancelled) throw createLeaseLostError(lease.id, job !== undefined);
}

/**
 * Completes a job and runs a command in one transaction. The job ends first, so that the command
 * can enqueue another job with the same key or group.
 */
function complete(
  tx: Transaction,
  host: JobHost,
  { handlers }: StoreParts,
  completion: Completion,
): unknown {
  checkArgument("complete", "input", completion, aLease);
  const { id, token, progress, command, input } = completion;
  checkLease(tx, completion);
  JobWriter.run(tx, host, (writer) => {
    endAttempt(writer, { id, token, progress, outcome: "completed" });
  });
  const value = handlers.runOwnCommand(tx, command, input);
  const { result, error } = toCompleted(value, Math.min(maxResultBytes, host.maxCallBytes));
  const change: Partial<JobRow> = { ...(result && { result }), ...(error && { error }) };
  JobWriter.run(tx, host, (writer) => {
    // The command may have deleted the job.
    const job = writer.get(id);
    if (job !== undefined && value !== undefined) writer.update(id, job, change);
  });
  return value;
}

function mapUntil<T, U>(items: readonly T[], isFull: () => boolean, map: (item: T) => U): U[] {
  const results: U[] = [];
  for (const item of items) if (!isFull()) results.push(map(item));
  return results;
}

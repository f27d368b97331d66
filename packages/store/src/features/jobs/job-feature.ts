import { anArray, aString, checkArgument } from "@octopii/common";
import type { EnqueueOptions, JobSelection } from "../../definition/jobs.js";
import type { Handlers } from "../../execution/executor/handlers.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import { type CallLease, checkLeaseCommand } from "../../execution/requests/batch.js";
import type { Feature, StoreParts } from "../../schema/store-parts.js";
import { claimJobs, createBudget, endAttempt, findLeased, renewLease } from "./claims.js";
import { isFinished, JobReader, type JobRow, JobWriter } from "./job-rows.js";
import { JobScheduler } from "./job-scheduler.js";
import { Enqueuer, JobCommands, type JobHost, JobQueries } from "./job-table.js";
import {
  aLease,
  aSyncRequest,
  type Completion,
  createLeaseLostError,
  type Lease,
  listOf,
  maxResultBytes,
  maxTypesPerCall,
  type SyncRequest,
  type SyncResponse,
  toCompleted,
} from "./protocol.js";

const leaseList = listOf(aLease);
const nameList = listOf(aString, maxTypesPerCall);

/** The commands and queries behind `Store.jobs` and workers, and the leader's job scheduler. */
export function createJobFeature(parts: StoreParts, host: JobHost): Feature {
  const change = (method: "cancel" | "retry" | "delete" | "pause" | "resume") => [
    `$jobs.${method}`,
    (tx: Transaction, id: string) => new JobCommands(tx, host)[method](id),
  ];
  return {
    lead(signal) {
      const names = parts.reads.readIfIntact((view) => new JobReader(view).listTypes()) ?? [];
      if (names.length + host.policies.size > 0) new JobScheduler(parts, host, signal).start(names);
    },
    commands: {
      ...Object.fromEntries(
        (["cancel", "retry", "delete", "pause", "resume"] as const).map(change),
      ),
      "$jobs.enqueue"(tx, call: [name: string, input: unknown, options?: EnqueueOptions]) {
        checkArgument("jobs.enqueue()", "input", call, anArray);
        const [name, input, options] = call;
        return Enqueuer.run(tx, host, (enqueuer) => enqueuer.enqueue(name, input, options));
      },
      "$jobs.sync": (tx, request: SyncRequest) => sync(tx, host, request),
      "$jobs.renew"(tx, leases: Lease[]) {
        checkArgument("renew", "input", leases, leaseList);
        return JobWriter.run(tx, host.policies, (writer) =>
          mapUntil(leases, createBudget(writer, host), (lease) => renewLease(writer, host, lease)),
        );
      },
      [checkLeaseCommand]: (tx, [id, token]: CallLease) => checkLease(tx, { id, token }),
      "$jobs.complete": (tx, completion: Completion) =>
        complete(tx, host, parts.handlers, completion),
    },
    queries: {
      "$jobs.get": (view, id: string) => new JobQueries(view, host).get(id),
      "$jobs.list": (view, selection: JobSelection) => new JobQueries(view, host).list(selection),
      "$jobs.status": (view) => new JobQueries(view, host).status(),
      "$jobs.input": (view, id: string) => new JobReader(view).getInput(id),
      /** Null until the job has finished, so that a live query sends nothing before. */
      "$jobs.ending"(view, id: string) {
        const job = new JobReader(view).get(id);
        if (job === undefined) return undefined;
        return isFinished(job) ? { state: job.state, result: job.result, error: job.error } : null;
      },
      /** For each type, its version if a job can be claimed, and otherwise 0. */
      "$jobs.claimable"(view, names: string[]) {
        checkArgument("claimable", "input", names, nameList);
        const reader = new JobReader(view);
        const types = names.map((name) => reader.getType(name));
        return types.map(({ isClaimable, version }) => (isClaimable ? version : 0));
      },
    },
  };
}

function sync(tx: Transaction, host: JobHost, request: SyncRequest): SyncResponse {
  checkArgument("sync", "input", request, aSyncRequest);
  return JobWriter.run(tx, host.policies, (writer) => {
    const isFull = createBudget(writer, host);
    const states = mapUntil(request.reports, isFull, (report) => endAttempt(writer, host, report));
    if (request.claims.length > 0 && host.releaseGate.isOutdated(request.release))
      return { states, claims: null };
    const claim = ([name, count]: SyncRequest["claims"][number]) =>
      claimJobs(writer, host, name, count, isFull);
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
  handlers: Handlers,
  completion: Completion,
): unknown {
  checkArgument("complete", "input", completion, aLease);
  const { id, token, progress, command, input } = completion;
  checkLease(tx, completion);
  JobWriter.run(tx, host.policies, (writer) => {
    endAttempt(writer, host, { id, token, progress, outcome: "completed" });
  });
  const value = handlers.runOwnCommand(tx, command, input);
  const { result, error } = toCompleted(value, Math.min(maxResultBytes, host.maxCallBytes));
  const change: Partial<JobRow> = { ...(result && { result }), ...(error && { error }) };
  JobWriter.run(tx, host.policies, (writer) => {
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

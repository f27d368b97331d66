import { aString, checkArgument, integer, oneOf, optional, rule } from "@octopii/common";
import type { JobState } from "../../definition/jobs.ts";
import { objectWith } from "../../definition/rules.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import { type JobAction, jobChanges } from "./job-changes.ts";
import { createUnknownJobError } from "./job-input.ts";
import { type JobHost, JobReader, type JobRow, JobWriter } from "./job-rows.ts";
import { aCursor, scanQueue } from "./job-table.ts";

// A change to all jobs of a type is a series of bounded commands. The caller passes the progress
// from each to the next, so the leader keeps no state, and the series continues across a failover.

/** How far a bulk change has come. */
interface BulkProgress {
  /** The type's sequence at the start. Jobs that were enqueued or retried later are skipped. */
  readonly endSequence: number;
  /** Random. It marks the promoted jobs, which may be delayed again before the scan ends. */
  readonly id: number;
  /** The index of the state whose queue is being scanned, and the position in that queue. */
  queue: number;
  cursor: string | undefined;
  /** Whether this pass over the queues has changed a job. */
  hasChanged: boolean;
}

export interface BulkRequest {
  readonly action: JobAction;
  readonly name: string;
  readonly states: readonly JobState[];
  readonly progress?: BulkProgress | undefined;
}

export interface BulkResponse {
  readonly count: number;
  /** Undefined after the last step. */
  readonly progress?: BulkProgress;
}

/** The states to which each action applies, in the order in which their queues are scanned. */
const actionStates: Readonly<Record<JobAction, readonly JobState[]>> = {
  // Blocked jobs come first, so that cancelling the first job of a group does not requeue them.
  cancel: ["blocked", "delayed", "waiting", "active"],
  retry: ["failed"],
  promote: ["delayed"],
  delete: ["completed", "cancelled", "failed"],
};
const maxScannedJobs = 1_000;
const maxPageJobs = 128;

const anAction = oneOf(...Object.keys(actionStates));
const aProgress = objectWith("the progress of a bulk change", {
  endSequence: integer(0),
  id: integer(0),
  queue: integer(0),
  cursor: optional(aCursor),
});

/** @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` */
export function checkBulkRequest(request: BulkRequest): void {
  checkArgument("jobs", "action", request?.action, anAction);
  const call = `jobs.${request.action}All()`;
  const allowed = actionStates[request.action];
  const aStateList = rule(
    `an array with one or more of ${allowed.join(", ")}`,
    (list) => Array.isArray(list) && list.length > 0 && list.every((one) => allowed.includes(one)),
  );
  checkArgument(call, "name", request.name, aString);
  checkArgument(call, "states", request.states, aStateList);
  checkArgument(call, "progress", request.progress, optional(aProgress));
}

/** Changes the next jobs, until it has written `maxCallBytes` or scanned {@link maxScannedJobs}. */
export function runBulkStep(tx: Transaction, host: JobHost, request: BulkRequest): BulkResponse {
  checkBulkRequest(request);
  const { action, name } = request;
  const states = actionStates[action].filter((state) => request.states.includes(state));
  const progress = { ...(request.progress ?? startProgress(tx, host, name)) };
  const endBytes = tx.bytes + host.maxCallBytes;
  let count = 0;
  for (let scanned = 0; scanned < maxScannedJobs && tx.bytes < endBytes;) {
    const state = states[progress.queue];
    if (state === undefined) {
      // Between two steps, an unfinished job can move to a position that was already scanned.
      // Cancelling therefore repeats until a pass finds nothing.
      if (action !== "cancel" || !progress.hasChanged) return { count };
      Object.assign(progress, { queue: 0, hasChanged: false });
      continue;
    }
    const queue = scanQueue(new JobReader(tx), name, state, progress.cursor);
    const page = queue.take(maxPageJobs).toArray();
    scanned += page.length;
    if (page.length === 0)
      Object.assign(progress, { queue: progress.queue + 1, cursor: undefined });
    JobWriter.run(tx, host, (writer) => {
      for (const [position, id] of page) {
        if (writer.bytes >= endBytes) return;
        progress.cursor = position;
        // Read the job again, because the change of an earlier one may have unblocked it.
        const job = writer.get(id) as JobRow;
        if (job.state !== state || !isSelected(action, job, progress)) continue;
        if (action === "promote") job.promotedBy = progress.id;
        if (!jobChanges[action](writer, id, job)) continue;
        progress.hasChanged = true;
        count++;
      }
    });
  }
  return { count, progress };
}

function startProgress(tx: Transaction, host: JobHost, name: string): BulkProgress {
  const { sequence } = new JobReader(tx).getType(name);
  if (sequence === 0 && !host.policies.has(name)) throw createUnknownJobError(name);
  const position = { queue: 0, cursor: undefined, hasChanged: false };
  return { endSequence: sequence, id: host.random.uint32(), ...position };
}

/** Excludes newer jobs, and those that this bulk change has already changed. */
function isSelected(action: JobAction, job: JobRow, progress: BulkProgress): boolean {
  if (job.sequence >= progress.endSequence) return false;
  if (action === "cancel") return !job.isCancelled;
  return action !== "promote" || job.promotedBy !== progress.id;
}

import type { CommandContext, QueryContext } from "@octopii/store";
import { createCompactedError, createFutureError, History } from "./history.js";
import type { Revisions } from "./types.js";

/** A restore or a forced recovery raises the store's revision by at least this much. */
const minSkippedRevisions = 2 ** 32;
/** Lets every node deliver the compacted events to the watchers that have caught up. */
const cleaningDelayMs = 250;

export function readRevisions(context: QueryContext): Revisions {
  const { revision, state } = new History(context);
  return { revision, compactRevision: state.compactRevision, isClean: state.isClean };
}

/** Hides the revisions before `revision` at once, and deletes their rows in the background. */
export function compact(context: CommandContext, revision: number): Revisions {
  const history = new History(context);
  const { compactRevision, isClean } = history.state;
  if (revision <= compactRevision) throw createCompactedError(compactRevision);
  if (revision > history.revision) throw createFutureError(revision, history.revision);
  history.updateState({ compactRevision: revision, isClean: false });
  scheduleCleaning(context, isClean ? cleaningDelayMs : 0);
  return readRevisions(context);
}

const scheduleCleaning = (context: CommandContext, afterMs: number): void =>
  context.schedule({ key: "etcd.clean", afterMs, reserved: true }, "etcd.clean", undefined);

export function clean(context: CommandContext): void {
  const history = new History(context);
  history.clean();
  if (!history.state.isClean) scheduleCleaning(context, 0);
}

/** Compacts the revision that was current one period ago, and waits for the next period. */
export function compactOnSchedule(context: CommandContext, retentionMs: number | undefined): void {
  const key = "etcd.compactOnSchedule";
  if (retentionMs === undefined) return void context.cancel(key);
  const history = new History(context);
  const { retained, compactRevision } = history.state;
  const { now } = context;
  let afterMs = retained === undefined ? 0 : retained.time + retentionMs - now;
  if (afterMs <= 0 && retained !== undefined && retained.revision > compactRevision)
    compact(context, retained.revision);
  // A longer wait means that an operator has reset the store's time.
  if (afterMs <= 0 || afterMs > retentionMs) {
    history.updateState({ retained: { revision: history.revision, time: now } });
    afterMs = retentionMs;
  }
  context.schedule({ key, afterMs, reserved: true }, key, undefined);
}

/**
 * Records an election. After a restore or a forced recovery, it also skips and compacts every
 * revision that a client may have seen, so that caches are rebuilt. The store's own new revision
 * comes from the time, so a second restore of the same backup repeats none either.
 */
export function recordElection(context: CommandContext): void {
  const history = new History(context);
  const previous = history.state.election.storeRevision;
  history.updateState({ election: { storeRevision: context.revision, time: context.now } });
  if (previous === 0 || context.revision - previous < minSkippedRevisions) return;
  const revision = Math.max(history.revision + minSkippedRevisions, context.revision);
  history.skipTo(revision);
  compact(context, revision);
}

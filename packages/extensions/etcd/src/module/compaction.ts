import type { CommandContext, QueryContext } from "@octopii/store";
import { createCompactedError, createFutureError, History } from "./history.js";
import type { Revisions } from "./types.js";

/** A restore or a forced recovery raises the store's revision by at least this much. */
const minSkippedRevisions = 2 ** 32;
/**
 * The delay between a compaction and the deletion of its rows. It gives every node time to deliver
 * the compacted events to its synced watchers, which would otherwise be cancelled.
 */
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
  // Do not delay a cleanup that is under way, or frequent compactions could postpone it forever.
  scheduleCleaning(context, isClean ? cleaningDelayMs : 0);
  return readRevisions(context);
}

const scheduleCleaning = (context: CommandContext, afterMs: number): void =>
  context.schedule({ key: "etcd.clean", afterMs, reserved: true }, "etcd.clean", undefined);

/** Deletes one batch of compacted versions, and schedules itself again until none is left. */
export function clean(context: CommandContext): void {
  const history = new History(context);
  history.clean();
  if (!history.state.isClean) scheduleCleaning(context, 0);
}

/**
 * Implements `retentionMs`. Once per period, it compacts up to the revision that it recorded one
 * period ago, records the current revision, and schedules its next run.
 */
export function compactOnSchedule(context: CommandContext, retentionMs: number | undefined): void {
  const key = "etcd.compactOnSchedule";
  if (retentionMs === undefined) return void context.cancel(key);
  const history = new History(context);
  const { retained, compactRevision } = history.state;
  const { now } = context;
  let afterMs = retained === undefined ? 0 : retained.time + retentionMs - now;
  if (afterMs <= 0 && retained !== undefined && retained.revision > compactRevision)
    compact(context, retained.revision);
  // Start a new period if this one is over. Also start one if more than a whole period remains,
  // which happens when an operator has set the store's time back.
  if (afterMs <= 0 || afterMs > retentionMs) {
    history.updateState({ retained: { revision: history.revision, time: now } });
    afterMs = retentionMs;
  }
  context.schedule({ key, afterMs, reserved: true }, key, undefined);
}

/**
 * Records the time of an election, which restarts the TTL of every lease.
 *
 * It also detects a restore or a forced recovery, by the jump in the store's own revision. Clients
 * may then have cached revisions that are lost. The etcd revision therefore jumps too, and all
 * earlier ones are compacted, so watches fail and clients reload their caches. The store derives
 * its new revision from the clock, so restoring one backup twice does not reuse revisions.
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

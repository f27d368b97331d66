import { onAbort } from "@octopii/common";
import type { ReadTransaction } from "../../execution/executor/transaction.js";
import { readManifests } from "../../schema/manifest.js";
import type { StoreParts } from "../../schema/store-parts.js";
import { dropHistory, hasHistoryAfter } from "./history.js";

const defaultRetentionMs = 7 * 24 * 60 * 60 * 1000;
const maxCheckIntervalMs = 60 * 60 * 1000;
/** More marks make the expiry more precise, and each costs up to two log entries. */
const marksPerRetention = 16;

/** The changes up to `revision` were made before the store time `time`. */
type Mark = [time: number, revision: number];

/**
 * Drops the history that is older than `historyRetentionMs`, until `signal` aborts. History rows
 * have no time, so the leader stores a few marks. It writes nothing while the history is empty.
 */
export function expireHistory(parts: StoreParts, signal: AbortSignal): void {
  const { definition, executor, reads, scheduler, logger } = parts;
  const stepMs = (definition.historyRetentionMs ?? defaultRetentionMs) / marksPerRetention;
  const schedule = () => scheduler.setTimer(Math.min(stepMs, maxCheckIntervalMs), () => void run());
  const run = async (): Promise<void> => {
    try {
      if (reads.read((view) => planExpiry(parts, view, executor.now())) !== null)
        await executor.submit((tx) => {
          const plan = planExpiry(parts, tx, tx.now);
          if (plan === null) return;
          if (plan.expired !== undefined) dropHistory(tx, plan.expired[1]);
          tx.table<Mark[]>("$settings").set("historyMarks", plan.marks);
        });
    } catch (error) {
      if (!signal.aborted) logger.warn({ error }, "Failed to expire the history; retrying later");
    }
    if (!signal.aborted) timer = schedule();
  };
  let timer = schedule();
  onAbort(signal, () => timer.cancel());
}

/** Returns the newest mark that has expired and the marks to keep, or null if nothing changes. */
function planExpiry({ definition, machine }: StoreParts, view: ReadTransaction, now: number) {
  // The longest retention that a member declares applies, so that a canary cannot shorten it.
  const declarers = [definition, ...readManifests(view).values()];
  const retentionMs = Math.max(
    ...declarers.map((one) => one.historyRetentionMs ?? defaultRetentionMs),
  );
  const stored = view.table<Mark[]>("$settings").get("historyMarks") ?? [];
  const expiredCount = stored.findLastIndex(([time]) => time + retentionMs <= now) + 1;
  const marks = stored.slice(expiredCount);
  const [lastTime, lastRevision] = stored.at(-1) ?? [-Infinity, 0];
  const { rows, head } = machine;
  const isMarkDue =
    Math.abs(now - lastTime) >= retentionMs / marksPerRetention &&
    hasHistoryAfter(rows, head.history, lastRevision);
  if (isMarkDue) marks.push([now, head.revision]);
  return isMarkDue || expiredCount > 0 ? { expired: stored[expiredCount - 1], marks } : null;
}

import { sleep } from "@octopii/common";
import { encodeKey } from "../../data/encoding/keys.ts";
import { readValue } from "../../data/encoding/values.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import type { StoreDefinition } from "../../definition/definition.ts";
import { createRevisionError } from "../../definition/errors.ts";
import type { ReadTransaction } from "../../execution/executor/transaction.ts";
import { listManifests } from "../../schema/manifest.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { type ChangePage, dropHistory, hasHistoryAfter } from "./history.ts";

const defaultRetentionMs = 7 * 24 * 60 * 60 * 1000;
const defaultResumeWindowMs = 24 * 60 * 60 * 1000;
const maxCheckIntervalMs = 60 * 60 * 1000;
/** More marks make the expiry more precise, and each costs up to two log entries. */
const marksPerPeriod = 16;
const marksKey = encodeKey("$settings", "historyMarks");

/** The changes up to `revision` were made before the store time `time`. */
type Mark = [time: number, revision: number];

const getResumeWindowMs = (definition: StoreDefinition): number =>
  definition.resumeWindowMs ?? defaultResumeWindowMs;

const getMarkIntervalMs = (definition: StoreDefinition, retentionMs = defaultRetentionMs): number =>
  Math.min(retentionMs, getResumeWindowMs(definition)) / marksPerPeriod;

/**
 * Checks a page of the history for a reader without the `admin` role. Only the changes count, so
 * that an old position in a quiet range of keys stays valid.
 * @param now - The log time.
 * @throws {StoreError} `REVISION_UNAVAILABLE` if it has a change from before `resumeWindowMs`.
 */
export function checkResumeWindow(
  { definition, machine }: StoreParts,
  table: string,
  { changes: [first] }: ChangePage,
  now: number,
): void {
  if (first === undefined) return;
  const windowMs = getResumeWindowMs(definition);
  const marks = readMarks(machine.rows);
  const [, oldestRevision = 0] = marks.findLast(([time]) => time + windowMs <= now) ?? [];
  if (first[0] > oldestRevision) return;
  throw createRevisionError(
    `The changes of table ${table} up to revision ${oldestRevision} are older than resumeWindowMs (${windowMs}), so only a watch with the role admin may read them.`,
    { table, oldestRevision, currentRevision: machine.head.revision },
    "Or raise resumeWindowMs.",
  );
}

const readMarks = (rows: EngineReader): Mark[] => readValue<Mark[]>(rows, marksKey) ?? [];

/**
 * Drops the history that is older than `historyRetentionMs`, until `signal` aborts. History rows
 * have no time, so the leader stores a few marks. It writes nothing while the history is empty.
 */
export async function expireHistory(parts: StoreParts, signal: AbortSignal): Promise<void> {
  const { definition, executor, reads, scheduler, logger } = parts;
  const stepMs = getMarkIntervalMs(definition, definition.historyRetentionMs);
  for (;;) {
    await sleep(scheduler, Math.min(stepMs, maxCheckIntervalMs), signal);
    if (signal.aborted) return;
    try {
      if (reads.read((view) => planExpiry(parts, view, executor.now())) === null) continue;
      await executor.submit((tx) => {
        const plan = planExpiry(parts, tx, tx.now);
        if (plan === null) return;
        if (plan.expired !== undefined) dropHistory(tx, plan.expired[1]);
        tx.table<Mark[]>("$settings").set("historyMarks", plan.marks);
      });
    } catch (error) {
      if (!signal.aborted) logger.warn({ error }, "Failed to expire the history; retrying later");
    }
  }
}

/** Returns the newest mark that has expired and the marks to keep, or null if nothing changes. */
function planExpiry({ definition, machine }: StoreParts, view: ReadTransaction, now: number) {
  // The longest retention that a member declares applies, so that a canary cannot shorten it.
  const declarers = [definition, ...listManifests(view)];
  const retentionMs = Math.max(
    ...declarers.map((one) => one.historyRetentionMs ?? defaultRetentionMs),
  );
  const stored = readMarks(view.reader);
  const expiredCount = stored.findLastIndex(([time]) => time + retentionMs <= now) + 1;
  // Before the resume window, only the expiry needs marks, so one for each of its steps remains.
  const getStep = ([time]: Mark): number => Math.floor(time / (retentionMs / marksPerPeriod));
  const isNeeded = (mark: Mark, next: Mark | undefined): boolean =>
    next === undefined ||
    next[0] + getResumeWindowMs(definition) > now ||
    getStep(next) !== getStep(mark);
  const marks = stored.slice(expiredCount).filter((mark, at, all) => isNeeded(mark, all[at + 1]));
  const [lastTime, lastRevision] = stored.at(-1) ?? [-Infinity, 0];
  const { rows, head } = machine;
  const isMarkDue =
    Math.abs(now - lastTime) >= getMarkIntervalMs(definition, retentionMs) &&
    hasHistoryAfter(rows, head.history, lastRevision);
  if (isMarkDue) marks.push([now, head.revision]);
  return isMarkDue || expiredCount > 0 ? { expired: stored[expiredCount - 1], marks } : null;
}

import type { EmbeddedNode } from "@octopii/core/internal";
import { encodeKey } from "../../data/encoding/keys.ts";
import { readValue } from "../../data/encoding/values.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import { createRevisionError } from "../../definition/errors.ts";
import type { ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";

/**
 * Converts a time to a revision that no store can have reached by then. Revisions remain safe
 * integers until the year 2255.
 */
const revisionsPerMs = 1_000;
/**
 * The minimum skip, in case the clock is behind. It exceeds any plausible number of lost writes.
 */
const minSkippedRevisions = 2 ** 32;
export const recoveryKey: string = encodeKey("$settings", "recoveryRevision");

/** Implements `QueryContext.getRecoveryRevision`. */
export const getRecoveryRevision = (view: ReadTransaction): number =>
  readValue<number>(view.reader, recoveryKey) ?? 0;

/** Returns the ID of the cluster that has issued the latest revisions, or 0 before it has one. */
export const getClusterId = (view: ReadTransaction): number =>
  view.table<number>("$settings").get("clusterId") ?? 0;

/**
 * After a forced recovery or a restore, skips every revision that the lost entries may have used.
 * The new revision comes from the time, because a fixed step would repeat if a backup is restored
 * twice. It must commit before any other write of a new leader.
 */
export function skipLostRevisions(
  tx: Transaction,
  { clusterId, isRestored }: Pick<EmbeddedNode, "clusterId" | "isRestored">,
): void {
  const settings = tx.table<number>("$settings");
  const stored = settings.get("clusterId");
  if (clusterId === 0 || stored === clusterId) return;
  // A backup has no cluster ID if it precedes the first leader's first transaction.
  if (stored !== undefined || isRestored) skipRevisionsAfter(tx, tx.revision);
  settings.set("clusterId", clusterId);
}

/** Skips every revision that a store may have used since it had `revision`. */
export function skipRevisionsAfter(tx: Transaction, revision: number): void {
  tx.skipToRevision(Math.max(tx.now * revisionsPerMs, revision + minSkippedRevisions));
  tx.table<number>("$settings").set("recoveryRevision", tx.revision - 1);
}

/**
 * @throws {StoreError} `REVISION_UNAVAILABLE` if a watch at `revision` may have seen lost changes.
 */
export function checkNotLost(engine: EngineReader, table: string, revision: number): void {
  const oldestRevision = readValue<number>(engine, recoveryKey);
  if (oldestRevision === undefined) return;
  // Reject every revision from before the recovery, even the last: the recovered log may end with
  // entries that never committed.
  if (revision >= oldestRevision) return;
  const problem = `Revision ${revision} precedes a forced recovery or the restore of a backup or an export, which may have discarded changes.`;
  throw createRevisionError(problem, { table, oldestRevision });
}

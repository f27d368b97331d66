import { StoreError } from "../definition/errors.js";
import { encodeKey } from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";
import type { EngineReader } from "../engine/engine.js";
import type { Transaction } from "../executor/transaction.js";

/** The store's revision before and after the latest forced recovery. */
type Skip = [from: number, to: number];

/** More than a store can commit. Revisions remain safe integers until the year 2255. */
const revisionsPerMs = 1_000;
const skipKey = encodeKey("$settings", "skippedRevisions");

/**
 * After a forced recovery, skips every revision that the lost entries may have used. The new
 * revision comes from the time, because a fixed step would repeat if a backup is restored twice.
 */
export function skipLostRevisions(tx: Transaction, clusterId: number): void {
  const settings = tx.table<number | Skip>("$settings");
  const stored = settings.get("clusterId");
  if (clusterId === 0 || stored === clusterId) return;
  if (stored !== undefined) {
    const from = tx.revision - 1;
    tx.skipToRevision(tx.now * revisionsPerMs);
    settings.set("skippedRevisions", [from, tx.revision - 1]);
  }
  settings.set("clusterId", clusterId);
}

/**
 * @throws {StoreError} `REVISION_UNAVAILABLE` if a watch at `revision` may have seen lost changes.
 */
export function checkNotLost(engine: EngineReader, table: string, revision: number): void {
  const bytes = engine.get(skipKey);
  if (bytes === undefined) return;
  const [from, to] = decodeValue(bytes) as Skip;
  if (revision === from || revision >= to) return;
  const message = `Revision ${revision} precedes a forced recovery, which may have discarded changes. Read the table again and watch from the revision of that read.`;
  const details = { table, oldestRevision: to };
  throw new StoreError("OCTOPII_STORE_REVISION_UNAVAILABLE", message, { details });
}

import { sleep } from "@octopii/common";
import { encodeValue } from "../data/encoding/values.ts";
import { type CursorSecret, cursorSecretKey } from "../data/tables/cursor-cipher.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { Feature, StoreParts } from "../schema/store-parts.ts";

const pollMs = 1_000;
const keyBytes = 32;
/** Jobs, timers and open pages can still hold the unencrypted cursors of an earlier release. */
const plainGraceMs = 30 * 86_400_000;

/**
 * Stores the secret that encrypts the cursors of indexes. A member of cluster version 1 could not
 * read such a cursor, so the leader waits for version 2. This feature must precede the one that
 * creates a new store's indexes, because a store that has had none accepts no unencrypted cursor.
 */
export function createCursorSecretFeature(parts: StoreParts): Feature {
  const { cluster, executor, reads, scheduler } = parts;
  const random = parts.random.fork("cursor secret");
  const isSupported = (): boolean => (cluster.status().clusterVersion ?? 1) >= 2;
  function addSecret(tx: Transaction): void {
    if (!isSupported() || tx.reader.get(cursorSecretKey) !== undefined) return;
    const hasIndexes = tx.catalog.tables.values().some(({ indexes }) => indexes.length > 0);
    const secret: CursorSecret = {
      macKey: random.bytes(keyBytes),
      cipherKey: random.bytes(keyBytes),
      plainUntil: hasIndexes ? tx.now + plainGraceMs : 0,
    };
    tx.write(cursorSecretKey, encodeValue(secret));
  }
  async function addAfterUpgrade(signal: AbortSignal): Promise<void> {
    const isStored = () => reads.readIfIntact((view) => view.reader.get(cursorSecretKey));
    while (!signal.aborted && !isStored()) {
      if (isSupported()) await executor.submit(addSecret).catch(() => undefined);
      await sleep(scheduler, pollMs, signal);
    }
  }
  return { prepare: addSecret, lead: (signal) => void addAfterUpgrade(signal) };
}

import { encodeValue } from "../data/encoding/values.ts";
import { type CursorSecret, cursorSecretKey } from "../data/tables/cursor-cipher.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { Feature, StoreParts } from "../schema/store-parts.ts";

const keyBytes = 32;
/** Jobs, timers and open pages can still hold the unencrypted cursors of an earlier release. */
const plainGraceMs = 30 * 86_400_000;

/**
 * Stores the secret that encrypts the cursors of indexes. This feature must precede the one that
 * creates a new store's indexes, because a store that has had none accepts no unencrypted cursor.
 */
export function createCursorSecretFeature(parts: StoreParts): Feature {
  const random = parts.random.fork("cursor secret");
  function addSecret(tx: Transaction): void {
    if (tx.reader.get(cursorSecretKey) !== undefined) return;
    const hasIndexes = tx.catalog.tables.values().some(({ indexes }) => indexes.length > 0);
    const secret: CursorSecret = {
      macKey: random.bytes(keyBytes),
      cipherKey: random.bytes(keyBytes),
      plainUntil: hasIndexes ? tx.now + plainGraceMs : 0,
    };
    tx.write(cursorSecretKey, encodeValue(secret));
  }
  return { prepare: addSecret };
}

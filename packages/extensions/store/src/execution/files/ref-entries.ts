import { hash } from "node:crypto";
import { fileRefPrefix } from "@octopii/machine-common/file-refs";
import { encodeKey, getPrefixRange } from "../../data/encoding/keys.ts";
import { countRows, type EngineReader } from "../../data/engine/engine.ts";

// `$refs` has an entry for each pair of a reference and a row that contains it. A pair, unlike a
// count, stays correct beside rows that were written before the index existed.
//
// An entry's key is the reference followed by a hash of the row's key, both in base64. Deleting it
// then takes 77 bytes of a log entry, as many as the reference has in its row, so a row that fits
// in a log entry can also be deleted. Its value is the row's hash for `RowFilter`.
const refsTable = "$refs";
const [firstKey, endKey] = getPrefixRange(refsTable);
/** The table's name and the tag of a string precede the reference. */
const refStart = firstKey.length + 1;
const refChars = 43;
const rowChars = 20;

const shortenRef = (ref: string): string =>
  Buffer.from(ref.slice(fileRefPrefix.length), "hex").toString("base64url");

/** Returns a function that returns the key of a row's entry for a reference. */
export function createEntryKeys(rowKey: string): (ref: string) => string {
  const rowId = hash("sha256", rowKey, "base64url").slice(0, rowChars);
  return (ref) => encodeKey(refsTable, shortenRef(ref) + rowId);
}

export const getEntryRef = (entryKey: string): string =>
  fileRefPrefix +
  Buffer.from(entryKey.slice(refStart, refStart + refChars), "base64url").toString("hex");

/** Whether any row, job or timer has an entry for `ref`, or by default for any reference. */
export const hasEntry = (rows: EngineReader, ref?: string): boolean =>
  countRows(rows, ...getPrefixRange(refsTable, ref && shortenRef(ref)), 1) > 0;

/**
 * Visits up to `limit` entries. A value is valid only during its visit.
 * @param from - The result of the previous call, or "" to start.
 * @returns Where to continue, or null after the last entry.
 */
export function visitEntries(
  rows: EngineReader,
  from: string,
  limit: number,
  visit: (entryKey: string, value: Uint8Array) => void,
): string | null {
  let count = 0;
  for (const [key, value] of rows.range(from || firstKey, endKey, false, true)) {
    visit(key, value);
    if (++count === limit) return `${key}\0`;
  }
  return null;
}

import { formatValue } from "@octopii/common";
import { StoreError } from "../../definition/errors.js";
import type { Key } from "../../definition/table.js";
import { encodeKey, endOfKeys, numberTag, stringTag, tupleTag } from "../encoding/keys.js";

/**
 * Checks a table's cursor that is not the key of a row. Either its row was deleted, or a URL has
 * turned a number or a tuple into text, which would end the paging early or repeat rows.
 *
 * A loop in a command may delete each page of a table with mixed keys, as when it converts them. In
 * a command, text is therefore refused only if it looks converted and no string is left there.
 * @param hasRow - Returns whether there is a row with `from <= rowKey < to`.
 * @throws {StoreError} `INVALID_VALUE`.
 */
export function checkCursor(
  table: string,
  cursor: Key,
  { prefix, isCommand }: { readonly prefix: unknown; readonly isCommand: boolean },
  hasRow: (from: string, to: string) => boolean,
): void {
  const refuse = (keys: string): never => {
    const message = `The cursor ${formatValue(cursor)} has a string where the selected keys of table ${table} are ${keys}. Pass a page's cursor unchanged. In a URL, send JSON.stringify(cursor) and parse it again.`;
    throw new StoreError("OCTOPII_STORE_INVALID_VALUE", message);
  };
  const isTuple = Array.isArray(cursor);
  if (typeof cursor === "string" && Array.isArray(prefix) && cursor !== "") refuse("tuples");
  if (typeof prefix === "string") return;
  const parts = [cursor].flat();
  for (const [at, part] of parts.entries()) {
    if (typeof part !== "string") continue;
    const head = isTuple ? encodeKey(table, parts.slice(0, at)) : `${table}\0`;
    const has = (from: string, to: string): boolean => hasRow(head + from, head + to);
    const isSuspect = (looksConverted: boolean): boolean =>
      isCommand
        ? looksConverted && !has(stringTag, tupleTag)
        : looksConverted || !has(stringTag, tupleTag);
    if (has(numberTag, stringTag) && isSuspect(String(Number(part)) === part)) refuse("numbers");
    if (!isTuple && has(tupleTag, endOfKeys) && isSuspect(/,|^\[/.test(part))) refuse("tuples");
  }
}

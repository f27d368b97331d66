import { createValueError } from "../../definition/errors.ts";
import type { Key } from "../../definition/table.ts";
import { encodeKey, endOfKeys, numberTag, stringTag, tupleTag } from "../encoding/keys.ts";
import { dateTag, falseTag, instantTag, plainDateTag, trueTag } from "./index-entries.ts";

/** A type of key or indexed value. Its encodings start with a tag in `from <= tag < to`. */
interface FieldType {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

const booleanType = { name: "boolean", from: falseTag, to: dateTag };

/** A missing value has no type, so its tag is absent. */
export const typesByTag: ReadonlyMap<string, FieldType> = new Map([
  [numberTag, { name: "number", from: numberTag, to: stringTag }],
  [stringTag, { name: "string", from: stringTag, to: tupleTag }],
  [tupleTag, { name: "tuple", from: tupleTag, to: falseTag }],
  [falseTag, booleanType],
  [trueTag, booleanType],
  [dateTag, { name: "date", from: dateTag, to: instantTag }],
  [instantTag, { name: "Temporal.Instant", from: instantTag, to: plainDateTag }],
  [plainDateTag, { name: "Temporal.PlainDate", from: plainDateTag, to: endOfKeys }],
]);

/** One value of a bound, which is compared with the rows whose positions start with `head`. */
export interface BoundField {
  /** The encoded bound up to this value. */
  readonly head: string;
  readonly type: FieldType;
  /** The index of the value in a tuple bound, or -1 for a whole key. */
  readonly element: number;
}

/**
 * Adds the values of an encoded bound to `fields`, without duplicates.
 * @param start - The offset of the first value after the range's prefix.
 * @param firstElement - The `element` of that value.
 */
export function addBoundFields(
  fields: BoundField[],
  bound: string,
  start: number,
  firstElement: number,
): void {
  let element = firstElement;
  for (let at = start; at < bound.length; at = skipValue(bound, at)) {
    const head = bound.slice(0, at);
    const type = typesByTag.get(bound.charAt(at));
    if (type !== undefined && !fields.some((one) => one.type === type && one.head === head))
      fields.push({ head, type, element });
    element++;
  }
}

/** Returns the offset of the next tag. For a tuple, that is the tag of its first element. */
function skipValue(encoded: string, at: number): number {
  if (encoded[at] === stringTag) return encoded.indexOf("\0", at) + 1;
  if (encoded[at] === dateTag || encoded[at] === plainDateTag) return skipValue(encoded, at + 1);
  if (encoded[at] === instantTag) return skipValue(encoded, skipValue(encoded, at + 1));
  return encoded[at] === numberTag ? at + 9 : at + 1;
}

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
    throw createValueError(
      `The cursor has a string where the selected keys of table ${table} are ${keys}. Pass a page's cursor unchanged. In a URL, send JSON.stringify(cursor) and parse it again.`,
      { details: { option: "cursor" } },
    );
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

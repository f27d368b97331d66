import { types } from "node:util";
import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  integer,
  isObject,
  rule,
} from "@octopii/common";
import { listRange, sortKeys } from "@octopii/typed-state";

/** Options of {@link listKeys}. */
export interface ListKeysOptions<Key> {
  /** Lists only the strings that start with this. */
  readonly prefix?: string | undefined;
  /**
   * The last key of the previous page, which need not exist any more. Null for the first page.
   * Keep its type: the string `"7"` sorts after every number.
   */
  readonly cursor?: Key | null | undefined;
  /** Lists in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The most keys to return. Default: all. */
  readonly limit?: number | undefined;
}

const aKey = rule("a key", (value) => !isObject(value));
const optionRules = { prefix: aString, cursor: aKey, reverse: boolean, limit: integer(0) };
/** As a cursor, such a key would start the pages again, so they would never end. */
const aCollection = rule(
  "a Map or a Set without the keys null and undefined",
  (value) =>
    (types.isMap(value) || types.isSet(value)) && !value.has(null) && !value.has(undefined),
);

/**
 * Returns a page of the keys of a Map or a Set in sorted order: by type, and then as `<` compares
 * them. In the state of `defineStateMachine`, a page costs about the same anywhere, and includes
 * the command's own changes. Any other collection is sorted on each call.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`
 */
export function listKeys<Key extends string | number | bigint | boolean>(
  collection: ReadonlyMap<Key, unknown> | ReadonlySet<Key>,
  options: ListKeysOptions<NoInfer<Key>> = {},
): Key[] {
  checkArgument("listKeys()", "collection", collection, aCollection);
  checkOptions("listKeys()", options, optionRules);
  return listRange(sortKeys(collection), options) as Key[];
}

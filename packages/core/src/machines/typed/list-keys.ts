import { types } from "node:util";
import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  createArgumentError,
  integer,
  isObject,
  rule,
} from "@octopii/common";
import { hasKeyOfType, listRange, sortKeys } from "@octopii/typed-state";

/** Options of {@link listKeys}. */
export interface ListKeysOptions<Key> {
  /** Lists only the strings that start with this. */
  readonly prefix?: string | undefined;
  /**
   * The last key of the previous page, which need not exist any more. Null for the first page.
   * It must have the type of some key, so convert one that comes from a URL.
   */
  readonly cursor?: Key | null | undefined;
  /** Lists in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The most keys to return. Default: all. */
  readonly limit?: number | undefined;
}

const converters: Record<string, string> = {
  string: "String",
  bigint: "BigInt",
  boolean: "Boolean",
};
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
  const keys = sortKeys(collection);
  const { cursor = null } = options;
  // Keys sort by their type first, so such a cursor would list all of them or none.
  if (cursor !== null && keys.size > 0 && !hasKeyOfType(keys, cursor)) {
    const found = Number.isNaN(cursor) ? "NaN" : `a ${typeof cursor}`;
    const convert = converters[typeof keys.minKey()] ?? "Number";
    throw createArgumentError(
      "listKeys()",
      `options.cursor is ${found}, but no key is. Pass null for the first page, and otherwise a key, as from ${convert}(cursor)`,
    );
  }
  return listRange(keys, options) as Key[];
}

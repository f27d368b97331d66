import { anything, boolean, checkOptions, integer } from "@octopii/common";
import { StoreError } from "../definition/errors.js";
import type { Key, Page, RangeOptions, Table } from "../definition/table.js";
import {
  decodeKey,
  encodeKey,
  endOfKeys,
  getPrefixRange,
  validateBounds,
} from "../encoding/keys.js";
import { decodeValue, encodeValue } from "../encoding/values.js";
import type { EngineReader } from "../engine/engine.js";

/** The transaction or query through which a table accesses its rows. */
export interface RowAccess {
  /** @throws {StoreError} `HANDLER_FAILED`. */
  readonly reader: EngineReader;
  write(key: string, value: Uint8Array | undefined): void;
}

const defaultPageRows = 100;
const maxPageRows = 1_000;
const maxPageBytes = 1024 * 1024;

const boundNames = ["prefix", "gt", "gte", "lt", "lte"];
const rangeRules = {
  prefix: anything,
  gt: anything,
  gte: anything,
  lt: anything,
  lte: anything,
  cursor: anything,
  reverse: boolean,
  limit: integer(1, maxPageRows),
};

/** Converts between the keys and values of one table and rows of bytes. */
export class RowTable<Value, K extends Key> implements Table<Value, K> {
  readonly #name: string;
  readonly #access: RowAccess;

  constructor(name: string, access: RowAccess) {
    this.#name = name;
    this.#access = access;
  }

  get(key: K): Value | undefined {
    const bytes = this.#access.reader.get(encodeKey(this.#name, key), true);
    return bytes === undefined ? undefined : (decodeValue(bytes) as Value);
  }

  set(key: K, value: Value): void {
    if (value === undefined) {
      const message = `A value of table ${this.#name} is undefined. Store null, or call delete().`;
      throw new StoreError("OCTOPII_STORE_INVALID_VALUE", message);
    }
    this.#access.write(
      encodeKey(this.#name, key),
      encodeValue(value, `A value of table ${this.#name}`),
    );
  }

  delete(key: K): boolean {
    const rowKey = encodeKey(this.#name, key);
    const exists = this.#access.reader.get(rowKey, true) !== undefined;
    if (exists) this.#access.write(rowKey, undefined);
    return exists;
  }

  range(options: RangeOptions<K> = {}): Page<Value, K> {
    const { items: entries, cursor } = this.#readPage("range()", options, (key, value) => ({
      key: decodeKey(key) as K,
      value: decodeValue(value) as Value,
    }));
    return { entries, cursor };
  }

  keys(options: RangeOptions<K> = {}): { keys: K[]; cursor: K | undefined } {
    const { items: keys, cursor } = this.#readPage("keys()", options, (key) => decodeKey(key) as K);
    return { keys, cursor };
  }

  #readPage<Item>(
    method: string,
    options: RangeOptions<K>,
    decode: (key: string, value: Uint8Array) => Item,
  ): { items: Item[]; cursor: K | undefined } {
    checkOptions(method, options, rangeRules);
    validateBounds(this.#name, options, boundNames);
    const { reverse = false, limit = defaultPageRows } = options;
    const [from, to] = getBounds(this.#name, options as RangeOptions<Key>);
    const { reader } = this.#access;
    const items: Item[] = [];
    let bytes = 0;
    let lastKey = "";
    for (const [key, value] of from < to ? reader.range(from, to, reverse) : []) {
      if (items.length === limit || bytes >= maxPageBytes)
        return { items, cursor: decodeKey(lastKey) as K };
      items.push(decode(key, value));
      bytes += key.length + value.length;
      lastKey = key;
    }
    return { items, cursor: undefined };
  }
}

function getBounds(table: string, options: RangeOptions<Key>): [from: string, to: string] {
  const { prefix, gt, gte, lt, lte, cursor, reverse } = options as RangeOptions<string>;
  let [from, to] = getPrefixRange(table, prefix);
  // Appending a zero byte gives the lowest row key above a given one.
  const raise = (key: Key | undefined, suffix: string): void => {
    const bound = key === undefined ? from : encodeKey(table, key) + suffix;
    if (bound > from) from = bound;
  };
  const lower = (key: Key | undefined, suffix: string): void => {
    const bound = key === undefined ? to : encodeKey(table, key) + suffix;
    if (bound < to) to = bound;
  };
  raise(gte, "");
  raise(gt, getUpperSuffix(gt));
  lower(lt, "");
  lower(lte, getUpperSuffix(lte));
  if (reverse) lower(cursor, "");
  else raise(cursor, "\0");
  return [from, to];
}

/** A tuple bound stands for every key that starts with its elements. */
const getUpperSuffix = (bound: Key | undefined): string =>
  Array.isArray(bound) ? endOfKeys : "\0";

/**
 * A row key. Numbers sort before strings, and strings by code point. Tuples sort element by
 * element, and a tuple sorts before the longer ones that start with it.
 */
export type Key = string | number | readonly (string | number)[];

/** The start of a string key, or the leading elements of a tuple key. */
export type KeyPrefix<K extends Key> = K extends string
  ? string
  : K extends readonly unknown[]
    ? Readonly<Partial<K>>
    : never;

/**
 * Selects the rows of {@link ReadonlyTable.range}. A row must meet every condition. A tuple bound
 * compares only as many elements as it has, so `lte: [a]` includes `[a, b]`. A prefix or a bound
 * that is present but undefined is an error.
 */
export interface RangeOptions<K extends Key = string> {
  readonly prefix?: KeyPrefix<K>;
  readonly gt?: K | KeyPrefix<K>;
  readonly gte?: K | KeyPrefix<K>;
  readonly lt?: K | KeyPrefix<K>;
  readonly lte?: K | KeyPrefix<K>;
  /** Whether to return the highest key first. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The most rows in the page, from 1 to 1,000. Default: 100. A page also ends after 1 MiB. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page. */
  readonly cursor?: K | undefined;
}

/** One page of a range scan. */
export interface Page<Value, K extends Key = string> {
  readonly entries: { readonly key: K; readonly value: Value }[];
  /** Pass it with the same options to get the next page. Undefined on the last page. */
  readonly cursor: K | undefined;
}

/** An ordered table, as a query sees it. Every value that it returns is a new copy. */
export interface ReadonlyTable<Value, K extends Key = string> {
  get(key: K): Value | undefined;
  range(options?: RangeOptions<K>): Page<Value, K>;
  /** Returns the keys of the page that {@link range} returns, without decoding its values. */
  keys(options?: RangeOptions<K>): { readonly keys: K[]; readonly cursor: K | undefined };
}

/** An ordered table, as a command sees it. Reads include the command's own writes. */
export interface Table<Value, K extends Key = string> extends ReadonlyTable<Value, K> {
  /**
   * Stores a copy of `value`, which must not be undefined.
   * @throws {StoreError} `INVALID_VALUE` or `TOO_LARGE`.
   */
  set(key: K, value: Value): void;
  /** Deletes a row, and returns whether it existed. */
  delete(key: K): boolean;
}

/** The result of {@link table}. */
export interface TableDefinition<Value = unknown, K extends Key = Key> {
  readonly kind: "table";
  /** Carries the types. It does not exist at run time. */
  readonly types?: { readonly value: Value; readonly key: K };
}

/** Declares a table with the given types of values and keys. */
export function table<Value, K extends Key = string>(): TableDefinition<Value, K> {
  return { kind: "table" };
}

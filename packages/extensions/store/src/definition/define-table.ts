import {
  arrayOf,
  checkArgument,
  checkOptions,
  isStandardSchema,
  rule,
  text,
} from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { expiryRules, namePattern } from "./rules.ts";
import type { ExpiryOptions, Key } from "./table.ts";
import type { TemporalValue } from "./temporal-value.ts";

/** The values of an indexed field. Null and a missing field are equal, and sort first. */
export type IndexValue =
  string | number | boolean | Date | TemporalValue<"Instant" | "PlainDate"> | null | undefined;

/** An index, as data. The cluster stores it, so that any leader can maintain the index. */
export interface IndexDefinition {
  readonly name: string;
  /** Property names, with dots for nested ones. One may end in `[]`, for an array's items. */
  readonly fields: readonly string[];
  readonly isUnique: boolean;
}

/** The result of {@link table}. */
export interface TableDefinition<Value = unknown, K extends Key = Key, Indexes = unknown> {
  readonly kind: "table";
  readonly schema: StandardSchema | undefined;
  readonly ttlMs: number | undefined;
  readonly indexes: readonly IndexDefinition[];
  /**
   * Marks a module's internal state, such as leases. Tools list such a table only on request, and
   * operators cannot edit it.
   */
  readonly isSystem?: boolean;
  /** The `release` of the store that has the table, if it has a schema. `defineStore` sets it. */
  readonly release?: number | undefined;
  /** Carries the types. It does not exist at run time. */
  readonly types?: { readonly value: Value; readonly key: K; readonly indexes: Indexes };
}

/** Types whose properties cannot be indexed, so a field path does not descend into them. */
type Opaque = IndexValue | TemporalValue | bigint | ArrayBufferView | Iterable<unknown>;

/** The paths of the fields that can be indexed, up to four levels deep. */
export type FieldPath<Value, Depth extends unknown[] = []> = Depth["length"] extends 4
  ? never
  : Value extends Opaque
    ? never
    : {
        [Name in Exclude<keyof Value & string, `${string}.${string}`>]: unknown extends Value[Name]
          ? Name | `${Name}[]` | `${Name}.${string}`
          : Value[Name] extends IndexValue
            ? Name
            : NonNullable<Value[Name]> extends readonly IndexValue[]
              ? `${Name}[]`
              : `${Name}.${FieldPath<Value[Name], [...Depth, 0]>}`;
      }[Exclude<keyof Value & string, `${string}.${string}`>];

/** The type of a field, with null in place of a missing one. */
type FieldValue<Value, Path> = unknown extends Value
  ? Exclude<IndexValue, undefined>
  : Value extends Opaque
    ? null
    : Path extends `${infer Name extends keyof Value & string}.${infer Rest}`
      ? FieldValue<Value[Name], Rest>
      : Path extends keyof Value
        ?
            | Exclude<Value[Path], undefined>
            | (undefined extends Value[Path] ? null : string extends keyof Value ? null : never)
        : null;

type Item<List> = List extends readonly (infer One)[] ? Exclude<One, undefined> : List;

type FieldValues<Value, Paths extends readonly unknown[]> = {
  -readonly [Position in keyof Paths]: Paths[Position] extends `${infer Path}[]`
    ? Item<FieldValue<Value, Path>> | null
    : FieldValue<Value, Paths[Position]>;
};

/** A table definition that indexes can be added to. Each method returns a new definition. */
export interface TableBuilder<Value, K extends Key = string, Indexes = unknown>
  extends TableDefinition<Value, K, Indexes> {
  /**
   * Adds an index, which handlers use as `db.TABLE.by.NAME`.
   *
   * A `Temporal.PlainDate` is compared without its calendar. An index on an array can add 128 KiB
   * to the write of one row, which `maxEntryBytes` must allow for.
   * @param fields - One to eight fields of the value, such as `["tenant", "address.city"]`. Their
   *   values and the row's key must fit in about 1,850 bytes. One field may end in `[]`, such as
   *   `"tags[]"`: the row is then listed once for each distinct item of that array, of up to 256.
   * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
   */
  index<Name extends string, Paths extends readonly [FieldPath<Value>, ...FieldPath<Value>[]]>(
    name: Name,
    fields: Paths,
  ): TableBuilder<Value, K, Indexes & Record<Name, { values: FieldValues<Value, Paths> }>>;
  /**
   * Like {@link index}, and no two rows may have the same values. As in SQL, a row in which one of
   * the fields is null or missing is exempt.
   */
  unique<Name extends string, Paths extends readonly [FieldPath<Value>, ...FieldPath<Value>[]]>(
    name: Name,
    fields: Paths,
  ): TableBuilder<
    Value,
    K,
    Indexes & Record<Name, { values: FieldValues<Value, Paths>; isUnique: true }>
  >;
}

const aPathList = arrayOf(text("a field", /^[^.]+(\.[^.]+)*$/));
const someFields = rule(
  'an array of one to eight fields, such as ["address.city"]',
  (value) =>
    Array.isArray(value) && aPathList.accepts(value) && value.length >= 1 && value.length <= 8,
);
const oneArray = rule('fields with at most one "[]", at the end of a field', (fields) => {
  const [first, second] = (fields as string[]).filter((field) => field.includes("[]"));
  return first === undefined || (second === undefined && first.indexOf("[]") === first.length - 2);
});
const aName = text("a letter and up to 63 letters, digits and _.-", namePattern);

/**
 * Declares a table with the given types of values and keys.
 * @param options - `ttlMs` applies to every write that has no TTL of its own. If a deploy
 *   adds it, the existing rows without an expiry get it too. Default: none.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function table<Value, K extends Key = string>(
  options?: ExpiryOptions,
): TableBuilder<Value, K>;
/**
 * Declares a table whose writes a Standard Schema validates. It stores the schema's output, so the
 * schema must accept its own output. For another key type, write `table<Row, Key>(schema)`.
 * Rows that were written before a field got a default get it too.
 *
 * A backfill writes those defaults in short steps, and only to the rows that change. It runs when
 * the schema changes. It also runs at each new `release` if the schema has a function, such as a
 * transform or a refinement, or is of another library than Zod, Valibot and ArkType.
 *
 * - During a backfill, a lookup waits if over 256 rows lack an indexed field that the schema might
 *   fill, with a default or with a transform of the row.
 * - A row that the schema rejects counts in the log's `invalidRows`. It still gets the defaults of
 *   its fields, but nothing from a transform of the row. With other libraries than those three
 *   it usually gets none.
 * - A row counts in `skippedRows` if its default would make it a duplicate or too large, or if it
 *   lacks an indexed value because it is rejected. A lookup that would miss it fails with
 *   `INDEX_NOT_READY`.
 */
export function table<Value, K extends Key = string>(
  schema: StandardSchema<unknown, Value>,
  options?: ExpiryOptions,
): TableBuilder<Value, K>;
export function table(first?: object, second?: ExpiryOptions): TableDefinition {
  const hasSchema = isStandardSchema(first);
  const options = (hasSchema ? second : first) as ExpiryOptions | undefined;
  checkOptions("table()", options, expiryRules);
  const schema = hasSchema ? (first as StandardSchema) : undefined;
  return withMethods({ kind: "table", schema, ttlMs: options?.ttlMs, indexes: [] });
}

function withMethods(definition: TableDefinition): TableDefinition {
  const isUnused = rule("a name that no other index of the table has", (name) =>
    definition.indexes.every((index) => index.name !== name),
  );
  const add = (call: string, isUnique: boolean) => (name: string, fields: readonly string[]) => {
    for (const expected of [aName, isUnused]) checkArgument(call, "name", name, expected);
    for (const expected of [someFields, oneArray]) checkArgument(call, "fields", fields, expected);
    const indexes = [...definition.indexes, { name, fields: [...fields], isUnique }];
    return withMethods({ ...definition, indexes });
  };
  const methods = { index: add("index()", false), unique: add("unique()", true) };
  return { ...definition, ...methods };
}

import {
  FieldCensus,
  getFieldKey,
  hasFields,
  type MigrationEvidence,
  type MigrationProblem,
  objectOrEmpty,
  type Path,
} from "@octopii/common";
import { getTableName } from "../data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../data/encoding/values.ts";
import type { StoredIndex } from "../data/machine/catalog.ts";
import {
  type AddedField,
  fillDefaults,
  getBackfill,
  restartBackfill,
} from "../data/tables/defaults.ts";
import { isList, listStripped } from "../data/tables/inspect-row.ts";
import type { MigrationHooks, TableBinding } from "../data/tables/row-range.ts";
import { writeRow } from "../data/tables/write-row.ts";
import type { Tables } from "../definition/context.ts";
import { missing } from "../definition/table.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { Lookup } from "./index-filler.ts";

/** A value in a row, as `FieldCensus.add` takes it. The path leaves out the row's key. */
type Value = readonly [name: string | null, value: unknown, path: Path];

/** What all runs of the steps of one migration share. */
export interface StepSettings {
  readonly tables: Tables;
  /** The schemas describe only the newest version, so only its writes are validated. */
  readonly isLast: boolean;
}

/** A field whose default a row lacks. */
export interface LackingField {
  /** See `getFieldKey`. */
  readonly key: string;
  readonly table: string;
  readonly name: string;
  readonly value: unknown;
}

/** A row, and the key of one of its fields. */
interface Place {
  readonly rowKey: string;
  readonly key: string;
}

/** Makes a run an experiment, in which a field has `value` in place of its default. */
export interface Probe {
  readonly key: string;
  readonly value: unknown;
}

/**
 * The tables as one run of a migration's step sees them. Rows have the defaults of the current
 * schemas, because an installation may have skipped the release that wrote those. It also records
 * the rows that the step reads and writes, for the check of its result.
 */
export class StepTables implements MigrationHooks {
  /** The fields that the step's rows have lacked, by their keys. */
  readonly lacking: Map<string, LackingField> = new Map();
  /** The indexes in which the step has looked, by their IDs. */
  readonly lookups: Map<number, Lookup> = new Map();
  readonly #tx: Transaction;
  readonly #settings: StepSettings;
  readonly #hidden: ReadonlySet<string>;
  readonly #probe: Probe | undefined;
  /** The rows that the step has read or replaced, as they were before it. */
  readonly #before = new Map<string, Uint8Array | undefined>();
  /** The values of each row's last write, before a schema has hidden their undefined fields. */
  readonly #written = new Map<string, Value[]>();
  /** The defaults of each row since its last write, so that a volatile one has one value. */
  readonly #added = new Map<string, readonly AddedField[]>();
  /** The rows of which the step has read a volatile default. */
  readonly #unsaved = new Set<string>();
  /** The tables in which a row has lacked a default, and had another format than the schema. */
  readonly #outdated = new Set<string>();

  /** @param hidden - The keys of the fields whose defaults are left out. */
  constructor(tx: Transaction, settings: StepSettings, hidden: ReadonlySet<string>, probe?: Probe) {
    this.#tx = tx;
    this.#settings = settings;
    this.#hidden = hidden;
    this.#probe = probe;
  }

  get bindings(): [string, TableBinding][] {
    const { tables, isLast } = this.#settings;
    return Object.entries(tables).map(([name, table]) => [
      name,
      { ...table, schema: isLast && !this.#probe ? table.schema : undefined, migration: this },
    ]);
  }

  read(table: string, rowKey: string, stored: Uint8Array): unknown {
    if (!this.#before.has(rowKey)) this.#before.set(rowKey, new Uint8Array(stored));
    const row = this.#tx.getStructures(table).decode(stored);
    const added = this.#added.getOrInsertComputed(rowKey, () => this.#listDefaults(table, stored));
    for (const { path, name, value, isVolatile } of added) {
      let current = copy(value);
      const get = (): unknown => {
        this.#unsaved.add(rowKey);
        return current;
      };
      const set = (next: unknown): void => {
        current = next;
      };
      const property = isVolatile ? { get, set } : { value: current, writable: true };
      const flags = { enumerable: true, configurable: true };
      Object.defineProperty(getParent(row, path), name, { ...property, ...flags });
    }
    return row;
  }

  write(rowKey: string, value: unknown, write: (value: unknown) => void, changes?: object): void {
    if (!this.#before.has(rowKey)) this.#before.set(rowKey, this.#tx.reader.get(rowKey));
    write(this.#settings.isLast ? value : this.#withoutDefaults(rowKey, value));
    // The write has refused a cycle. `update()` skips an undefined change, which is a sign too.
    const skipped = listValues(changes).filter(
      ([name, field, path]) => path.length === 1 && name !== null && field === undefined,
    );
    this.#written.set(rowKey, value === undefined ? [] : [...listValues(value), ...skipped]);
    this.#added.delete(rowKey);
    this.#unsaved.delete(rowKey);
  }

  recordLookup(table: string, index: StoredIndex, prefix: readonly unknown[]): void {
    const { soughtAsMissing } = this.lookups.getOrInsertComputed(index.id, () => {
      return { table, index, soughtAsMissing: new Set() };
    });
    for (const [at, field] of index.fields.entries())
      if (prefix[at] === missing) soughtAsMissing.add(field);
  }

  /** Call it when the step has returned. */
  finish(): void {
    const { tables, isLast } = this.#settings;
    for (const table of this.#listWrittenTables()) {
      // These rows may lack the defaults of the schema for which a backfill has run.
      const { schema, release } = tables[table] ?? {};
      if (!isLast || !schema || !getBackfill(this.#tx, { table, schema, release }))
        restartBackfill(this.#tx, table);
    }
    this.#saveVolatileDefaults();
  }

  /** The step may have copied a random ID elsewhere, so its row has to keep that ID. */
  #saveVolatileDefaults(): void {
    const tx = this.#tx;
    for (const rowKey of this.#unsaved) {
      const [table, stored] = [getTableName(rowKey), tx.reader.get(rowKey)];
      if (stored === undefined) continue;
      const row = tx.getStructures(table).decode(stored);
      for (const { path, name, value, isVolatile } of this.#added.get(rowKey) ?? [])
        if (isVolatile) Reflect.set(getParent(row, path), name, value);
      writeRow(tx, table, rowKey, tx.getStructures(table).encode(tx, rowKey, row));
    }
  }

  #listWrittenTables(): Set<string> {
    const rows = this.#written.entries().filter(([, values]) => values.length > 0);
    return new Set(rows.map(([rowKey]) => getTableName(rowKey)));
  }

  /** Returns the places at which another run has written something else. */
  listDifferences(other: StepTables): Place[] {
    const [own, others] = [this.#describeWrites(), other.#describeWrites()];
    const texts = new Set(own.keys()).symmetricDifference(others);
    return [...texts].map((text) => (own.get(text) ?? others.get(text)) as Place);
  }

  /** Returns the place of each written value, by a text that stands for both. */
  #describeWrites(): Map<string, Place> {
    const places = new Map<string, Place>();
    for (const [rowKey, values] of this.#written) {
      const table = getTableName(rowKey);
      // A deletion has no values.
      places.set(rowKey, { rowKey, key: table });
      for (const [name, value, path] of values) {
        // A probe swaps undefined and NaN, so they must look alike.
        if (value === undefined || Number.isNaN(value)) continue;
        const leaf = typeof value === "string" ? value.replaceAll("NaN", "undefined") : value;
        const text = isList(leaf) || hasFields(leaf) ? "" : encodeValue(leaf).toBase64();
        places.set(`${rowKey}\0${path}=${text}`, { rowKey, key: getFieldKey(table, name) });
      }
    }
    return places;
  }

  /** Returns the values that the step has written to a field of some rows. */
  listWritten({ table, name }: LackingField, rowKeys: readonly string[]): unknown[] {
    return rowKeys
      .flatMap((rowKey) => (getTableName(rowKey) === table && this.#written.get(rowKey)) || [])
      .flatMap(([one, value]) => (one === name ? [value] : []));
  }

  hasWritten(rowKey: string): boolean {
    return this.#written.has(rowKey);
  }

  /** Whether the step has given rows of an older format a field that they did not have. */
  assigns({ key, table }: LackingField): boolean {
    const [before, after] = [this.#countBefore(), this.#countAfter()];
    const isDropped = (one: string): boolean => one.startsWith(getFieldKey(table, ""));
    const converts = this.#outdated.has(table) || before.listOnlyHere(after).some(isDropped);
    return converts && after.count(key) > before.count(key);
  }

  /** Returns what is wrong with the step's result, and the keys of the fields that it has added. */
  check(evidence: MigrationEvidence): { problem: MigrationProblem | null; added: string[] } {
    const [before, after] = [this.#countBefore(), this.#countAfter()];
    return { problem: after.findProblem(before, evidence), added: after.listOnlyHere(before) };
  }

  /** Whether the step has written a value to the field with this key. */
  hasValue(key: string): boolean {
    return this.#countAfter().count(key) > 0;
  }

  #countBefore(): FieldCensus {
    const census = new FieldCensus();
    for (const [rowKey, stored] of this.#before) {
      if (stored === undefined) continue;
      const table = getTableName(rowKey);
      const values = listValues(this.#tx.getStructures(table).decode(stored));
      // A row that was only read has lost no field, but the step may have copied its NaN.
      const isKept = !this.#written.has(rowKey);
      for (const [name, value] of values)
        if (!isKept || Number.isNaN(value)) census.add(table, isKept ? null : name, value, String);
    }
    return census;
  }

  #countAfter(): FieldCensus {
    const census = new FieldCensus();
    for (const [rowKey, values] of this.#written) {
      const table = getTableName(rowKey);
      for (const [name, value, path] of values)
        census.add(table, name, value, () => [table, ...path].join("."));
    }
    return census;
  }

  #listDefaults(table: string, stored: Uint8Array): readonly AddedField[] {
    const schema = this.#settings.tables[table]?.schema;
    if (schema === undefined) return [];
    const { row, added, output, isValid } = fillDefaults(
      schema,
      this.#tx.getStructures(table),
      stored,
    );
    if (added.length > 0 && (!isValid || listStripped(row, output).length > 0))
      this.#outdated.add(table);
    return added.flatMap((field) => {
      const { name, value } = field;
      const key = getFieldKey(table, name);
      this.lacking.set(key, { key, table, name, value });
      if (key !== this.#probe?.key) return this.#hidden.has(key) ? [] : [field];
      const probed = this.#probe.value;
      return probed === undefined ? [] : [{ ...field, value: probed }];
    });
  }

  /**
   * A default may belong to a later version than this migration's. If a spread stored it, the
   * migration to that version would take it for data. Later reads add it again.
   */
  #withoutDefaults(rowKey: string, value: unknown): unknown {
    const added = this.#added.get(rowKey) ?? [];
    if (added.length === 0 || !hasFields(value)) return value;
    const row = copy(value);
    for (const { path, name, value: fallback, isVolatile } of added) {
      const parent = getParent(row, path);
      const isSame = Buffer.compare(encodeValue(parent[name]), encodeValue(fallback)) === 0;
      if (isSame && !isVolatile) Reflect.deleteProperty(parent, name);
    }
    return row;
  }
}

const copy = (value: unknown): unknown =>
  typeof value === "object" ? decodeValue(encodeValue(value)) : value;

/** Returns the object that has the field at `path`, or an empty one. */
function getParent(row: unknown, path: Path): Readonly<Record<string, unknown>> {
  let parent = row;
  for (const key of path.slice(0, -1)) {
    const children = isList(parent) && !Array.isArray(parent) ? [...parent.values()] : parent;
    parent = objectOrEmpty(children)[key as string];
  }
  return objectOrEmpty(parent);
}

/** Lists a row and everything in it. */
function listValues(
  value: unknown,
  name: string | null = null,
  path: Path = [],
  values: Value[] = [],
): Value[] {
  values.push([name, value, path]);
  if (isList(value)) {
    let at = 0;
    for (const item of value.values()) listValues(item, null, [...path, at++], values);
    if (value instanceof Map && value.has(Number.NaN)) values.push([null, Number.NaN, path]);
  } else if (hasFields(value))
    for (const key of Object.keys(value)) listValues(value[key], key, [...path, key], values);
  return values;
}

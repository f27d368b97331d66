import type { EngineReader, IndexDefinition, JobFailure, JobState, Key } from "@octopii/store";
import { decodeRow } from "@octopii/store/admin";

/** An index, as the replicated catalog records it. */
export interface StoredIndex extends IndexDefinition {
  readonly id: number;
  readonly table: string;
  readonly state: "building" | "ready" | "failed";
}

/** The members of a job's row that the checks read. */
export interface StoredJob {
  readonly id: string;
  readonly name: string;
  readonly state: JobState;
  /** For the dead letter of a timer, the timer's key. */
  readonly key: string | undefined;
  readonly error: JobFailure | undefined;
}

/** Returns the rows of a table, including expired ones. It needs no definition. */
export function readRows<Value>(rows: EngineReader, table: string): Map<Key, Value> {
  const stored = [...rows.range(`${table}\0`, `${table}\x01`, false)];
  const decoded = stored.map((row) => decodeRow(rows, ...row));
  return new Map(decoded.map(({ key, value }) => [key, value as Value]));
}

/** Returns the indexes of all tables. */
export function readIndexes(rows: EngineReader): StoredIndex[] {
  type Catalog = { tables: Map<string, { indexes: StoredIndex[] }> };
  const { tables = [] } = readRows<Catalog>(rows, "$settings").get("catalog") ?? {};
  return [...tables].flatMap(([table, { indexes }]) => indexes.map((one) => ({ ...one, table })));
}

/** Returns all jobs. The positions in a row are those of `encodeJob` in the store. */
export const readJobs = (rows: EngineReader): StoredJob[] =>
  [...readRows<unknown[]>(rows, "$jobs")].map(
    ([id, row]) => ({ id, name: row[0], state: row[1], key: row[10], error: row[13] }) as StoredJob,
  );

/** Compares two indexes. Names do not count, because a rename keeps the index. */
export const isSameIndex = (a: IndexDefinition, b: IndexDefinition): boolean =>
  a.isUnique === b.isUnique && String(a.fields) === String(b.fields);

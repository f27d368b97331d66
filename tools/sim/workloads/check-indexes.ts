import { decodeRow } from "../../../packages/extensions/store/src/admin.ts";
import type {
  EngineReader,
  IndexDefinition,
} from "../../../packages/extensions/store/src/index.ts";
import { objectOrEmpty } from "../../../packages/internal/common/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import {
  isSameIndex,
  readRows,
} from "../../../packages/testkit/simulator/src/store/stored-rows.ts";

// These checks read the stored rows, because an index's own methods skip the entries of missing
// rows. They do not share the store's encoder: each indexed value must be null or a `<word>`.

interface StoredIndex extends IndexDefinition {
  readonly id: number;
  readonly state: string;
}

interface Catalog {
  readonly tables: Map<string, { readonly indexes: readonly StoredIndex[] }>;
  readonly dropped: readonly number[];
}

const listRows = (rows: EngineReader, prefix: string): [string, Uint8Array][] => [
  ...rows.range(prefix, `${prefix}\xff`, false),
];

function readCatalog(rows: EngineReader, table: string) {
  const row = listRows(rows, "$settings\0").find(([key]) => key.includes("catalog"));
  const catalog = row && (decodeRow(rows, ...row).value as Catalog);
  return { indexes: catalog?.tables.get(table)?.indexes ?? [], dropped: catalog?.dropped ?? [] };
}

/** Returns the values of each entry that a row must have. */
function listValues(fields: readonly string[], row: unknown): unknown[][] {
  let lists: unknown[][] = [[]];
  for (const field of fields) {
    const value = objectOrEmpty(row)[field.replace("[]", "")];
    const items = field.endsWith("[]") ? [...new Set(value as unknown[] | undefined)] : [value];
    lists = lists.flatMap((list) => (items.length > 0 ? items : [null]).map((x) => [...list, x]));
  }
  return lists;
}

/**
 * Checks that no index of the store's only indexed table has a stale entry, and that a ready one
 * lacks no entry and has no duplicate.
 * @throws {OracleViolation} `index` or `unique`.
 */
export function checkIndexes(rows: EngineReader, table: string): void {
  const { indexes, dropped } = readCatalog(rows, table);
  if (dropped.length > 0) sometimes("index removed");
  const ids = [...indexes.map(({ id }) => id), ...dropped];
  for (const [key] of listRows(rows, "$index/")) {
    const id = Number.parseInt(key.slice("$index/".length), 10);
    if (!ids.includes(id)) throw new OracleViolation("index", `removed index ${id} still has rows`);
  }
  const decoded = listRows(rows, `${table}\0`).map(([rowKey, bytes]) => ({
    pointer: rowKey.slice(table.length + 1),
    ...decodeRow(rows, rowKey, bytes),
  }));
  for (const { id, name, fields, isUnique, state } of indexes) {
    const subject = `the ${state} index ${name}`;
    const entries = decoded.flatMap(({ pointer, key, value }) =>
      listValues(fields, value).map((values) => ({ pointer, key, values })),
    );
    const distinct = entries.filter(({ values }) => !values.includes(null));
    const duplicate = distinct
      .map(({ values }) => String(values))
      .find((one, position, all) => all.indexOf(one) < position);
    if (isUnique && state === "ready" && duplicate !== undefined)
      throw new OracleViolation("unique", `two rows have ${duplicate} in ${subject}`);
    const expected = new Map(entries.map((one) => [one.values.join("") + one.pointer, one.key]));
    for (const [key, bytes] of listRows(rows, `$index/${id}\0e`)) {
      const values = key.match(/<\w+>/g)?.join("") ?? "";
      if (!expected.delete(values + Buffer.from(bytes).toString("latin1")))
        throw new OracleViolation("index", `${subject} has the stale entry ${JSON.stringify(key)}`);
    }
    const [missing] = expected.values();
    if (state === "ready" && missing !== undefined)
      throw new OracleViolation("index", `${subject} has no entry for row ${missing}`);
  }
}

/** Describes a declared index that is not ready, or another index that has yet to be deleted. */
export function findIndexWork(
  rows: EngineReader,
  table: string,
  declared: readonly IndexDefinition[],
): string | null {
  const { indexes, dropped } = readCatalog(rows, table);
  for (const { name, fields } of declared) {
    const state = indexes.find((index) => String(index.fields) === String(fields))?.state;
    if (state !== "ready") return `the ${state ?? "missing"} index ${name}`;
  }
  // A member that stays down after losing its log still declares the indexes of its last build.
  type Manifest = { tables: Map<string, { indexes: IndexDefinition[] }> };
  const manifests = [...readRows<Manifest>(rows, "$manifests").values()];
  const kept = manifests.flatMap(({ tables }) => tables.get(table)?.indexes ?? []);
  const hasOthers = indexes.some((index) => !kept.some((one) => isSameIndex(one, index)));
  return hasOthers || dropped.length > 0 ? "the deletion of a removed index" : null;
}

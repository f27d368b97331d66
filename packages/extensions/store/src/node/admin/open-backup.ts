import { CoreError, verifyBackup } from "@octopii/core";
import { readBackupState, type StorageDependencies } from "@octopii/core/internal";
import { systemClock, systemScheduler } from "@octopii/system";
import { decodeKey, encodeKey, getTableName, indexTablePrefix } from "../../data/encoding/keys.ts";
import { type Structures, structuresTable } from "../../data/encoding/structures.ts";
import { decodeValue, readValue } from "../../data/encoding/values.ts";
import type { Engine, EngineReader, ReadRows } from "../../data/engine/engine.ts";
import { memoryEngine } from "../../data/engine/memory-engine.ts";
import { readSnapshot } from "../../data/machine/snapshot.ts";
import { type Head, headKey } from "../../data/machine/store-machine.ts";
import { toRowKey } from "../../data/tables/index-entries.ts";
import type { BackupReader, RowPage, RowSelection } from "../../definition/admin.ts";
import type { Key } from "../../definition/table.ts";
import { type ReadTransaction, viewRows } from "../../execution/executor/transaction.ts";
import { listManifests, manifestsTable } from "../../schema/manifest.ts";
import { getOperatorTables } from "./operator-tables.ts";
import { RowReader } from "./read-rows.ts";
import { describeExpiry } from "./row-expiry.ts";

type StoredRow = [rowKey: string, stored: Uint8Array];
type Range = Parameters<EngineReader["range"]>;

/** How many bytes of rows one scan loads from the file. It exceeds the largest page. */
const maxWindowBytes = 2 * 1024 * 1024;

/**
 * Opens a store's backup file without a cluster or the store's code. It also shows the rows that
 * have expired since.
 * @throws {CoreError} `BACKUP_INVALID`, or `STATE_MACHINE_MISMATCH` if it is not of a store.
 */
export async function openBackup(
  path: string,
  dependencies: StorageDependencies = {},
): Promise<BackupReader> {
  const { stateMachine } = await verifyBackup(path, dependencies);
  if (!stateMachine?.startsWith("store/")) {
    const message = `${path} is a backup of ${stateMachine ?? "an unnamed state machine"}, which has no tables. Use a backup of a store.`;
    throw new CoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
  }
  const backup = new Backup(openRows(path, dependencies));
  await backup.summarize();
  const declared = getOperatorTables(listManifests(backup.view()));
  // A backup has no code. Report version 1 if no leader had stored a version yet.
  const name = stateMachine.slice("store/".length);
  const definition = { name, version: 1, tables: {}, commands: {}, queries: {} };
  return {
    describe: async () => backup.reader().describe([...backup.sizes.keys()], declared, definition),
    async measure(table, index) {
      const [from] = backup.reader().getRange(table, index);
      return { rows: 0, bytes: 0, ...backup.sizes.get(getTableName(from)) };
    },
    get: (table, key) => backup.get(table, key),
    page: (selection) => backup.page(selection),
    rows: (tables) => backup.rows(tables),
  };
}

/** Returns the reader of the rows in a store's backup file. */
export function openRows(path: string, dependencies: StorageDependencies): ReadRows {
  const { clock = systemClock, scheduler = systemScheduler } = dependencies;
  return () => readSnapshot(readBackupState(path, dependencies), { clock, scheduler });
}

const settingsTables = ["$head", "$settings", manifestsTable, structuresTable];

/** Copies the few rows that a call needs into an engine, and reads them as a node would. */
class Backup {
  /** The size of each table and index. The size of an index counts only its entries. */
  readonly sizes = new Map<string, { rows: number; bytes: number }>();
  /** The head, the settings, the manifests and the structures, which every read can use. */
  readonly #settings: StoredRow[] = [];
  readonly #readRows: ReadRows;

  constructor(readRows: ReadRows) {
    this.#readRows = readRows;
  }

  /** Reads the sizes and the settings. Call it once, before any other method. */
  async summarize(): Promise<void> {
    for await (const batch of this.#readRows())
      for (const [rowKey, stored] of batch) {
        const table = getTableName(rowKey);
        if (settingsTables.includes(table)) {
          // Validate the row now, because `readValue` does not.
          decodeValue(stored);
          this.#settings.push([rowKey, stored.slice()]);
        }
        // The keys of an index's entries start with "e". Its other rows track the build.
        if (table.startsWith(indexTablePrefix) && rowKey[table.length + 1] !== "e") continue;
        const size = this.sizes.getOrInsert(table, { rows: 0, bytes: 0 });
        size.rows++;
        size.bytes += rowKey.length + stored.length;
      }
  }

  view(rows: EngineReader = this.#load([])): ReadTransaction {
    const { revision = 0 } = readValue<Head>(rows, headKey) ?? {};
    // At time 0, no row has expired.
    return viewRows(rows, 0, revision);
  }

  reader(rows?: EngineReader): RowReader {
    return new RowReader(this.view(rows), (table) => this.sizes.has(table));
  }

  async get(table: string, key: Key): ReturnType<BackupReader["get"]> {
    this.reader().validateTable(table);
    const rowKey = encodeKey(table, key);
    const rows = await this.#readWindow([rowKey, `${rowKey}\0`, false], 1);
    return this.reader(this.#load(rows)).get(table, key);
  }

  /**
   * A page can read several ranges, and the rows of one decide whether it needs the next. Each
   * attempt therefore stops at the first range that is not loaded, and the next one has its rows.
   */
  async page(selection: RowSelection): Promise<RowPage> {
    const engine = this.#load([]);
    const loaded = new Set<string>();
    const needed: Range[] = [];
    const rows: EngineReader = {
      get: (key) => engine.get(key),
      range(...range) {
        if (loaded.has(JSON.stringify(range))) return engine.range(...range);
        needed.push(range);
        throw new Error("The range is not loaded");
      },
    };
    for (;;) {
      try {
        return this.reader(rows).page(selection);
      } catch (error) {
        const range = needed.pop();
        if (range === undefined) throw error;
        await this.#loadRange(engine, range, selection);
        loaded.add(JSON.stringify(range));
      }
    }
  }

  async #loadRange(engine: Engine, range: Range, selection: RowSelection): Promise<void> {
    const { table, index, limit = 100 } = selection;
    const rows = await this.#readWindow(range, limit + 1);
    for (const [key, stored] of rows) engine.put(key, stored);
    if (index === undefined || rows.length === 0) return;
    // An index's entries only point to rows, which takes a second pass over the file.
    const wanted = new Set(rows.map(([, pointer]) => toRowKey(table, pointer)));
    for await (const batch of this.#readRows())
      for (const [key, stored] of batch) if (wanted.has(key)) engine.put(key, stored);
  }

  async *rows(tables?: readonly string[]): ReturnType<BackupReader["rows"]> {
    for (const table of tables ?? []) this.reader().validateTable(table);
    const view = this.view();
    const structures = new Map<string, Structures>();
    for await (const batch of this.#readRows())
      for (const [rowKey, stored] of batch) {
        const table = getTableName(rowKey);
        if (!(tables?.includes(table) ?? table[0] !== "$")) continue;
        const value = structures
          .getOrInsertComputed(table, () => view.getStructures(table))
          .decode(stored);
        yield { table, key: decodeKey(rowKey), value, ...describeExpiry(view, table, stored) };
      }
  }

  /** Returns the first rows of a range, or its last ones if `reverse` is set. */
  async #readWindow([from, to, reverse]: Range, limit: number): Promise<StoredRow[]> {
    const rows: StoredRow[] = [];
    let bytes = 0;
    const measure = (index: number): number => rows.at(index)?.[1].length ?? 0;
    // The row after a page decides whether it has a cursor, so the rows at the ends do not count.
    const isFull = () =>
      rows.length > limit || bytes - measure(0) - measure(1) - measure(-1) > maxWindowBytes;
    for await (const batch of this.#readRows())
      for (const [rowKey, stored] of batch) {
        if (rowKey < from) continue;
        if (rowKey >= to || (!reverse && isFull())) return rows;
        rows.push([rowKey, stored.slice()]);
        bytes += stored.length;
        while (reverse && isFull()) bytes -= (rows.shift() as StoredRow)[1].length;
      }
    return rows;
  }

  #load(rows: readonly StoredRow[]): Engine {
    const engine = memoryEngine();
    for (const [rowKey, stored] of [...this.#settings, ...rows]) engine.put(rowKey, stored);
    return engine;
  }
}

/** Temporal values and a `Float16Array` in a store's rows, index keys and export. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createExportHeader,
  endMark,
  formatLine,
} from "../../../packages/extensions/cli/src/data/export-header.ts";
import { readHeader, readLines } from "../../../packages/extensions/cli/src/data/read-import.ts";
import type {
  ImportRow,
  Row,
  StoreDescription,
} from "../../../packages/extensions/store/src/admin.ts";
import {
  createStoreNode,
  defineStore,
  type StoreNode,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { writeFiles } from "../../shared/files.ts";
import { encodeText, type Files, type Format } from "../fixture.ts";
import { richValue } from "../ledger.ts";
import { assertSame, instant, newValues, plainDate } from "../new-values.ts";
import { defineDisk, getDependencies, getNodeOptions } from "../simulation.ts";
import { useLmdb } from "./store-directories.ts";

/** Two events differ by only a nanosecond, and by a day. */
const createEvent = (offset: number) => ({
  at: instant.add({ nanoseconds: offset }),
  day: plainDate.add({ days: offset }),
  ...newValues,
});
type Event = ReturnType<typeof createEvent>;

export const calendar = defineStore({
  name: "calendar",
  tables: { events: table<Event, number>().index("at", ["at"]).index("day", ["day"]) },
  commands: { add: ({ db }, key: number) => db.events.set(key, createEvent(key)) },
  queries: {
    find: ({ db }, { at, day }: Event) => [
      db.events.by.at.range({ gte: [at], lte: [at] }),
      db.events.by.day.range({ gte: [day], lte: [day] }),
    ],
  },
});
type Calendar = StoreNode<typeof calendar>;

export async function startCalendar(process: SimulatedProcess): Promise<Calendar> {
  const dependencies = { ...getDependencies(process), logger: noopLogger };
  const node = createStoreNode(calendar, getNodeOptions(1, 1), dependencies);
  await node.start();
  return node;
}

/** Leaves one event in a snapshot and one only in the log. */
export async function writeEvents(node: Calendar): Promise<void> {
  await node.commands.add(0);
  await node.cluster.snapshot();
  await node.commands.add(1);
}

/** A lookup uses the current encoding of keys, so it misses a row if that encoding has changed. */
export async function verifyEvents({ queries }: Pick<Calendar, "queries">): Promise<void> {
  for (const key of [0, 1]) {
    const value = createEvent(key);
    assertSame(await queries.find(value), [[{ key, value }], [{ key, value }]]);
  }
}

export const storeValues: Format = defineDisk(
  async (process) => writeEvents(await startCalendar(process)),
  async (process) => verifyEvents(await startCalendar(process)),
);

export const lmdbValues: Format = {
  record: () => useLmdb(calendar, new Map(), writeEvents),
  async verify(files) {
    await useLmdb(calendar, files, async (node, restores) => {
      assert.equal(restores, 0, "The node rebuilt the database instead of reading it.");
      await verifyEvents(node);
    });
  },
};

const exportName = "export.jsonl";

/** Returns the export of one table. */
export function createExport(store: StoreDescription, name: string, rows: readonly Row[]): Files {
  const lines = [
    JSON.stringify({ $export: createExportHeader(store, [name]) }),
    ...rows.map((row) => formatLine(name, row)),
    endMark,
  ];
  return new Map([[exportName, encodeText(`${lines.join("\n")}\n`)]]);
}

/** Reads the export among `files` as `octopii data import` does. */
export async function readExport(files: Files): Promise<{ header: unknown; rows: ImportRow[] }> {
  using directory = mkdtempDisposableSync(join(tmpdir(), "octopii-fixture-"));
  writeFiles(directory.path, files);
  const path = join(directory.path, exportName);
  const input = { name: exportName, path, format: "jsonl", start: 0, mapping: undefined } as const;
  const lines = (await Array.fromAsync(readLines(input, 0))).flat();
  return { header: await readHeader(input), rows: lines.map(({ row }) => row as ImportRow) };
}

const source = { version: 2, revision: 9, clusterId: 7 };
const exportedRows: Row[] = [
  { key: ["tuple", 2], value: richValue, expiresAt: 1_700_000_000_000, hasDefaultTtl: true },
  { key: "new values", value: newValues },
];

/** The file of `octopii data export`. */
export const storeExport: Format = {
  async record() {
    const store = { name: "calendar", ...source, tables: [] } as unknown as StoreDescription;
    return createExport(store, "events", exportedRows);
  },
  async verify(files) {
    const { header, rows } = await readExport(files);
    assert.deepEqual(header, { store: "calendar", ...source });
    assertSame(
      rows,
      exportedRows.map((row) => ({
        table: "events",
        expiresAt: Infinity,
        hasDefaultTtl: undefined,
        ...row,
      })),
    );
  },
};

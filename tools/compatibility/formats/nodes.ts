/** Running nodes with a typed or a hand-written state machine, and their backups. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import {
  defineStateMachine,
  type Node,
  Rejection,
  restoreBackup,
  type StateMachine,
} from "../../../packages/core/src/index.ts";
import {
  type BackupDestination,
  continuousBackup,
  listBackups,
  replayBackup,
} from "../../../packages/extensions/backup/src/index.ts";
import type { SimulatedProcess, World } from "../../../packages/testkit/testing/src/index.ts";
import { MemoryDestination } from "../../test-helpers/src/memory-destination.ts";
import {
  decodeText,
  encodeText,
  type Files,
  type Format,
  packMessages,
  readFixture,
  unpackMessages,
} from "../fixture.ts";
import { assertSame, temporalValues } from "../new-values.ts";
import {
  copyDisk,
  getNodeOptions,
  getSystem,
  simulate,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";

/** A state machine that holds rows. Add values if needed, but do not change any. */
export interface Table {
  create(): StateMachine;
  readonly values: Readonly<Record<string, unknown>>;
  /** Deletes the row if `value` is null, and rejects the key "refused". */
  put(node: Node, key: string, value: unknown): Promise<unknown>;
  list(node: Node): Promise<[string, unknown][]>;
}

const definition = defineStateMachine({
  name: "table",
  state: { rows: new Map<string, unknown>() },
  commands: {
    put(state, { key, value }: { key: string; value: unknown }) {
      if (key === "refused") throw new Rejection("Refused.");
      if (value === null) state.rows.delete(key);
      else state.rows.set(key, value);
    },
    claim(state, key: string) {
      if (key === "refused") throw new Rejection("Refused.");
      return state.rows.has(key);
    },
  },
  queries: { list: (state) => [...state.rows] },
});

export const typedTable: Table = {
  create: () => definition.create(),
  values: {
    plain: { text: "naïve 🐙", numbers: [0, -1, 1.5, 2n ** 60n], flags: [true, null, undefined] },
    collections: { map: new Map([[1, "one"]]), set: new Set(["a"]) },
    tree: new Map(Array.from({ length: 70 }, (_, at) => [at, -1 - at])),
    dates: [new Date(1_700_000_000_000), new Date(1_700_000_000_123)],
    bytes: Uint8Array.of(0, 255),
    times: temporalValues,
  },
  put: (node, key, value) => definition.client(node).put({ key, value }),
  list: (node) => definition.client(node).list(),
};

const claim = (node: Node, key: string, input = key) =>
  definition.client(node).claim(input, { idempotencyKey: key });

/** Has an idempotency key and a replicated file for each row. */
export const tableWithFiles: Table = {
  create: typedTable.create,
  values: { text: "naïve 🐙", empty: "" },
  async put(node, key, value) {
    await claim(node, key);
    await node.files.put(key, encodeText("replaced"), { replace: true });
    if (value === null) await node.files.delete(key);
    else await node.files.put(key, encodeText(`${value}`), { replace: true });
    return typedTable.put(node, key, value);
  },
  async list(node) {
    const rows = await typedTable.list(node);
    const names = (await node.files.list()).map(({ name }) => name);
    assert.deepEqual(names, rows.map(([key]) => key).sort());
    for (const [key, value] of rows) {
      assert.equal(await text(await node.files.open(key)), `${value}`);
      assert.equal(await claim(node, key), false, "The key has lost its first result.");
    }
    await assert.rejects(claim(node, "refused", "other"), { code: /KEY_REUSED/ });
    return rows;
  },
};

export const handWrittenTable: Table = {
  create() {
    let rows = new Map<string, unknown>();
    const encode = (): Uint8Array => encodeText(JSON.stringify([...rows]));
    return {
      apply(command) {
        const [key, value] = JSON.parse(decodeText(command));
        if (key === "refused") throw new Rejection("Refused.");
        if (value === null) rows.delete(key);
        else rows.set(key, value);
        return new Uint8Array(0);
      },
      query: encode,
      snapshot: () => ({ chunks: [encode()] }),
      async restore(chunks) {
        rows = new Map(JSON.parse(await text(chunks)));
      },
    };
  },
  values: { text: "naïve 🐙", number: 1.5 },
  put: (node, key, value) => node.propose(encodeText(JSON.stringify([key, value]))),
  list: async (node) => JSON.parse(decodeText(await node.query(new Uint8Array(0)))),
};

type Destination = string | BackupDestination;
type Place = "bucket" | "directory" | "own disk";
type Rows = [string, unknown][];

const options = getNodeOptions(1, 1);

export function startTable(
  table: Table,
  process: SimulatedProcess,
  destination?: Destination,
  perNode = false,
): Promise<Node> {
  const all = {
    ...options,
    ...(destination !== undefined && { backup: { destination, perNode } }),
  };
  return startNode(process, all, { stateMachine: table.create(), continuousBackup });
}

/**
 * Leaves each value both in a snapshot and in the log.
 * @returns A file with the names of the values, because earlier releases had fewer types.
 */
async function writeRows(table: Table, node: Node): Promise<Files> {
  await table.put(node, "gone", 1);
  for (const place of ["snapshot", "log"]) {
    for (const [name, value] of Object.entries(table.values))
      await table.put(node, `${name} in the ${place}`, value);
    if (place === "snapshot") await node.snapshot();
  }
  await assert.rejects(table.put(node, "refused", 1));
  await table.put(node, "gone", null);
  return new Map([["values.txt", encodeText(Object.keys(table.values).join("\n"))]]);
}

/** Returns the rows that a fixture must have. */
export function listRecordedRows(table: Table, files: Files): Rows {
  const names = decodeText(files.get("values.txt")).split("\n");
  return ["snapshot", "log"].flatMap((place) =>
    names.map((name): Rows[number] => [`${name} in the ${place}`, table.values[name]]),
  );
}

/** Compares the rows, adds one, and compares them again after a power failure. */
async function verifyNode(table: Table, process: SimulatedProcess, rows: Rows): Promise<void> {
  const node = await startTable(table, process);
  assertSame(await table.list(node), rows);
  await table.put(node, "new", 1);
  const restarted = await startTable(table, process.restart());
  assertSame(await table.list(restarted), [...rows, ["new", 1]]);
  await restarted.close();
}

/** Verifies a node that is restored from a file. */
async function verifyFile(table: Table, world: World, file: Uint8Array | undefined, rows: Rows) {
  assert(file, "The backup file is missing.");
  const process = spawn(world, 1, new Map([["table.backup", file]]));
  await restoreBackup("/table.backup", options, getSystem(process));
  await verifyNode(table, process, rows);
}

/** The directory of a node that lost power, and its backup file. */
export const defineNode = (table: Table): Format => ({
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await startTable(table, process);
      const names = await writeRows(table, node);
      // A backup may compact the log, so the directory is copied first.
      const directory = copyDisk(process);
      await node.backup("/table.backup");
      const file = copyDisk(process).get("table.backup") as Uint8Array;
      return new Map([...directory, ...names, ["table.backup", file]]);
    }),
  async verify(files) {
    const rows = listRecordedRows(table, files);
    await simulate((world) => verifyNode(table, spawn(world, 1, files), rows));
    await simulate((world) => verifyFile(table, world, files.get("table.backup"), rows));
  },
});

/** A directory of cluster version 1, whose log has the record of version 2. */
export const upgradedNode: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1, readFixture("7c2178c4/typed-node"));
      await (await startTable(typedTable, process)).files.put("new", encodeText("kept"));
      return copyDisk(process);
    }),
  verify: (files) =>
    simulate(async (world) => {
      const node = await startTable(typedTable, spawn(world, 1, files));
      assert.deepEqual(await typedTable.list(node), listRecordedRows(typedTable, files));
      assert.equal(await text(await node.files.open("new")), "kept");
    }),
};

/** A continuous backup, and the directory of the node that owns it. */
export function defineBackedUpNode(table: Table, place: Place): Format {
  const perNode = place === "own disk";
  /** Loads a fixture. Its backup is packed, because the names are long for a path. */
  function load(world: World, files: Files) {
    const objects = unpackMessages(files);
    if (place !== "bucket")
      return { process: spawn(world, 1, new Map([...files, ...objects])), destination: "/backup" };
    const destination = new MemoryDestination();
    for (const [name, bytes] of objects) destination.objects.set(name, bytes);
    return { process: spawn(world, 1, files), destination };
  }
  async function replay(process: SimulatedProcess, destination: Destination) {
    const replayOptions = { createStateMachine: table.create };
    const { node } = await replayBackup({ destination }, "/replayed", replayOptions, process);
    assert.equal(node, perNode ? 1 : undefined, "The head names another writer.");
    return copyDisk(process).get("replayed");
  }
  return {
    record: () =>
      simulate(async (world) => {
        const process = spawn(world, 1);
        const bucket = new MemoryDestination();
        await process.fileSystem.makeDirectory("/backup");
        const destination = place === "bucket" ? bucket : "/backup";
        const node = await startTable(table, process, destination, perNode);
        await sleep(world, 10_000);
        const names = await writeRows(table, node);
        await node.close();
        const disk = [...copyDisk(process)];
        const objects = [...bucket.objects, ...disk.filter(([path]) => path.startsWith("backup/"))];
        const directory = disk.filter(([path]) => path.startsWith("n1/"));
        return new Map([...directory, ...names, ...packMessages(new Map(objects))]);
      }),
    async verify(files) {
      const rows = listRecordedRows(table, files);
      const asRecorded = await simulate((world) => {
        const { process, destination } = load(world, files);
        return replay(process, destination);
      });
      await simulate((world) => verifyFile(table, world, asRecorded, rows));

      const continued = await simulate(async (world) => {
        const { process: recorded, destination } = load(world, files);
        // The recorded incarnation would draw the same nonce as in the fixture.
        const process = recorded.restart();
        const node = await startTable(table, process, destination, perNode);
        await table.put(node, "continued", 1);
        await sleep(world, 10_000);
        await node.close();
        assert.equal((await listBackups({ destination }, process)).length, 1);
        return replay(process, destination);
      });
      await simulate((world) => verifyFile(table, world, continued, [...rows, ["continued", 1]]));
    },
  };
}

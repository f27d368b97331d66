/** A store's data directory with each engine, and its backup. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { replayBackup } from "../../../packages/extensions/backup/src/index.ts";
import { createCoordinator } from "../../../packages/extensions/coordination/src/index.ts";
import { createStoreMachine } from "../../../packages/extensions/store/src/admin.ts";
import {
  createStoreNode,
  memoryEngine,
  restoreNode,
  type StoreDefinition,
  type StoreNode,
} from "../../../packages/extensions/store/src/index.ts";
import { lmdbEngine } from "../../../packages/extensions/store-lmdb/src/index.ts";
import { noopLogger } from "../../../packages/internal/common/src/index.ts";
import { systemClock } from "../../../packages/internal/system/src/index.ts";
import type { SimulatedProcess, World } from "../../../packages/testkit/testing/src/index.ts";
import { writeFiles } from "../../shared/files.ts";
import { type Files, type Format, packMessages, readFiles, unpackMessages } from "../fixture.ts";
import { defineLedger, richValue, rowKeys } from "../ledger.ts";
import {
  copyDisk,
  createRealTimeTransport,
  defineDisk,
  getDependencies,
  getNodeOptions,
  getSystem,
  simulate,
  sleep,
  spawn,
} from "../simulation.ts";

type Ledger = StoreNode<ReturnType<typeof defineLedger>>;

const options = getNodeOptions(1, 1);
const payment = { name: "ada", amount: 5 };
const idleLedger = defineLedger(async () => undefined);

async function start(
  process: SimulatedProcess,
  definition: typeof idleLedger,
  more: object = {},
): Promise<Ledger> {
  const node = createStoreNode(
    definition,
    { ...options, ...more, timers: { maxAttempts: 1 }, recordStacks: false },
    { ...getDependencies(process), logger: noopLogger },
  );
  await node.start();
  return node;
}

/** Starts a node whose jobs do nothing. */
export const startLedger = (process: SimulatedProcess): Promise<Ledger> =>
  start(process, idleLedger);

/** Leaves some rows in a snapshot and some only in the log. */
async function writeRows(node: Ledger): Promise<void> {
  await node.commands.add(payment, { idempotencyKey: "payment" });
  await node.commands.add({ name: "gone", amount: 1 });
  await node.commands.fill(richValue);
  await node.cluster.snapshot();
  await node.commands.remove("gone");
  await node.commands.add({ name: "ada", amount: 2 });
}

export async function verifyRows(node: Ledger): Promise<void> {
  assert.deepEqual(
    await node.queries.values(),
    rowKeys.map((key) => ({ key, value: richValue })),
  );
  assert.equal(await node.commands.add(payment, { idempotencyKey: "payment" }), 5);
  assert.equal(await node.queries.total("ada"), 7);
  assert.equal(await node.queries.total("gone"), undefined);
}

const addRow = (node: Ledger) => node.commands.add({ name: "new", amount: 1 });

async function verifyAddedRow(node: Ledger): Promise<void> {
  await verifyRows(node);
  assert.equal(await node.queries.total("new"), 1);
}

/** Adds a row, and compares all rows after a power failure. */
async function verifyRestart(node: Ledger, process: SimulatedProcess): Promise<void> {
  await addRow(node);
  await verifyAddedRow(await startLedger(process.restart()));
}

/** Returns a running node with pending timers, jobs, leases and locks. */
async function fillStore(world: World, process: SimulatedProcess): Promise<Ledger> {
  const node = await start(
    process,
    defineLedger((text) =>
      text === "dead" ? Promise.reject(new Error("refused")) : new Promise(() => undefined),
    ),
  );
  const coordinator = createCoordinator(node, {
    clock: process.clock,
    scheduler: process.scheduler,
  });
  const lease = await coordinator.grantLease({ ttlMs: 60_000, keepAlive: false });
  await coordinator.kv.put("leased", "soon gone", { lease: lease.id });
  await coordinator.kv.put("config", "kept");
  await coordinator.campaign("primary", "ada", { ttlMs: 60_000 });
  await node.commands.send("dead");
  await sleep(world, 2_000);
  await node.commands.send("pending");
  await node.commands.addLater(30_000);
  await writeRows(node);
  await sleep(world, 100);
  return node;
}

async function verifyStore(world: World, process: SimulatedProcess): Promise<Ledger> {
  const sent: string[] = [];
  const node = await start(
    process,
    defineLedger(async (text) => void sent.push(text)),
  );
  await verifyRows(node);
  const coordinator = createCoordinator(node, {
    clock: process.clock,
    scheduler: process.scheduler,
  });
  assert.equal((await coordinator.kv.get("leased"))?.value, "soon gone");
  assert.equal((await coordinator.getLeader("primary"))?.value, "ada");
  assert.equal(await node.queries.total("timer"), undefined);
  const [dead] = await node.queries.deadLetters();
  assert.deepEqual([dead?.input, dead?.error?.message], ["dead", "refused"]);

  await sleep(world, 130_000);
  assert.deepEqual(sent, ["pending"]);
  assert.equal(await node.queries.total("timer"), 1);
  assert.equal(await node.queries.total("cron"), 1);
  assert.equal(await coordinator.kv.get("leased"), undefined);
  assert.equal(await coordinator.getLeader("primary"), undefined);
  assert.equal((await coordinator.kv.get("config"))?.value, "kept");
  return node;
}

/** The directory of a node that lost power. */
export const storeDirectory: Format = defineDisk(
  async (process, world) => {
    await fillStore(world, process);
  },
  async (process, world) => {
    const node = await verifyStore(world, process);
    const history: unknown[] = [];
    for await (const { value } of node.watch("totals", { prefix: "ada", afterRevision: 0 }))
      if (history.push(value) === 2) break;
    assert.deepEqual(history, [5, 7]);
    await verifyRestart(node, process);
  },
);

export const storeBackup: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      await (await fillStore(world, process)).backup("/ledger.backup");
      return new Map([...copyDisk(process)].filter(([path]) => path === "ledger.backup"));
    }),
  verify: (files) =>
    simulate(async (world) => {
      const process = spawn(world, 1, files);
      await restoreNode(idleLedger, "/ledger.backup", options, getSystem(process));
      await verifyRestart(await verifyStore(world, process), process);
    }),
};

/** A destination with a snapshot and a log. It is packed, because its names are long for a path. */
export const continuousBackup: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      await process.fileSystem.makeDirectory("/backup");
      const node = await start(process, idleLedger, { backup: "/backup" });
      await sleep(world, 10_000);
      await writeRows(node);
      await node.close();
      const files = [...copyDisk(process)].filter(([path]) => path.startsWith("backup/"));
      return packMessages(new Map(files));
    }),
  verify: (files) =>
    simulate(async (world) => {
      const process = spawn(world, 1, unpackMessages(files));
      const createStateMachine = () => createStoreMachine(idleLedger.name, memoryEngine(), process);
      await replayBackup({ destination: "/backup" }, "/replayed", { createStateMachine }, process);
      await restoreNode(idleLedger, "/replayed", options, getSystem(process));
      const node = await startLedger(process);
      await verifyRows(node);
      await verifyRestart(node, process);
    }),
};

/** LMDB needs a real directory. Returns the files that the node leaves in it. */
export async function useLmdb<Definition extends StoreDefinition>(
  definition: Definition,
  files: Files,
  use: (node: StoreNode<Definition>, restores: number) => Promise<void>,
): Promise<Files> {
  const directory = mkdtempSync(join(tmpdir(), "octopii-fixture-"));
  try {
    writeFiles(directory, files);
    const engine = lmdbEngine();
    const restore = engine.restore.bind(engine);
    let restores = 0;
    engine.restore = (rows) => {
      restores++;
      return restore(rows);
    };
    const clock = { ...systemClock, wallTime: () => Date.UTC(2026, 0, 1) };
    const node = createStoreNode(
      definition,
      { ...options, directory, engine, minFreeBytes: 0 },
      { transport: createRealTimeTransport(), clock },
    );
    try {
      await node.start();
      await use(node, restores);
    } finally {
      await node.close();
    }
    return new Map([...readFiles(directory)].filter(([path]) => !/lock/i.test(path)));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The directory of a node that was closed. */
export const lmdbDirectory: Format = {
  record: () => useLmdb(idleLedger, new Map(), writeRows),
  async verify(files) {
    const written = await useLmdb(idleLedger, files, async (node, restores) => {
      assert.equal(restores, 0, "The node rebuilt the database instead of reading it.");
      await verifyRows(node);
      await addRow(node);
    });
    await useLmdb(idleLedger, written, verifyAddedRow);
  },
};

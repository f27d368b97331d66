import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, vi } from "vitest";
import { defineStore, type StoreDefinition, table } from "../../src/index.ts";
import { defineLedger, scale } from "./ledger.ts";

function fail(): never {
  throw new Error("hunter2");
}

function hang(): never {
  for (;;);
}

const old = defineLedger(1);
const correct = defineLedger(2, { 2: scale() });
const faulty = defineLedger(2, { 2: scale(fail) });

async function start(size = 3, requestTimeoutMs = 10_000) {
  const cluster = await startCluster(old, {
    size,
    options: { tickMs: 100, requestTimeoutMs } as never,
    simulation: { transport: {} },
  });
  const { node, world, run, leader } = cluster;
  for (const key of "abcdefg") await run(leader().commands.add(key));
  const isReady = (id: number) => !node(id).cluster.status().cannotUseState;
  /** Restarts a node, and returns whether it is ready at any time in the next 15 seconds. */
  const deploy = async (id: number, code: StoreDefinition): Promise<boolean> => {
    await cluster.restart(id, code);
    const deadline = world.now() + 15_000;
    await world.runUntil(() => isReady(id) || world.now() > deadline);
    return isReady(id);
  };
  const readAlarm = (id: number) =>
    node(id)
      .cluster.status()
      .alarms.find(({ type }) => type === "deployStuck")?.message;
  const readTotal = (id: number) => run(node(id).queries.total());
  return { ...cluster, isReady, deploy, readAlarm, readTotal };
}

describe("the readiness of a starting node", () => {
  it.each([
    ["throws", faulty, /version 2 failed/],
    ["exits", defineLedger(2, { 2: () => process.exit(1) }), /version 2 failed/],
    ["hangs", defineLedger(2, { 2: hang }), /version 2 failed.*endless loop/],
    ["makes no progress", defineLedger(2, { 2: () => "again" }), /version 2 failed/],
    ["is missing", defineLedger(3, { 3: scale() }), /no migrations\[2\]/],
  ])("stops a deploy whose migration %s, until it is corrected", async (_, code, cause) => {
    // The trial of a hanging step takes three times this timeout, in real time.
    const { deploy, readAlarm, readTotal } = await start(3, 1_000);
    expect(await deploy(3, code)).toBe(false);
    expect(readAlarm(3)).toMatch(cause);
    expect(readAlarm(3)).not.toContain("hunter2");
    expect(await deploy(1, old)).toBe(true);
    expect(await readTotal(1)).toEqual({ version: 1, total: 7 });
    for (const id of [3, 2, 1]) expect(await deploy(id, correct)).toBe(true);
    expect(await readTotal(1)).toEqual({ version: 2, total: 7 });
  });

  it.each([
    ["passes a slow step within the time limit", scale(), true],
    ["fails a slow step that throws by itself", fail, false],
  ])("%s", async (_, step, isReady) => {
    const { deploy, getProcess } = await start();
    let hasStalled = false;
    const slow = defineLedger(2, {
      2(...call) {
        const { clock } = getProcess(3);
        const now = clock.now.bind(clock);
        if (!hasStalled) vi.spyOn(clock, "now").mockImplementation(() => now() + 1_500);
        hasStalled = true;
        return step(...call);
      },
    });
    expect(await deploy(3, slow)).toBe(isReady);
  });

  it("tries one step once, and keeps none of its writes", async () => {
    const { deploy, world, readTotal } = await start();
    let trials = 0;
    const counted = scale((cursor) => {
      if (cursor === undefined) trials++;
    });
    expect(await deploy(3, defineLedger(2, { 2: counted }))).toBe(true);
    await world.runFor(25_000);
    expect(trials).toBe(1);
    expect(await deploy(3, old)).toBe(true);
    expect(await readTotal(3)).toEqual({ version: 1, total: 7 });
  });

  it("keeps an old node ready after the migration, but not a rolled-back one", async () => {
    const { deploy, isReady, readAlarm, readTotal } = await start();
    for (const id of [3, 2]) await deploy(id, correct);
    await readTotal(2);
    expect(await deploy(3, old)).toBe(false);
    expect(readAlarm(3)).toMatch(/Deploy version 2 or later/);
    expect(isReady(1)).toBe(true);
    expect(await readTotal(2)).toEqual({ version: 2, total: 7 });
  });

  it("repeats a failed trial, which passes once the data is corrected", async () => {
    const { deploy, isReady, run, node, world } = await start();
    const picky = defineLedger(2, { 2: ({ db }) => (db.rows.get("z") ? undefined : fail()) });
    expect(await deploy(3, picky)).toBe(false);
    await run(node(1).commands.add("z"));
    await world.runFor(11_000);
    expect(isReady(3)).toBe(true);
  });

  it.each([[[1]], [[1, 2, 3]]])("holds when the nodes %j restart together", async (ids) => {
    const { crash, startNode, world, isReady } = await start(ids.length);
    for (const code of [faulty, correct, old, correct]) {
      crash(...ids);
      for (const id of ids) await startNode(id, { application: code });
      await world.runFor(10_000);
      expect(ids.filter(isReady)).toEqual(code === correct ? ids : []);
    }
  });

  it("tries the step at which a migration has stopped", async () => {
    const { deploy, world, readTotal } = await start();
    const late = defineLedger(2, { 2: scale((cursor) => cursor && fail()) });
    for (const id of [3, 2]) await deploy(id, late);
    await world.runFor(5_000);
    expect(await deploy(1, late)).toBe(false);
    expect(await deploy(1, old)).toBe(false);
    expect(await deploy(1, correct)).toBe(true);
    // The failed leader finds the corrected node with its next poll.
    await world.runFor(600);
    expect(await readTotal(1)).toEqual({ version: 2, total: 7 });
  });

  it("lets the trial read an index", async () => {
    const tables = { users: table<{ team: string }>().index("byTeam", ["team"]) };
    const { restart, world, logs } = await startCluster(defineStore({ name: "app", tables }), {
      size: 3,
    });
    const next = defineStore({
      name: "app",
      tables,
      version: 2,
      migrations: { 2: { from: tables, step: ({ db }) => void db.users.by.byTeam.range() } },
    });
    const node = await restart(3, next);
    await world.runFor(3_000);
    expect(node.cluster.status().cannotUseState).toBeUndefined();
    expect(logs.join()).not.toContain("Migration failed");
  });
});

import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { defineLedger, type Ledger, scale } from "./ledger.ts";

const rows = 30;
const defaultTiming = {
  options: { tickMs: 100, requestTimeoutMs: 10_000 },
  simulation: { transport: {} },
};

async function startLedger(definition = defineLedger(1)) {
  const cluster = await startCluster(definition);
  const { run, leader, world, nodes, restart } = cluster;
  await run(
    Promise.all(Array.from({ length: rows }, (_, i) => leader().commands.add(`k${10 + i}`))),
  );
  const node = (id: number) => nodes[id - 1] as (typeof nodes)[number];
  return {
    ...cluster,
    node,
    async deploy(code: Ledger, ...ids: number[]) {
      for (const id of ids) {
        await restart(id, code);
        await world.runFor(1_500);
      }
    },
    /** Resolves with the result or the error. */
    total: (id: number) =>
      run(
        node(id)
          .queries.total()
          .catch((error) => error),
      ),
    add: (id: number) =>
      run(
        node(id)
          .commands.add("k10")
          .catch((error) => error),
      ),
  };
}

const failAt = (key: string | undefined) =>
  scale((cursor) => {
    if (cursor === key) throw new Error("bad row");
  });

const waited = {
  code: "OCTOPII_TIMEOUT",
  outcome: "failed",
  message: expect.stringContaining("when a majority of the voters runs version"),
};
const obsolete = { code: "OCTOPII_SCHEMA_MISMATCH", outcome: "failed" };

describe("a rolling deploy", () => {
  it("starts a new store at the current version without a migration", async () => {
    const { total } = await startLedger(defineLedger(2, { 2: failAt(undefined) }));
    expect(await total(1)).toEqual({ version: 2, total: rows });
  });

  it("holds the calls of a minority, and migrates once and in order with a majority", async () => {
    const steps: number[] = [];
    const next = defineLedger(3, { 2: scale(() => steps.push(2)), 3: scale(() => steps.push(3)) });
    const { run, node, deploy, add, total, leader } = await startLedger();
    await deploy(next, 1);
    await run(node(1).cluster.transferLeadership(1));
    expect(await add(1)).toMatchObject(waited);
    expect(await total(1)).toMatchObject(waited);
    const stale = node(1).queries.total(undefined, { consistency: "stale" });
    await expect(run(stale)).rejects.toMatchObject(waited);
    expect(await add(2)).toBe(1);
    // The node's trial ran the first step and looked ahead at the second, and committed neither.
    expect(steps).toEqual([2, 2]);
    steps.length = 0;

    const waiting = node(1).commands.add("k10");
    await deploy(next, 2);
    expect(await run(waiting)).toBe(3);
    // The second node's trial, and then six steps each, and one that the store rolls back after it
    // has seen progress.
    expect(steps).toEqual([2, 2, ...Array(7).fill(2), ...Array(7).fill(3)]);
    await run(node(3).cluster.transferLeadership(3));
    expect(await add(3)).toMatchObject(obsolete);
    expect(await total(3)).toMatchObject(obsolete);
    expect(await total(1)).toEqual({ version: 3, total: rows + 2 });
    expect(await add(1)).toBe(3);
    expect(leader().cluster.id).not.toBe(3);
    await deploy(next, 3);
    expect(steps).toHaveLength(16);
  });

  it("serves old callers after a migration if minCallerVersion allows it", async () => {
    const { deploy, add, total } = await startLedger();
    await deploy({ ...defineLedger(2, { 2: scale() }), minCallerVersion: 1 }, 1, 2);
    expect(await add(3)).toBe(2);
    expect(await total(3)).toEqual({ version: 2, total: rows + 1 });
  });

  it("resumes a migration after its leader crashes, while requests and timers wait", async () => {
    const cursors: unknown[] = [];
    const { world, run, node, nodes, deploy, restart, total } = await startLedger();
    // Count only the real steps, and not the followers' trials.
    const next = (id: number) =>
      defineLedger(2, { 2: scale((cursor) => node(id).cluster.isLeader && cursors.push(cursor)) });
    await deploy(next(1), 1);
    await run(node(3).commands.addLater("k39"));
    await restart(2, next(2));
    await world.runUntil(() => cursors.length === 3);
    const crashed = nodes.find(({ cluster }) => cluster.isLeader)?.cluster.id as number;
    const other = 3 - crashed;
    // The timer becomes due while the migration is incomplete.
    for (const id of [1, 2, 3]) world.process(`n${id}`).stepWallClock(10_000);
    const waiting = Promise.all([
      node(other).commands.add("k38"),
      node(other).queries.total(),
      node(3)
        .commands.add("k37")
        .catch((error) => error),
    ]);
    world.process(`n${crashed}`).crash();
    expect(await run(waiting)).toMatchObject([2, { version: 2 }, obsolete]);
    expect(cursors.filter((cursor) => cursor === undefined)).toHaveLength(1);
    await world.runFor(500);
    expect(await total(other)).toEqual({ version: 2, total: rows + 2 });
  });

  it("keeps serving the old version if the first step fails, while a node has it", async () => {
    const { world, deploy, add, total } = await startLedger();
    await deploy(defineLedger(2, { 2: failAt(undefined) }), 1, 2);
    await world.runFor(2_000);
    expect(await add(3)).toBe(1);
    expect(await total(3)).toEqual({ version: 1, total: rows + 1 });
  });

  it("reports a migration that fails midway, refuses old code, and resumes with a fix", async () => {
    const { deploy, add, total } = await startLedger();
    await deploy(defineLedger(2, { 2: failAt("k19") }), 1, 2);
    const failed = {
      code: "OCTOPII_STORE_MIGRATION_FAILED",
      outcome: "failed",
      message: expect.stringContaining("bad row"),
    };
    expect(await add(2)).toMatchObject(failed);
    expect(await add(3)).toMatchObject(obsolete);
    expect(await total(1)).toMatchObject(failed);
    await deploy(defineLedger(1), 1, 2);
    expect(await add(1)).toMatchObject({
      code: "OCTOPII_SCHEMA_MISMATCH",
      message: expect.stringContaining("partly migrated to 2"),
    });
    await deploy(defineLedger(2, { 2: scale() }), 3);
    expect(await total(3)).toEqual({ version: 2, total: rows });
  });

  it("reports a missing migration before it runs any, and allows a rollback", async () => {
    const { deploy, add, total } = await startLedger();
    await deploy(defineLedger(3, { 3: scale() }), 1, 2);
    expect(await add(3)).toBe(1);
    await deploy(defineLedger(3, { 3: scale() }), 3);
    expect(await add(1)).toMatchObject({
      code: "OCTOPII_SCHEMA_MISMATCH",
      message: expect.stringContaining("migrations[2]"),
    });
    await deploy(defineLedger(1), 2);
    expect(await total(2)).toEqual({ version: 1, total: rows + 1 });
  });

  it.each([150, 400])("migrates after a full restart, with round trips of %i ms", async (ms) => {
    const cluster = await startCluster(defineLedger(1), defaultTiming);
    const { world, run, node, crash, create } = cluster;
    await run(node(1).commands.add("k10"));
    world.network.configure({ minDelayMs: ms / 2 });
    crash(1, 2, 3);
    const application = defineLedger(2, { 2: scale() });
    await run(Promise.all([1, 2, 3].map((id) => create(id, { application }).start())));
    const total = node(1).queries.total(undefined, { timeoutMs: 30_000 });
    expect(await run(total)).toEqual({ version: 2, total: 1 });
  });

  it("hands over to a new release however short closeTimeoutMs is", async () => {
    const options = { ...defaultTiming.options, closeTimeoutMs: 100 };
    const cluster = await startCluster(defineLedger(1), { ...defaultTiming, options });
    cluster.world.network.configure({ minDelayMs: 20 });
    const { id } = cluster.follower().cluster;
    const canary = await cluster.restart(id, { ...defineLedger(1), release: 1 });
    expect(await cluster.run(canary.commands.add("k10"))).toBe(1);
  });

  it("refuses to run older code on migrated data", async () => {
    const { deploy, add, total } = await startLedger(defineLedger(2));
    await deploy(defineLedger(1), 1, 2);
    expect(await add(3)).toBe(2);
    await deploy(defineLedger(1), 3);
    const mismatch = {
      code: "OCTOPII_SCHEMA_MISMATCH",
      message: expect.stringContaining("Deploy version 2"),
    };
    expect(await add(1)).toMatchObject(mismatch);
    expect(await total(2)).toMatchObject(mismatch);
    await deploy(defineLedger(2), 1);
    expect(await total(1)).toEqual({ version: 2, total: rows + 1 });
  });
});

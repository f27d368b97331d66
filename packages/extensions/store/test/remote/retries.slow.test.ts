import { asClient } from "@octopii/test-helpers/simulated-cluster";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { getPrefixRange } from "../../src/data/encoding/keys.ts";
import type { RequestSummary } from "../../src/data/machine/entry.ts";
import { Overlay } from "../../src/execution/executor/overlay.ts";
import { Transaction } from "../../src/execution/executor/transaction.ts";
import { runBatch } from "../../src/execution/requests/run-batch.ts";
import { memoryEngine } from "../../src/index.ts";
import { createManualLog } from "../support/manual-log.ts";
import { startCounter } from "./support.ts";

beforeAll(() => prepareWalrus());

const dayMs = 24 * 60 * 60 * 1000;
type Cluster = Awaited<ReturnType<typeof startCounter>>;

function onNextAdd({ hooks }: Cluster, fault: () => void): void {
  hooks.onAdd = () => {
    delete hooks.onAdd;
    fault();
  };
}

function advanceTime({ processes }: Cluster, ms: number): void {
  for (const process of processes) process.stepWallClock(ms);
}

describe("errors", () => {
  it("fails every kind of call with a StoreError while there is no quorum", async () => {
    const { connect, run, nodes, follower } = await startCounter({ seed: 7 });
    for (const node of nodes) if (node !== follower.node) await run(node.close());
    const options = { timeoutMs: 3_000 };
    for (const store of [follower.node, connect()]) {
      const calls = [
        () => store.commands.add({ by: 1 }, options),
        () => store.queries.count(undefined, options),
        () => store.watch("counts").next(),
      ];
      for (const call of calls) expect(await run(call())).toMatchObject({ name: "StoreError" });
    }
  });

  it("fails with a StoreError if the caller lacks the permission", async () => {
    const { connect, run } = await startCounter({ seed: 8 });
    const { commands } = connect(undefined, asClient("read-only"));
    expect(await run(commands.add({ by: 1 }))).toMatchObject({
      name: "StoreError",
      code: "OCTOPII_PERMISSION_DENIED",
      details: { role: "read-only", operation: "propose" },
    });
  });
});

describe("retries", () => {
  it("returns the first result if the response is lost", async () => {
    const cluster = await startCounter();
    const { world, connect, run, leader } = cluster;
    const { commands, host } = connect();
    onNextAdd(cluster, () => world.network.isolate(host));
    const calls = Promise.all([commands.add({ by: 1 }), commands.add({ by: 1 })]);
    await world.runFor(3_000);
    expect(await run(leader.node.commands.add({ by: 10 }))).toBe(12);
    world.network.heal();
    expect(await run(calls)).toEqual([1, 2]);
    expect(await run(leader.node.queries.count())).toBe(12);
  });

  it.each([0, 1, 2, 3, 5, 8])(
    "applies each command once if the leader dies %i ms after running one",
    async (delayMs) => {
      const cluster = await startCounter({ seed: 20 + delayMs });
      const { world, connect, run, leader, follower } = cluster;
      const stores = [follower.node, connect([follower.id]), connect()];
      const results: number[] = [];
      onNextAdd(cluster, () => world.scheduler().setTimer(delayMs, () => leader.process.kill()));
      const work = stores.map(async ({ commands }) => {
        for (let round = 0; round < 10; round++)
          results.push(...(await Promise.all([commands.add({ by: 1 }), commands.add({ by: 1 })])));
      });
      await world.runUntilSettled(Promise.all(work));
      expect(results.sort((a, b) => a - b)).toEqual(
        Array.from({ length: 60 }, (_, index) => index + 1),
      );
      expect(await run(follower.node.queries.count())).toBe(60);
      expect(follower.node.cluster.leader).not.toBe(leader.id);
    },
  );

  it("reports unknown for a retry whose record has expired, and deletes expired records", async () => {
    const engine = memoryEngine();
    const cluster = await startCounter({ seed: 2, options: (id) => (id === 1 ? { engine } : {}) });
    const { world, connect, run, nodes, leader } = cluster;
    const { commands, host } = connect();
    onNextAdd(cluster, () => world.network.isolate(host));
    const call = commands.add({ by: 1 }, { timeoutMs: 60_000 }).catch((error: unknown) => error);
    await world.runFor(3_000);
    advanceTime(cluster, 121_000);
    await world.runFor(15_000);
    await run(leader.node.commands.add({ by: 10 }));
    world.network.heal();
    expect(await run(call)).toMatchObject({
      code: "OCTOPII_TIMEOUT",
      outcome: "unknown",
      message: expect.stringContaining("may have expired"),
    });
    expect(await run(nodes[0]?.queries.count() as Promise<number>)).toBe(11);
    expect([...engine.range(...getPrefixRange("$requests"), false)]).toHaveLength(1);
  });

  it("deletes the oldest records early beyond the size limit, and never runs their batches again", () => {
    const overlay = new Overlay(createManualLog().machine);
    let requests: RequestSummary = [0, 0];
    let runs = 0;
    const run = () => {
      runs++;
      return new Uint8Array(1024 * 1024);
    };
    const send = (time: number, now: number) => {
      const tx = new Transaction(overlay, now, 1, 2 ** 24);
      const batch = { id: "a", time, calls: [["big", null]] as const };
      tx.requests = requests;
      const clock = { now: () => 0, wallTime: () => 0 };
      const { results } = runBatch(tx, batch, run, { clock, filterFailure: (error) => error });
      requests = tx.requests;
      return results;
    };
    for (let time = 1; time <= 70; time++) send(time, time);
    expect([...overlay.range(...getPrefixRange("$requests"), false)].length).toBeLessThanOrEqual(
      64,
    );
    expect(send(1, 71)).toBeNull();
    expect(send(70, 71)).toHaveLength(1);
    expect(runs).toBe(70);
  });

  it.each([-dayMs, dayMs])("serves a client whose clock is off by %i ms", async (skewMs) => {
    const { connect, run } = await startCounter({ seed: 3 });
    expect(await run(connect(undefined, undefined, {}, skewMs).commands.add({ by: 1 }))).toBe(1);
  });

  it("reports unknown if the deadline passes after a command was sent", async () => {
    const cluster = await startCounter({ seed: 4 });
    const { commands, host } = cluster.connect();
    onNextAdd(cluster, () => cluster.world.network.isolate(host));
    expect(await cluster.run(commands.add({ by: 1 }))).toMatchObject({
      code: "OCTOPII_TIMEOUT",
      outcome: "unknown",
    });
  });
});

describe("idempotencyKey", () => {
  const key = { idempotencyKey: "order-1" };

  it("returns the first result to another client, after a failover, for 24 hours", async () => {
    const cluster = await startCounter({ seed: 5 });
    const { connect, run, leader } = cluster;
    const { commands } = connect();
    const twice = [
      commands.add({ by: 1, note: "a" }, key),
      commands.add({ by: 1, note: "a" }, key),
    ];
    expect(await run(Promise.all(twice))).toEqual([1, 1]);
    advanceTime(cluster, dayMs - 60_000);
    await run(leader.node.commands.mark());
    leader.process.kill();
    const restarted = connect(undefined, undefined, {}, dayMs);
    expect(await run(restarted.commands.add({ note: "a", by: 1 }, key))).toBe(1);
    advanceTime(cluster, 60_000);
    expect(await run(restarted.commands.add({ by: 1, note: "a" }, key))).toBe(2);
  });

  it("refuses a key with another command or input", async () => {
    const { follower, run } = await startCounter({ seed: 6 });
    const { commands, queries } = follower.node;
    await run(commands.add({ by: 1 }, key));
    const reused = { code: "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", outcome: "failed" };
    expect(await run(commands.add({ by: 2 }, key))).toMatchObject(reused);
    expect(await run(commands.take({ by: 1 } as never, key))).toMatchObject(reused);
    expect(await run(queries.count())).toBe(1);
  });

  it("stores a rejection, but not an error", async () => {
    const { leader, run } = await startCounter({ seed: 7 });
    const { commands } = leader.node;
    await run(commands.crash(undefined, key));
    await run(commands.take(1, key));
    await run(commands.add({ by: 5 }));
    expect(await run(commands.take(1, key))).toMatchObject({
      code: "TOO_FEW",
      data: { available: 0 },
    });
  });

  it("deletes expired keys", async () => {
    const engine = memoryEngine();
    const cluster = await startCounter({ seed: 8, options: (id) => (id === 1 ? { engine } : {}) });
    const { commands, queries } = cluster.nodes[0] as Cluster["leader"]["node"];
    const countRows = () => [...engine.range("$idempotency", "$idempotencz", false)].length;
    await cluster.run(commands.mark(undefined, key).then(() => queries.count()));
    expect(countRows()).toBe(2);
    advanceTime(cluster, dayMs + 1_000);
    await cluster.world.runFor(15_000);
    expect(countRows()).toBe(0);
  });
});

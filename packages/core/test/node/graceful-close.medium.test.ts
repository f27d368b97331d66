import { defaultTiming, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore } from "../../src/index.ts";
import type { EmbeddedNodeDependencies } from "../../src/internal.ts";
import { adminIdentity, bytes } from "../support/nodes.ts";

/** A tenth of the default election timeout. */
const goalMs = 100;
const seeds = [1, 2, 3, 4];

/** Starts three nodes with the default timing. */
async function start(seed: number, dependencies: Partial<EmbeddedNodeDependencies> = {}) {
  const { world, nodes, run, getProcess, startNode } = await startCluster(keyValueStore, {
    seed,
    options: defaultTiming,
    dependencies,
    simulation: { transport: {} },
  });
  await run(Promise.all(nodes.map((node) => keyValueClient(node).put("k", bytes("v")))));
  const host = world.process("client", adminIdentity);
  const { clock, scheduler, random, transport } = host;
  const leader = nodes.find((node) => node.isLeader) as (typeof nodes)[number];
  const [first, second] = nodes.filter((node) => node !== leader) as [typeof leader, typeof leader];
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { clock, scheduler, random, transport });
  const errors: unknown[] = [];
  let longestGapMs = 0;
  /** Repeats `call`, and returns a function that stops it and waits for the last one. */
  const repeat = (call: () => Promise<unknown>) => {
    let isOn = true;
    const finished = (async () => {
      while (isOn && errors.length === 0) {
        const startedAt = clock.now();
        await call().catch((error: unknown) => errors.push(error));
        longestGapMs = Math.max(longestGapMs, clock.now() - startedAt);
      }
    })();
    return () => {
      isOn = false;
      return finished;
    };
  };
  return {
    ...{ world, nodes, leader, first, second, client, run, getProcess },
    /** Writes and reads through each target, one call at a time. */
    load(...targets: Parameters<typeof keyValueClient>[0][]) {
      const stops = targets
        .map((target) => keyValueClient(target))
        .flatMap((kv) => [repeat(() => kv.put("k", bytes("v"))), repeat(() => kv.get("k"))]);
      return () => Promise.all(stops.map((stop) => stop()));
    },
    expectGoal() {
      expect(errors).toEqual([]);
      expect(longestGapMs).toBeLessThan(goalMs / 2);
    },
    async measure(work: () => Promise<unknown>) {
      const startedAt = clock.now();
      await run(work());
      return clock.now() - startedAt;
    },
    async restart(id: number) {
      getProcess(id).kill();
      await run(keyValueClient(await startNode(id)).get("k"));
    },
  };
}

describe("close()", () => {
  it.each(seeds)("on the leader fails no call and pauses none for long (seed %i)", async (seed) => {
    const { world, leader, first, second, client, run, load, expectGoal } = await start(seed);
    const stop = load(client, first, second);
    const stopOwn = load(leader);
    await world.runFor(10);
    await run(Promise.all([stopOwn(), leader.close()]));
    expect(first.isLeader || second.isLeader).toBe(true);
    await world.runFor(10);
    await run(stop());
    expectGoal();
  });

  it.each(seeds)("fails no call of a client during a rolling restart (seed %i)", async (seed) => {
    const { world, nodes, client, run, load, restart, expectGoal } = await start(seed);
    for (const node of [...nodes]) {
      const stop = load(client);
      await world.runFor(10);
      await run(node.close());
      await world.runFor(10);
      await run(stop());
      await restart(node.id);
      await world.runFor(1_000);
    }
    expectGoal();
  });

  it("finishes the calls made just before it, and rejects later ones", async () => {
    const { leader, first, run } = await start(1);
    const kv = keyValueClient(leader);
    const before = [kv.put("a", bytes("1")), kv.get("k")];
    const closed = leader.close();
    const after = kv.put("b", bytes("2")).catch((error: unknown) => error);
    await run(Promise.all([...before, closed]));
    expect(await after).toMatchObject({ code: "OCTOPII_CLOSED", outcome: "failed" });
    expect(await run(keyValueClient(first).get("a"))).toEqual(bytes("1"));
  });

  type Cluster = Awaited<ReturnType<typeof start>>;
  const obstacles: Record<string, (cluster: Cluster, node: Cluster["leader"]) => unknown> = {
    "is frozen": ({ getProcess }, { id }) => getProcess(id).pause(),
    "has elections disabled": (_, node) => node.setElectionEnabled(false),
    lags: ({ getProcess, leader, run }, { id }) => {
      getProcess(id).disk.stall(60_000);
      return run(keyValueClient(leader).put("k", bytes("w")));
    },
  };
  it.each(Object.keys(obstacles))("passes over a voter that %s", async (name) => {
    for (const isFirst of [true, false]) {
      const cluster = await start(1);
      const { world, leader, first, second } = cluster;
      const [unfit, fit] = isFirst ? [first, second] : [second, first];
      await obstacles[name]?.(cluster, unfit);
      void leader.close();
      await world.runFor(goalMs);
      expect(fit.isLeader).toBe(true);
    }
  });

  it("does not wait when all nodes close at once", async () => {
    const { nodes, measure } = await start(1);
    for (const node of nodes)
      keyValueClient(node)
        .put("k", bytes("v"))
        .catch(() => undefined);
    expect(await measure(() => Promise.all(nodes.map((node) => node.close())))).toBeLessThan(30);
  });

  it("does not wait for calls that have no quorum", async () => {
    const { leader, first, second, run, measure } = await start(1);
    await run(Promise.all([first.close(), second.close()]));
    const call = keyValueClient(leader)
      .put("k", bytes("v"))
      .catch((error: unknown) => error);
    expect(await measure(() => leader.close())).toBeLessThan(30);
    expect(await call).toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("transfers leadership and rejects with TIMEOUT if the disk hangs", async () => {
    const { world, leader, first, second, getProcess, run, measure } = await start(1);
    getProcess(leader.id).disk.stall(600_000);
    keyValueClient(leader)
      .put("k", bytes("w"))
      .catch(() => undefined);
    await world.runFor(5);
    const closed = leader.close().catch((error: unknown) => error);
    await world.runFor(goalMs);
    expect(first.isLeader || second.isLeader).toBe(true);
    await run(keyValueClient(first).put("k", bytes("x")));
    expect(await measure(() => closed)).toBeLessThan(8_000);
    expect(await closed).toMatchObject({
      code: "OCTOPII_TIMEOUT",
      message: expect.stringContaining("Check the disk"),
    });
  });

  it("waits for beforeClose for at most an election timeout", async () => {
    let signal: AbortSignal | undefined;
    const { world, leader, first, second, run } = await start(1, {
      beforeClose(given) {
        signal = given;
        return new Promise(() => undefined);
      },
    });
    const closed = leader.close();
    await world.runFor(900);
    await run(keyValueClient(leader).put("k", bytes("w")));
    expect(signal?.aborted).toBe(false);
    await world.runFor(200);
    expect(signal?.aborted).toBe(true);
    expect(first.isLeader || second.isLeader).toBe(true);
    await run(closed);
  });
});

import { defineStore } from "@octopii/store";
import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { coordination, createCoordinator } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

/** Simulates the time that a handler takes on the leader. */
let blockLeader: (ms: number) => void = () => undefined;
const app = defineStore({
  name: "app",
  include: [coordination()],
  commands: {
    compute: () => blockLeader(200),
    // The getter runs when the result is encoded, after the handler.
    encode: () => Object.defineProperty({}, "a", { enumerable: true, get: () => blockLeader(200) }),
  },
});

async function start() {
  const cluster = await startCluster(app, { options: { tickMs: 100 } });
  const { world, run, getProcess } = cluster;
  const client = connectCoordinator(world, "client");
  const lock = await run(client.lock("x"));
  await world.runFor(3_000);
  return {
    ...cluster,
    lock,
    load: (id: number) => getProcess(id).slowDown(500),
    /** Makes a write and a read four times a second, and returns the errors. */
    async callFor(durationMs: number) {
      const calls: Promise<unknown>[] = [];
      for (let ms = 0; ms < durationMs; ms += 250) {
        const { commands, queries } = client.store;
        calls.push(Promise.allSettled([commands.leaseGrant(1_000), queries.lockClaim(["x", 1])]));
        await world.runFor(250);
      }
      const results = (await run(Promise.all(calls))).flat() as PromiseSettledResult<unknown>[];
      return results.flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : []));
    },
  };
}

describe("a busy leader", { timeout: 60_000 }, () => {
  it("hands over to an idle voter within 5 s, and no call fails", async () => {
    const { world, leader, load, callFor, lock, logs } = await start();
    const busy = leader();
    load(busy.cluster.id);
    let idleLeads = false;
    world.scheduler().setTimer(5_000, () => {
      idleLeads = members.some(({ id }) => id !== busy.cluster.id && leader().cluster.id === id);
    });
    expect(await callFor(8_000)).toEqual([]);
    expect([idleLeads, lock.signal.aborted]).toEqual([true, false]);
    expect(logs.join()).toContain("docs/build/recipes.md");
  });

  it("keeps the leadership and a lock, and serves every call, if all nodes are busy", async () => {
    const { leader, load, callFor, lock } = await start();
    const { term } = leader().cluster.status();
    for (const { id } of members) load(id);
    expect(await callFor(25_000)).toEqual([]);
    expect([leader().cluster.status().term, lock.signal.aborted]).toEqual([term, false]);
  });

  it("grants a lock with the default TTL, and names a TTL that is too short", async () => {
    const { world, run, load } = await start();
    const client = connectCoordinator(world, "waiter");
    for (const { id } of members) load(id);
    await expect(run(client.lock("y", { ttlMs: 1_000, timeoutMs: 20_000 }))).rejects.toThrow(
      "too slow for a ttlMs of 1000.",
    );
    const lock = await run(client.lock("y"));
    expect(lock.signal.aborted).toBe(false);
  });

  it("passes a lock on if its waiter's TTL is too short to use it", async () => {
    const { world, run, load } = await start();
    for (const { id } of members) load(id);
    const hasty = connectCoordinator(world, "hasty").lock("y", { ttlMs: 2_000, timeoutMs: 60_000 });
    const hastyError = hasty.catch((error: unknown) => error);
    await world.runFor(15_000);
    const lock = await run(connectCoordinator(world, "patient").lock("y", { timeoutMs: 30_000 }));
    expect(lock.signal.aborted).toBe(false);
    expect(await run(hastyError)).toMatchObject({ code: "OCTOPII_TIMEOUT" });
  });

  it("keeps the locks of the busy nodes themselves", async () => {
    const { world, run, nodes, load, getProcess } = await start();
    const lock = async (node: (typeof nodes)[number]) =>
      createCoordinator(node, getProcess(node.cluster.id)).lock(`n${node.cluster.id}`);
    const locks = await run(Promise.all(nodes.map(lock)));
    await world.runFor(2_000);
    for (const { id } of members) load(id);
    await world.runFor(30_000);
    expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false, false]);
  });

  it("keeps the leadership if the load has followed it", async () => {
    const { world, leader, load } = await start();
    const first = leader();
    const stop = load(first.cluster.id);
    await world.runFor(6_000);
    stop();
    const second = leader();
    expect(second).not.toBe(first);
    load(second.cluster.id);
    await world.runFor(60_000);
    expect(leader()).toBe(second);
  });

  it.each(["compute", "encode"] as const)(
    "stays if its commands are the load: %s",
    async (name) => {
      const { world, run, leader, leaderProcess } = await start();
      const first = leader();
      const { term } = first.cluster.status();
      blockLeader = makeBlockable(world, leaderProcess().name);
      const end = world.now() + 10_000;
      const callInLoop = async (): Promise<void> => {
        while (world.now() < end) await first.commands[name]();
      };
      await run(Promise.allSettled(Array.from({ length: 10 }, callInLoop)));
      expect(world.now()).toBeGreaterThan(end);
      expect(leader().cluster.status().term).toBe(term);
    },
  );

  it.each([
    [90, false],
    [110, true],
  ])("with turns of %i ms, hands over: %s", async (turnMs, expected) => {
    const { world, leader, leaderProcess } = await start();
    const first = leader();
    leaderProcess().slowDown(turnMs);
    await world.runFor(6_000);
    expect(leader() !== first).toBe(expected);
  });

  it.each([
    [0.48, 0, false],
    [0.52, 0.23, true],
    [0.52, 0.27, false],
  ])("at a utilization of %d, and %d on the voters, hands over: %s", async (own, others, moves) => {
    const { world, leader, leaderProcess, getProcess } = await start();
    const first = leader();
    for (const { id } of members) {
      const { clock } = getProcess(id);
      const idleShare = 1 - (id === first.cluster.id ? own : others);
      Object.assign(clock, { idleTime: () => clock.now() * idleShare });
    }
    await world.runFor(4_000);
    leaderProcess().slowDown(110);
    await world.runFor(6_000);
    expect(leader() !== first).toBe(moves);
  });

  it("does not hand over to a voter that is busy with short turns", async () => {
    const { world, leader, load, getProcess } = await start();
    const { id } = leader().cluster;
    const { term } = leader().cluster.status();
    for (const member of members) if (member.id !== id) getProcess(member.id).slowDown(10);
    load(id);
    await world.runFor(8_000);
    expect(leader().cluster.status().term).toBe(term);
  });

  it("hands over again only after 30 s, although the leader has changed", async () => {
    const { world, leader, load } = await start();
    const first = leader();
    const stop = load(first.cluster.id);
    await world.runFor(5_000);
    stop();
    const second = leader();
    await world.runFor(19_000);
    const stopSecond = load(second.cluster.id);
    await world.runFor(8_000);
    stopSecond();
    expect([second === first, leader() === second]).toEqual([false, true]);
    await world.runFor(33_000);
    load(second.cluster.id);
    await world.runFor(5_000);
    expect(leader()).not.toBe(second);
  });

  it("does not hand over to older code, which would hand back", async () => {
    const { world, leader, load, restart } = await start();
    const canary = await restart(1, defineStore({ name: "app", release: 2, include: [app] }));
    await world.runFor(4_000);
    const { term } = canary.cluster.status();
    load(1);
    await world.runFor(15_000);
    expect([leader(), canary.cluster.status().term]).toEqual([canary, term]);
  });
});

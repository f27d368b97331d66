import { once } from "node:events";
import {
  createCluster,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, vi } from "vitest";
import type { Node } from "../../src/index.ts";
import { type Counter, counter, counterClient } from "../support/counter.ts";
import { defineSpiedList } from "../support/watchdog-spy.ts";

const listAlarms = (node: Node) => node.status().alarms.map(({ type }) => type);
const listTaskLogs = ({ logs }: TestCluster) => logs.filter((line) => line.includes("Leader task"));

async function transferTo({ run, leader, world }: TestCluster, { id }: Node): Promise<void> {
  await run(leader().transferLeadership(id));
  await world.runFor(500);
}

it("runs a task that returns once per leadership, also if the node already leads", async () => {
  const cluster = await startCluster(counter);
  const [first, second] = [cluster.leader(), cluster.follower()];
  const runs: [number, AbortSignal][] = [];
  for (const node of cluster.nodes) node.whileLeader((signal) => runs.push([node.id, signal]));
  await cluster.world.runFor(1_000);
  await transferTo(cluster, second);
  await transferTo(cluster, first);
  expect(runs.map(([id]) => id)).toEqual([first.id, second.id, first.id]);
  expect(runs.map(([, signal]) => signal.aborted)).toEqual([true, true, false]);
});

it.each([1, 3])("applies earlier terms first after a restart of %i nodes", async (size) => {
  const { run, leader, nodes, create, machine, world } = await startCluster(counter, { size });
  await run(counterClient(leader()).add(7));
  const seen: number[] = [];
  for (const id of nodes.map((node) => node.id))
    create(id).whileLeader(() => seen.push((machine(id) as Counter).value));
  await run(Promise.all(nodes.map((node) => node.start())));
  await world.runUntil(() => seen.length > 0);
  expect(seen).toEqual([7]);
});

it("logs and aborts a run that throws, and retries with a limited backoff", async () => {
  const cluster = await startCluster(counter, { size: 1 });
  const { clock } = cluster.leaderProcess();
  const runs: { at: number; signal: AbortSignal }[] = [];
  cluster.leader().whileLeader((signal) => {
    if (runs.push({ at: clock.now(), signal }) <= 10) throw new Error("Broken.");
  });
  await cluster.world.runFor(90_000);
  const delays = runs.slice(1).map(({ at }, i) => Math.round((at - (runs[i]?.at ?? 0)) / 100));
  expect(delays).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256, 300]);
  expect(runs.findIndex(({ signal }) => !signal.aborted)).toBe(10);
  expect(listTaskLogs(cluster)).toEqual(Array(10).fill("1 error Leader task failed"));
});

it("raises an alarm only while a run that ignores its signal blocks the next", async () => {
  const cluster = await startCluster(counter);
  const [first, second] = [cluster.leader(), cluster.follower()];
  const finishers: (() => void)[] = [];
  first.whileLeader(() => new Promise<void>((finish) => finishers.push(finish)));
  await cluster.world.runFor(100);
  for (let round = 0; round < 2; round++) {
    await transferTo(cluster, second);
    expect(listAlarms(first)).toEqual([]);
    await transferTo(cluster, first);
    await cluster.world.runFor(5_000);
    expect(listAlarms(first)).toEqual(["leaderTaskStuck"]);
    expect(first.status().alarms[0]?.message).toMatch(/task leader-tasks.medium.test.ts\S*:\d+,/);
  }
  expect(finishers).toHaveLength(1);
  finishers[0]?.();
  await cluster.world.runFor(100);
  expect(finishers).toHaveLength(2);
  expect(listAlarms(first)).toEqual([]);
  await cluster.run(first.close());
  expect(listTaskLogs(cluster)).toEqual([`${first.id} warn Leader task did not stop`]);
});

it("waits at close() for a run's cleanup, and does not log its abort", async () => {
  const cluster = await startCluster(counter);
  const node = cluster.leader();
  const cleanUp = vi.fn();
  node.whileLeader(async (signal) => {
    await once(signal, "abort");
    await cluster.sleep(1_500);
    cleanUp();
    signal.throwIfAborted();
  });
  await cluster.world.runFor(100);
  await cluster.run(node.close());
  expect(cleanUp).toHaveBeenCalledOnce();
  expect(listTaskLogs(cluster)).toEqual([]);
  expect(() => node.whileLeader(cleanUp)).toThrow("The node is closed");
});

describe.each(["node", "session"])("the calls of a task, through a %s", (kind) => {
  it("record a last step during close(), before the next leader's run starts", async () => {
    const cluster = await startCluster(counter);
    const steps: number[] = [];
    for (const node of cluster.nodes)
      node.whileLeader(async (signal) => {
        const client = counterClient(kind === "node" ? node : await node.openSession());
        steps.push((cluster.machine(node.id) as Counter).value);
        await once(signal, "abort");
        await cluster.sleep(1_500);
        await client.add(1);
      });
    await cluster.world.runUntil(() => steps.length === 1);
    await cluster.run(cluster.leader().close());
    await cluster.world.runUntil(() => steps.length === 2);
    expect(steps).toEqual([0, 1]);
    expect(listTaskLogs(cluster)).toEqual([]);
  });

  it("run without the watchdog's time limit", async () => {
    const { list, runs, watchdog } = defineSpiedList(() => undefined);
    const cluster = await startCluster(list.create, { dependencies: { runContained: watchdog } });
    const node = cluster.leader();
    const client = list.client(kind === "node" ? node : await cluster.run(node.openSession()));
    const results: unknown[] = [];
    node.whileLeader(async () => results.push(await client.push("a"), await client.isWatched()));
    await cluster.world.runFor(500);
    expect(results).toEqual([1, false]);
    expect(runs).toEqual(["a"]);
  });
});

it("hands over at close() although a run never ends", async () => {
  const cluster = await startCluster(counter);
  const node = cluster.leader();
  node.whileLeader(() => new Promise(() => undefined));
  await cluster.world.runFor(100);
  const closing = node.close();
  await cluster.world.runFor(1_900);
  expect(await cluster.run(counterClient(cluster.follower()).add(1))).toBe(1);
  expect(node.isLeader).toBe(true);
  await cluster.run(closing);
  expect(cluster.nodes.some((other) => other !== node && other.isLeader)).toBe(true);
});

it("holds back a run that awaits a query on a leader that is cut off", async () => {
  const { list } = defineSpiedList(() => undefined);
  const cluster = await startCluster(list.create);
  const node = cluster.leader();
  const step = vi.fn(() => cluster.isolateLeader());
  node.whileLeader(async (signal) => {
    while (!signal.aborted) {
      await list.client(node).all(undefined, { signal });
      step();
      await cluster.sleep(10);
    }
  });
  await cluster.world.runFor(5_000);
  expect(step).toHaveBeenCalledOnce();
});

it.each([1, 2, 3, 4])("keeps its guarantees under random faults, with seed %i", async (seed) => {
  const cluster = createCluster(counter, { seed });
  const { world, run } = cluster;
  const random = world.process("faults").random;
  const pick = (count: number) => random.uint32() % count;
  const active = new Set<Node>();
  const violations: string[] = [];
  let acknowledged = 0;
  let mayThrow = true;
  const start = (id: number) => {
    const node = cluster.create(id);
    const machine = cluster.machine(id) as Counter;
    node.whileLeader(async (signal) => {
      if (active.has(node)) violations.push(`Two runs overlap on node ${id}.`);
      if (!node.isLeader) violations.push(`Node ${id} does not lead.`);
      if (machine.value < acknowledged) violations.push(`Node ${id} lacks earlier entries.`);
      active.add(node);
      try {
        for (;;) {
          const value = await counterClient(node).add(1, { signal });
          acknowledged = Math.max(acknowledged, value);
          await cluster.sleep(pick(2_000));
          if (mayThrow && pick(5) === 0) throw new Error("Broken.");
        }
      } finally {
        active.delete(node);
      }
    });
    return node.start();
  };
  await run(Promise.all([1, 2, 3].map(start)));
  for (let round = 0; round < 30; round++) {
    const leader = await cluster.agreeOnLeader();
    const fault = pick(5);
    if (fault === 0) cluster.isolateLeader();
    else if (fault === 1) await run(start(leader.id));
    else if (fault === 2) await run(leader.close()).then(() => run(start(leader.id)));
    else await run(leader.transferLeadership(1 + pick(3)).catch(() => undefined));
    await world.runFor(pick(800));
    world.network.heal();
  }
  mayThrow = false;
  const before = acknowledged;
  await world.runFor(10_000);
  expect(violations).toEqual([]);
  expect(acknowledged).toBeGreaterThan(before);
  const runningIds = cluster.nodes.filter((node) => active.has(node)).map(({ id }) => id);
  expect(runningIds).toEqual([cluster.leader().id]);
});

import { getEventListeners } from "node:events";
import {
  asClient,
  createCluster,
  getAddress,
  getSystem,
  listForJoin,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, expectTypeOf, it } from "vitest";
import { createClient, defineStateMachine, Rejection, type StateMachine } from "../../src/index.ts";

let queryCount = 0;
const lists = defineStateMachine({
  name: "lists",
  state: new Map<string, number[]>(),
  commands: {
    push(state, [key, item]: [string, number]) {
      state.set(key, [...(state.get(key) ?? []), item]);
      if (item < 0) throw new Rejection("The item is negative.");
    },
  },
  queries: {
    get(state, key: string) {
      queryCount++;
      if (key === "") throw new Rejection("The key is empty.");
      return state.get(key) ?? [];
    },
    size: (state) => state.size,
  },
});

function collect<Value>(results: AsyncIterable<Value>) {
  const values: Value[] = [];
  const consume = async (): Promise<void> => {
    for await (const value of results) values.push(value);
  };
  return { values, ended: consume() };
}

it("yields only changed results, reruns once a second, and ends at close()", async () => {
  const { run, world, leader, follower } = await startCluster(lists.create);
  const node = follower();
  const { values, ended } = collect(lists.live(node, "get", "a"));
  expectTypeOf(values).toEqualTypeOf<number[][]>();
  await world.runUntil(() => values.length === 1);
  const { push } = lists.client(leader());
  await run(push(["a", 1]));
  await run(push(["b", 2]));
  await expect(run(push(["a", -1]))).rejects.toThrow("negative");
  await world.runFor(100);
  queryCount = 0;
  await world.runFor(1_000);
  expect(queryCount).toBe(1);
  await run(Promise.all([node.close(), ended]));
  expect(values).toEqual([[], [1]]);
  expect((await run(lists.live(node, "size").next())).done).toBe(true);
});

it("gives a slow consumer a copy of the latest result, and runs no query meanwhile", async () => {
  const { run, leader } = await startCluster(lists.create, { size: 1 });
  const { push } = lists.client(leader());
  await run(push(["a", 1]));
  const results = lists.live(leader(), "get", "a");
  (await run(results.next())).value.push(99);
  queryCount = 0;
  for (const item of [2, 3]) await run(push(["a", item]));
  expect(queryCount).toBe(0);
  expect((await run(results.next())).value).toEqual([1, 2, 3]);
});

it("continues across the restore of a snapshot", async () => {
  const cluster = await startCluster(lists.create, { options: { trailingEntries: 0 } });
  const { run, world, leader } = cluster;
  const node = cluster.follower();
  const { values } = collect(lists.live(node, "get", "a"));
  await world.runUntil(() => values.length === 1);
  world.network.isolate(`n${node.id}`);
  await world.runFor(2_000);
  for (const item of [1, 2]) await run(lists.client(leader()).push(["a", item]));
  await run(leader().snapshot());
  world.network.heal();
  await world.runFor(2_000);
  expect(cluster.events[node.id - 1]?.map(({ type }) => type)).toContain("restored");
  expect(values).toEqual([[], [1, 2]]);
});

it("needs a started node, and waits for the bootstrap beyond the request timeout", async () => {
  const cluster = createCluster(lists.create, { options: { requestTimeoutMs: 200 } });
  const node = cluster.create(1);
  expect(() => lists.live(node, "size")).toThrow("Await start() first");
  await cluster.run(node.start());
  const { values } = collect(lists.live(node, "size"));
  await cluster.world.runFor(500);
  expect(values).toEqual([]);
  await cluster.start(2, 3);
  await cluster.world.runFor(2_000);
  expect(values).toEqual([0]);
});

it("never yields a half-applied command, and outlasts a halt", async () => {
  const create = (): StateMachine => {
    let state = Uint8Array.of(0, 0);
    return {
      async apply([value = 0]) {
        state[0] = value;
        await cluster.sleep(30);
        if (value === 13) throw new Error("A bug.");
        state[1] = value;
        return state;
      },
      query: () => state,
      reset() {
        state = Uint8Array.of(0, 0);
      },
    };
  };
  const cluster = await startCluster(create, { size: 1 });
  const { run, world } = cluster;
  const node = cluster.leader();
  const proposal = node.propose(Uint8Array.of(1));
  await world.runFor(20);
  const { values } = collect(node.live(new Uint8Array()));
  await run(proposal);
  await expect(run(node.propose(Uint8Array.of(13)))).rejects.toThrow("halted");
  await world.runFor(100);
  await run(node.skipEntry(node.status().halted?.index ?? 0));
  await run(node.propose(Uint8Array.of(2)));
  await world.runFor(100);
  expect(values.map(String)).toEqual(["1,1", "2,2"]);
});

it("ends when the node stops after a disk error", async () => {
  const { run, world, leader, leaderProcess } = await startCluster(lists.create, { size: 1 });
  const { values, ended } = collect(lists.live(leader(), "size"));
  await world.runFor(100);
  leaderProcess().disk.faults.hook = () => "EIO";
  await expect(run(lists.client(leader()).push(["a", 1]))).rejects.toThrow();
  await run(ended);
  expect(values).toEqual([0]);
});

it("rejects with the reason of its signal, and leaves no listener on it", async () => {
  const { run, world, leader } = await startCluster(lists.create, { size: 1 });
  const controller = new AbortController();
  const { ended } = collect(lists.live(leader(), "get", "a", { signal: controller.signal }));
  await run(lists.client(leader()).push(["a", 1]));
  await world.runFor(100);
  controller.abort(new Error("Cancelled."));
  await expect(run(ended)).rejects.toThrow("Cancelled.");
  expect(getEventListeners(controller.signal, "abort")).toEqual([]);
});

it("reports a failing query, another state machine and invalid arguments", async () => {
  const { run, leader } = await startCluster(lists.create, { size: 1 });
  await expect(run(lists.live(leader(), "get", "").next())).rejects.toThrow("The key is empty.");
  const other = defineStateMachine({
    name: "b",
    state: {},
    commands: {},
    queries: { size: () => 0 },
  });
  await expect(run(other.live(leader(), "size").next())).rejects.toMatchObject({
    code: expect.stringContaining("STATE_MACHINE_MISMATCH"),
  });
  expect(() => lists.live(leader(), "push" as "size")).toThrow("the name of a query");
  expect(() => lists.live({} as never, "size")).toThrow("a node");
});

it("yields no old state after a restart without a quorum, unless it is stale", async () => {
  const cluster = await startCluster(lists.create, { options: { requestTimeoutMs: 300 } });
  const { run, world, leader } = cluster;
  const { id } = cluster.follower();
  await run(lists.client(cluster.node(id)).push(["a", 1]));
  await run(cluster.node(id).snapshot());
  cluster.crash(id);
  await run(lists.client(leader()).push(["a", 2]));
  world.network.isolate(`n${id}`);
  const node = await cluster.startNode(id);
  const current = collect(lists.live(node, "get", "a"));
  await world.runFor(1_000);
  expect(current.values).toEqual([]);
  expect(cluster.logs.filter((line) => line.includes("Live query cannot read"))).toHaveLength(1);
  const stale = collect(lists.live(node, "get", "a", { consistency: "stale" }));
  await world.runFor(100);
  world.network.heal();
  await world.runFor(3_000);
  expect(current.values).toEqual([[1, 2]]);
  expect(stale.values).toEqual([[1], [1, 2]]);
});

it("waits until a joining node has been added and has caught up", async () => {
  const cluster = await startCluster(lists.create);
  const { run, world, leader } = cluster;
  await run(lists.client(leader()).push(["a", 1]));
  const node = await cluster.startNode(4, { options: { join: true, members: listForJoin(4) } });
  const { values } = collect(lists.live(node, "get", "a"));
  await world.runFor(500);
  await run(leader().addLearner(4, getAddress(4)));
  await world.runFor(2_000);
  expect(values).toEqual([[1]]);
});

/** Starts one node with a counter whose commands take longer than the request timeout. */
async function startSlowCounter() {
  const create = (): StateMachine => {
    let count = 0;
    return {
      async apply() {
        await cluster.sleep(500);
        count++;
        return new Uint8Array();
      },
      query: () => Uint8Array.of(count),
    };
  };
  const cluster = await startCluster(create, { size: 1, options: { requestTimeoutMs: 200 } });
  const increment = () => cluster.leader().propose(Uint8Array.of(1), { timeoutMs: 5_000 });
  return { ...cluster, increment };
}

it("yields none of the states of a slow replay", async () => {
  const { run, world, increment, startNode } = await startSlowCounter();
  for (let i = 0; i < 3; i++) await run(increment());
  const { values } = collect((await startNode(1)).live(new Uint8Array()));
  await world.runFor(3_000);
  expect(values.map(String)).toEqual(["3"]);
});

it("outlasts a command that takes longer than the request timeout", async () => {
  const { run, world, increment, leader } = await startSlowCounter();
  const proposal = increment();
  await world.runFor(50);
  const [first] = await run(Promise.all([leader().live(new Uint8Array()).next(), proposal]));
  expect(String(first.value)).toBe("1");
});

it("ends at close(), and rejects at an abort, while it waits for a quorum", async () => {
  const { run, world, follower } = await startCluster(lists.create);
  const node = follower();
  world.network.isolate(`n${node.id}`);
  const controller = new AbortController();
  const aborted = lists.live(node, "get", "a", { signal: controller.signal }).next();
  const closed = lists.live(node, "size").next();
  await world.runFor(50);
  controller.abort(new Error("Cancelled."));
  await expect(run(aborted)).rejects.toThrow("Cancelled.");
  const [last] = await run(Promise.all([closed, node.close()]));
  expect(last.done).toBe(true);
});

/** The state is the last command. */
function createRegister(onQuery: () => void): StateMachine {
  let state = new Uint8Array(1);
  return {
    apply(command) {
      state = command.slice();
      return state;
    },
    query() {
      onQuery();
      return state;
    },
  };
}

it("ends at return() while it waits for a change", async () => {
  const { run, world, leader } = await startCluster(() => createRegister(() => queryCount++));
  const { signal } = new AbortController();
  const results = leader().live(new Uint8Array(), { signal });
  await run(results.next());
  const pending = results.next();
  await world.runFor(100);
  queryCount = 0;
  void results.return?.();
  await run(leader().propose(Uint8Array.of(1)));
  expect(await run(pending)).toEqual({ done: true, value: undefined });
  expect(queryCount).toBe(0);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

it("runs commands between the queries of many consumers, which all reach the last state", async () => {
  const create = () => createRegister(() => queryCount++);
  const { run, world, leader } = await startCluster(create, { size: 1 });
  const node = leader();
  const consumers = Array.from({ length: 500 }, (_, at) =>
    collect(node.live(Buffer.from(`${at}`))),
  );
  const reach = (state: number) =>
    world.runUntil(() => consumers.every(({ values }) => values.at(-1)?.[0] === state));
  await reach(0);
  queryCount = 0;
  for (const state of [1, 2, 3]) await run(node.propose(Uint8Array.of(state)));
  expect(queryCount).toBeLessThan(consumers.length / 2);
  await reach(3);
  await run(node.propose(Uint8Array.of(4)));
  await run(Promise.all([node.close(), ...consumers.map(({ ended }) => ended)]));
});

it("ends a typed live query at return() while it waits for a change", async () => {
  const { run, world, leader } = await startCluster(lists.create, { size: 1 });
  const results = lists.live(leader(), "get", "a");
  await run(results.next());
  const pending = results.next();
  await world.runFor(100);
  void results.return?.();
  await run(lists.client(leader()).push(["a", 1]));
  expect((await run(pending)).done).toBe(true);
});

it("reruns once a second again after the first fast round", async () => {
  const { run, world, getProcess, startNode } = await startCluster(lists.create, { size: 1 });
  let slowRuns = Infinity;
  queryCount = 0;
  // Each slow run takes a second by the node's clock, as when it waits for a migrating leader.
  const clock = {
    now: () => getProcess(1).clock.now() + 1_000 * Math.min(queryCount, slowRuns),
    wallTime: () => getProcess(1).clock.wallTime(),
  };
  const node = await startNode(1, { dependencies: { clock } });
  const { push } = lists.client(node);
  await run(push(["a", 1]));
  collect(lists.live(node, "get", "a"));
  await world.runFor(10_000);
  slowRuns = queryCount;
  await run(push(["a", 2]));
  await world.runFor(3_500);
  expect(queryCount - slowRuns).toBe(4);
});

async function readFirst(results: AsyncIterable<unknown>) {
  for await (const result of results) return result;
  return "ended";
}

it("refuses a second loop after a break or an error", async () => {
  const { run, leader } = await startCluster(lists.create, { size: 1 });
  const left = lists.live(leader(), "size");
  expect(await run(readFirst(left))).toBe(0);
  await expect(run(readFirst(left))).rejects.toThrow("Call live() again");
  const failed = lists.live(leader(), "get", "");
  await expect(run(readFirst(failed))).rejects.toThrow("The key is empty.");
  await expect(run(readFirst(failed))).rejects.toThrow("Call live() again");
});

it("refuses a second loop over the query of a hand-written machine", async () => {
  let isBroken = false;
  const create = () =>
    createRegister(() => {
      if (isBroken) throw new Rejection("The register is broken.");
    });
  const { run, leader } = await startCluster(create, { size: 1 });
  const left = leader().live(new Uint8Array());
  expect(await run(readFirst(left))).toBeInstanceOf(Uint8Array);
  await expect(run(readFirst(left))).rejects.toThrow("Call live() again");
  isBroken = true;
  const failed = leader().live(new Uint8Array());
  await expect(run(readFirst(failed))).rejects.toThrow("The register is broken.");
  await expect(run(readFirst(failed))).rejects.toThrow("Call live() again");
});

it("ends a first loop quietly if a cleanup has called return() before it", async () => {
  const { run, world, leader } = await startCluster(lists.create);
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    getSystem(world.process("client", { identity: asClient() })),
  );
  for (const target of [leader(), client]) {
    for (const results of [lists.live(target, "size"), target.live(new Uint8Array())]) {
      await results.return?.();
      expect(await run(readFirst(results))).toBe("ended");
    }
    const left = lists.live(target, "size");
    expect(await run(readFirst(left))).toBe(0);
    await expect(run(readFirst(left))).rejects.toThrow("Call live() again");
  }
});

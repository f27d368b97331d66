import { getEventListeners } from "node:events";
import { expect, expectTypeOf, it } from "vitest";
import { createCluster, startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { defineStateMachine, Rejection, type StateMachine } from "../../src/index.js";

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

function collect<Value>(watch: AsyncIterable<Value>) {
  const values: Value[] = [];
  const consume = async (): Promise<void> => {
    for await (const value of watch) values.push(value);
  };
  return { values, ended: consume() };
}

it("yields only changed results, runs no query while idle, and ends at close()", async () => {
  const { run, world, leader, follower } = await startCluster(lists.create);
  const node = follower();
  const { values, ended } = collect(lists.watch(node, "get", "a"));
  expectTypeOf(values).toEqualTypeOf<(readonly number[])[]>();
  await world.runUntil(() => values.length === 1);
  const { push } = lists.client(leader());
  await run(push(["a", 1]));
  await run(push(["b", 2]));
  await expect(run(push(["a", -1]))).rejects.toThrow("negative");
  await world.runFor(100);
  queryCount = 0;
  await world.runFor(1_000);
  expect(queryCount).toBe(0);
  await run(Promise.all([node.close(), ended]));
  expect(values).toEqual([[], [1]]);
  expect((await run(lists.watch(node, "size").next())).done).toBe(true);
});

it("gives a slow consumer a copy of the latest result, and runs no query meanwhile", async () => {
  const { run, leader } = await startCluster(lists.create, { size: 1 });
  const { push } = lists.client(leader());
  await run(push(["a", 1]));
  const watch = lists.watch(leader(), "get", "a");
  (await run(watch.next())).value.push(99);
  queryCount = 0;
  for (const item of [2, 3]) await run(push(["a", item]));
  expect(queryCount).toBe(0);
  expect((await run(watch.next())).value).toEqual([1, 2, 3]);
});

it("continues across the restore of a snapshot", async () => {
  const cluster = await startCluster(lists.create, { options: { trailingEntries: 0 } });
  const { run, world, leader } = cluster;
  const node = cluster.follower();
  const { values } = collect(lists.watch(node, "get", "a"));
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
  expect(() => lists.watch(node, "size")).toThrow("Await start() first");
  await cluster.run(node.start());
  const { values } = collect(lists.watch(node, "size"));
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
  const { values } = collect(node.watch(new Uint8Array()));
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
  const { values, ended } = collect(lists.watch(leader(), "size"));
  await world.runFor(100);
  leaderProcess().disk.faults.hook = () => "EIO";
  await expect(run(lists.client(leader()).push(["a", 1]))).rejects.toThrow();
  await run(ended);
  expect(values).toEqual([0]);
});

it("rejects with the reason of its signal, and leaves no listener on it", async () => {
  const { run, world, leader } = await startCluster(lists.create, { size: 1 });
  const controller = new AbortController();
  const { ended } = collect(lists.watch(leader(), "get", "a", { signal: controller.signal }));
  await run(lists.client(leader()).push(["a", 1]));
  await world.runFor(100);
  controller.abort(new Error("Cancelled."));
  await expect(run(ended)).rejects.toThrow("Cancelled.");
  expect(getEventListeners(controller.signal, "abort")).toEqual([]);
});

it("reports a failing query, another state machine and invalid arguments", async () => {
  const { run, leader } = await startCluster(lists.create, { size: 1 });
  await expect(run(lists.watch(leader(), "get", "").next())).rejects.toThrow("The key is empty.");
  const other = defineStateMachine({
    name: "b",
    state: {},
    commands: {},
    queries: { size: () => 0 },
  });
  await expect(run(other.watch(leader(), "size").next())).rejects.toMatchObject({
    code: expect.stringContaining("STATE_MACHINE_MISMATCH"),
  });
  expect(() => lists.watch(leader(), "push" as "size")).toThrow("the name of a query");
  expect(() => lists.watch({} as never, "size")).toThrow("a node");
});

import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/index.ts";

/** Starts one node whose commands advance its clock by `getCostMs(position)`. */
async function start(options = {}, getCostMs = (_position: number) => 10) {
  const thread = { busyMs: 0, turnedAt: 0, longestMs: 0 };
  const counter = defineStateMachine({
    name: "counter",
    state: { count: 0 },
    commands: {
      next(state) {
        thread.busyMs += getCostMs(state.count);
        thread.longestMs = Math.max(thread.longestMs, thread.busyMs - thread.turnedAt);
        return state.count++;
      },
    },
    queries: { get: ({ count }) => count },
  });
  let dependencies = {};
  const cluster = await startCluster(counter.create, {
    size: 1,
    options,
    dependencies: () => dependencies,
  });
  const clock = cluster.world.clock();
  const scheduler = cluster.world.scheduler();
  dependencies = {
    clock: { now: () => clock.now() + thread.busyMs, wallTime: () => clock.wallTime() },
    scheduler: {
      setTimer: scheduler.setTimer.bind(scheduler),
      nextTurn: (callback: () => void) =>
        scheduler.nextTurn(() => {
          thread.turnedAt = thread.busyMs;
          callback();
        }),
    },
  };
  const restart = async () => {
    await cluster.run(cluster.node(1).close());
    return counter.client(await cluster.restart(1));
  };
  const client = await restart();
  await cluster.run(client.get());
  return { run: cluster.run, thread, client, restart, node: cluster.node };
}

const positions = Array.from({ length: 250 }, (_, at) => at);

it("yields while it executes a burst, and keeps the order", async () => {
  const { run, thread, client, restart } = await start({ snapshotThreshold: 0 });
  expect(await run(Promise.all(positions.map(() => client.next())))).toEqual(positions);
  expect(await run((await restart()).get())).toBe(250);
  expect(thread.longestMs).toBeLessThan(200);
});

it("does not split a batch because of the time spent in earlier turns", async () => {
  const turns = new Set<number>();
  const { run, thread, client } = await start({ snapshotThreshold: 0 }, () => {
    turns.add(thread.turnedAt);
    return 10;
  });
  for (let batch = 0; batch < 5; batch++)
    await run(Promise.all([client.next(), client.next(), client.next()]));
  expect(turns.size).toBe(5);
});

it("counts the leader's execution toward the next snapshot", async () => {
  const { run, thread, client, restart, node } = await start();
  for (const _ of positions) await run(client.next());
  expect(node(1).status().snapshotIndex).toBeGreaterThan(140);
  const before = thread.busyMs;
  expect(await run((await restart()).get())).toBe(250);
  expect(thread.busyMs).toBe(before);
});

it("yields between slow commands that follow fast ones", async () => {
  const getCostMs = (position: number) => (position < 20 ? 0 : 200);
  const { run, thread, client, restart } = await start({ snapshotThreshold: 0 }, getCostMs);
  await run(Promise.all(positions.slice(0, 40).map(() => client.next())));
  expect(await run((await restart()).get())).toBe(40);
  expect(thread.longestMs).toBeLessThanOrEqual(400);
});

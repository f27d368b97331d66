import { AsyncLocalStorage } from "node:async_hooks";
import v8 from "node:v8";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { defineStateMachine } from "../../src/index.ts";
import { encodeCall } from "../../src/machines/typed/call-codec.ts";
import { encodeClose, encodeOpen } from "../../src/protocol/envelope.ts";
import { RaftGroup } from "../../src/replication/raft-group.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

/** `pop` throws on an empty stack, which shows whether the leader's copy is exact. */
const stack = defineStateMachine({
  name: "stack",
  state: [] as string[],
  commands: {
    push: (items, item: string) => items.push(item),
    pop: (items) => (items.pop() as string).trim(),
  },
  queries: { all: (items) => items },
});

/** Waits for the initial state, so that the leader runs the test's calls at their first attempt. */
async function start(settings?: Parameters<typeof startCluster>[1]) {
  const cluster = await startCluster(stack.create, settings);
  await cluster.run(stack.client(cluster.leader()).all());
  return cluster;
}

const settle = (call: Promise<unknown>) => call.catch((error) => error.code);

it("executes a command that follows an aborted one", async () => {
  const { run, leader } = await start();
  const client = stack.client(await run(leader().openSession()));
  const controller = new AbortController();
  const calls = [client.push("a", { signal: controller.signal }), client.pop()];
  // Both commands are executed in a microtask, and Raft takes them in the next turn.
  queueMicrotask(() => controller.abort({ code: "aborted" }));
  expect(await run(Promise.all(calls.map(settle)))).toEqual(["aborted", "a"]);
  expect(await run(client.all())).toEqual([]);
});

it("does not run a command that is aborted before it is executed", async () => {
  const { run, leader } = await start();
  const client = stack.client(await run(leader().openSession()));
  const controller = new AbortController();
  const calls = [client.push("a", { signal: controller.signal }), client.push("b")];
  controller.abort({ code: "aborted" });
  expect(await run(Promise.all(calls.map(settle)))).toEqual(["aborted", 1]);
});

it("gives each of the calls that are executed together its own deadline", async () => {
  const { run, leader, world, isolateLeader } = await start();
  const client = stack.client(await run(leader().openSession()));
  isolateLeader();
  const expired: unknown[] = [];
  for (const timeoutMs of [50, 10, 30])
    client.push("a", { timeoutMs }).catch(({ outcome }) => expired.push(`${timeoutMs} ${outcome}`));
  for (const expected of ["10 unknown", "30 unknown", "50 unknown"]) {
    await world.runFor(20);
    expect(expired.splice(0)).toEqual([expected]);
  }
});

it("shares one promise hook among concurrent calls, but no failure or async context", async () => {
  const tenant = new AsyncLocalStorage<string>();
  onTestFinished(() => tenant.disable());
  const machine = defineStateMachine({
    name: "tenants",
    state: {},
    commands: {
      getTenant: () => tenant.getStore() ?? "none",
      leakPromise: () => void Promise.resolve(),
    },
    queries: {},
  });
  const { run, leader } = await startCluster(machine.create);
  const client = machine.client(leader());
  await run(client.getTenant());
  const onInit = vi.spyOn(v8.promiseHooks, "onInit");
  onTestFinished(() => onInit.mockRestore());
  const calls = [tenant.run("a", client.getTenant), client.leakPromise(), client.getTenant()];
  const outcomes = await run(Promise.all(calls.map(settle)));
  expect(outcomes).toEqual(["none", "OCTOPII_HANDLER_FAILED", "none"]);
  expect(onInit).toHaveBeenCalledOnce();
});

it("executes the retry of a command that timed out but is in the log", async () => {
  const { run, leader, world, isolateLeader } = await start();
  const client = stack.client(leader());
  await run(client.push("a"));
  isolateLeader();
  expect(await run(settle(client.pop(undefined, { timeoutMs: 20 })))).toBe("OCTOPII_TIMEOUT");
  const retry = settle(client.pop());
  world.network.heal();
  expect(await run(retry)).toBe("OCTOPII_HANDLER_FAILED");
  expect(await run(client.all())).toEqual([]);
});

it("accepts a command that depends on the last write of the previous leader", async () => {
  const { run, leader, crash, elect, isolateLeader } = await start();
  await run(stack.client(leader()).push("a").then(isolateLeader));
  crash(leader().id);
  expect(await run(stack.client(await elect()).pop())).toBe("a");
});

it("runs a session's forwarded command once on the copy, however often it is sent", async () => {
  const { run, follower } = await start();
  const client = stack.client(await run(follower().openSession()));
  const propose = RaftGroup.prototype.propose;
  let previous: Uint8Array | undefined;
  // Repeats each push just before the next command.
  const spy = vi.spyOn(RaftGroup.prototype, "propose");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: RaftGroup, data, limits) {
    if (previous) void settle(propose.call(this, previous, limits));
    previous = Buffer.from(data).includes("push") ? data.slice() : undefined;
    return propose.call(this, data, limits);
  });
  for (const isApplied of [true, false]) {
    const pushed = client.push("a");
    if (isApplied) await run(pushed);
    const outcomes = await run(Promise.all([pushed, client.pop(), client.pop()].map(settle)));
    expect(outcomes).toEqual([1, "a", "OCTOPII_HANDLER_FAILED"]);
  }
});

it("keeps a command whose caller times out at once", async () => {
  const { run, leader, world, isolateLeader } = await start();
  const client = stack.client(await run(leader().openSession()));
  // A deadline is rounded up to a millisecond, which is longer than a simulated commit.
  isolateLeader();
  const calls = Array.from({ length: 200 }, () => [
    settle(client.push("a", { timeoutMs: 0.001 })),
    settle(client.pop()),
  ]);
  await world.runFor(1);
  world.network.heal();
  const outcomes = await run(Promise.all(calls.flat()));
  expect(new Set(outcomes)).toEqual(new Set(["OCTOPII_TIMEOUT", "a"]));
});

it("applies no command that depends on one that was too large", async () => {
  const { run, leader } = await start({ options: { maxEntryBytes: 2048 } });
  const client = stack.client(await run(leader().openSession()));
  const calls = [client.push("a".repeat(4096)), client.pop()];
  expect((await run(Promise.all(calls.map(settle))))[1]).toBe("OCTOPII_HANDLER_FAILED");
  expect(await run(client.all())).toEqual([]);
});

const inSession = (session: number, name: string, sequence = 0, lowestPendingSequence = 0) => {
  const command = encodeCall({ name, input: "a", release: null });
  return encodeSessionCommand({ session, sequence, lowestPendingSequence, command });
};

it.each<[string, (session: number) => Uint8Array[]]>([
  ["a push in a closed session", (id) => [encodeClose(id), inSession(id, "push")]],
  ["an abandoned push", (id) => [inSession(id, "push", 0, 1)]],
  ["a push beyond its session's window", (id) => [inSession(id, "push", 5_000)]],
  ["a pop in a session that is yet to open", (id) => [encodeOpen(), inSession(id + 1, "pop")]],
])("does not halt at %s, or at the commands after it", async (_, createEntries) => {
  const { run, leader, nodes, world } = await start();
  const spy = vi.spyOn(RaftGroup.prototype, "propose");
  onTestFinished(() => spy.mockRestore());
  // A call that first had to open its session would run only after the entries below are applied.
  const client = stack.client(await run(leader().openSession()));
  const group = spy.mock.contexts.at(-1) as RaftGroup;
  const send = (data: Uint8Array) => settle(group.propose(data, { timeoutMs: 1_000 }));
  const id = Number(Buffer.from((await run(send(encodeOpen()))) as Uint8Array));
  const sent = createEntries(id).map(send);
  const popped = settle(client.pop());
  await run(Promise.all(sent));
  expect(await run(popped)).toBe("OCTOPII_HANDLER_FAILED");
  // The pop is retried, so a concurrent push could overtake it.
  expect(await run(client.push("b"))).toBe(1);
  await world.runFor(500);
  for (const node of nodes)
    expect(await run(stack.client(node).all(undefined, { consistency: "stale" }))).toEqual(["b"]);
});

it("refuses to skip an entry, because the later ones assume its changes", async () => {
  let faultyIndex = 0;
  const { run, leader } = await startCluster(() => {
    const machine = stack.create();
    const apply: typeof machine.apply = (entry, context) => {
      if (context.index === faultyIndex) throw new Error("fault");
      return machine.apply(entry, context);
    };
    return { ...machine, apply };
  });
  await run(stack.client(leader()).push("a"));
  faultyIndex = leader().status().lastIndex + 1;
  expect(await run(settle(stack.client(leader()).push("b")))).toBe("OCTOPII_HALTED");
  await expect(run(leader().skipEntry(faultyIndex))).rejects.toThrow("restore a backup");
});

it.each([1, 2, 3])("keeps the replicas equal while leaders change, seed %i", async (seed) => {
  const cluster = await start({ seed, options: { snapshotThreshold: 20 } });
  const { run, leader, nodes, world } = cluster;
  const popped: unknown[] = [];
  for (let round = 0; round < 6; round++) {
    const { id } = await cluster.agreeOnLeader();
    const client = stack.client(leader());
    const send = (batch: number) =>
      Array.from({ length: 12 }, (_, at) =>
        settle(
          (at + round) % 5 < 2
            ? client.push(`${round}/${batch}/${at}`, { timeoutMs: 500 })
            : client.pop(undefined, { timeoutMs: 500 }).then((item) => popped.push(item)),
        ),
      );
    await run(Promise.all(send(0)));
    const calls = send(1);
    await world.runFor(seed - 1);
    // The isolated leader runs commands that are never committed, and later leads again.
    cluster.isolateLeader();
    calls.push(...send(2));
    await world.runFor(1_500);
    await run(Promise.all(calls));
    world.network.heal();
    await world.runFor(1_500);
    await run(stack.client(await cluster.agreeOnLeader()).push(`kept ${round}`));
    if (round % 2 === 1) await cluster.crashLeader();
    else if (leader().id !== id) await run(leader().transferLeadership(id));
    const kept = await run(stack.client(await cluster.agreeOnLeader()).all());
    expect(kept.at(-1)).toBe(`kept ${round}`);
    await world.runFor(500);
    for (const node of nodes)
      expect(await run(stack.client(node).all(undefined, { consistency: "stale" }))).toEqual(kept);
    expect(new Set([...popped, ...kept]).size).toBe(popped.length + kept.length);
  }
  expect(popped.length).toBeGreaterThan(20);
});

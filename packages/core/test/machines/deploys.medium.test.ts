import { noopLogger } from "@octopii/common";
import { startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { defineStateMachine, isRejection, Rejection } from "../../src/index.ts";

const defineDollars = (release: number) =>
  defineStateMachine({
    name: "bank",
    release,
    state: { dollars: 0 },
    commands: {
      deposit(state, amount: number) {
        if (release > 1 && amount > 5) throw new Rejection("Too much.");
        state.dollars += amount;
        return release;
      },
    },
    queries: { read: ({ dollars }) => dollars },
  });

const defineCents = (run?: (state: { dollars: number }) => unknown) =>
  defineStateMachine({
    name: "bank",
    version: 2,
    migrations: run ? { 2: { from: { dollars: 0 }, run } } : {},
    state: { cents: 0 },
    commands: {
      deposit(state, amount: number) {
        state.cents += amount;
      },
    },
    queries: { read: ({ cents }) => cents },
  });

const first = defineDollars(1);
const second = defineDollars(2);
const migrated = defineCents(({ dollars }) => ({ cents: dollars * 100 }));
const listAlarms = ({ nodes }: TestCluster) =>
  nodes.map((node) => node.status().alarms.map(({ type }) => type));

/** Node 1 leads, and the account has 10 dollars. */
async function startBank() {
  const cluster = await startCluster(first.create, { options: { maxEntryBytes: 2_048 } });
  await cluster.run(first.client(cluster.node(1)).deposit(10));
  await cluster.run(cluster.node(1).transferLeadership(1));
  return cluster;
}

it("keeps the writes that a new validation would reject", async () => {
  const { run, nodes, powerCycle } = await startBank();
  await powerCycle([1, 2, 3], 0, second.create);
  for (const node of nodes) expect(await run(second.client(node).read())).toBe(10);
});

it("fails no call during a canary, runs none on older code, and rolls back", async () => {
  const { run, node, restart, sleep, leader } = await startBank();
  await restart(2, second.create);
  const send = (code: typeof first, id: number) =>
    Promise.all(
      Array.from({ length: 50 }, (_, at) =>
        sleep(at * 10).then(() => code.client(node(id)).deposit(1)),
      ),
    );
  const [releases] = await run(Promise.all([send(second, 2), send(first, 1), send(first, 3)]));
  expect(new Set(releases)).toEqual(new Set([2]));
  expect(leader().id).toBe(2);
  await restart(2);
  expect(await run(first.client(node(2)).deposit(10))).toBe(1);
  expect(await run(first.client(node(2)).read())).toBe(170);
});

/** Calls with `second`'s code through node 3, once a second. */
async function callAsNewer(cluster: TestCluster, name: "deposit" | "read", seconds: number) {
  for (let left = seconds; left > 0; left--) {
    const client = second.client(cluster.node(3));
    const options = { timeoutMs: 900 };
    const call = name === "read" ? client.read(undefined, options) : client.deposit(1, options);
    await cluster.run(Promise.allSettled([call, cluster.sleep(1_000)]));
  }
}

it.each(["deposit", "read"] as const)(
  "raises deployStuck while newer callers of %s outlast a rollback",
  async (name) => {
    const cluster = await startBank();
    const { run, node, restart, world } = cluster;
    await restart(2, second.create);
    await callAsNewer(cluster, name, 3);
    await restart(2, first.create);
    await world.runFor(3_000);
    await run(node(1).transferLeadership(1));
    await callAsNewer(cluster, name, 10);
    expect(listAlarms(cluster)).toEqual([[], [], []]);
    await callAsNewer(cluster, name, 10);
    // The leader refuses a command, and the caller's own node a query.
    const { alarms } = node(name === "read" ? 3 : 1).status();
    const message = expect.stringContaining("need version 1, release 2 fail");
    expect(alarms).toEqual([{ type: "deployStuck", message }]);
    await world.runFor(62_000);
    expect(listAlarms(cluster)).toEqual([[], [], []]);
  },
);

it("raises no alarm for newer callers that wait for a slow rolling deploy", async () => {
  const cluster = await startBank();
  await cluster.restart(2, migrated.create);
  for (let call = 0; call < 30; call++) {
    const waiting = migrated.client(cluster.node(2)).deposit(1, { timeoutMs: 1_000 });
    await expect(cluster.run(waiting)).rejects.toThrow("when a majority");
    expect(listAlarms(cluster)).toEqual([[], [], []]);
  }
});

it("clears the alarm for newer callers once a member has their code", async () => {
  const cluster = await startBank();
  await callAsNewer(cluster, "deposit", 20);
  expect(listAlarms(cluster).flat()).toEqual(["deployStuck"]);
  await cluster.restart(2, second.create);
  await callAsNewer(cluster, "deposit", 4);
  expect(listAlarms(cluster)).toEqual([[], [], []]);
});

it("migrates nothing for a minority, whose calls wait", async () => {
  const { run, node, restart, world, leader } = await startBank();
  await restart(2, migrated.create);
  await run(node(1).transferLeadership(2));
  await run(first.client(node(1)).deposit(1));
  await world.runFor(2_000);
  const { lastIndex } = leader().status();
  const waiting = migrated.client(node(2)).deposit(1, { timeoutMs: 1_000 });
  await expect(run(waiting)).rejects.toThrow("when a majority of the voters runs version 2");
  expect(await run(leader().logEntries(lastIndex + 1))).toMatchObject([{ kind: "session" }]);
  await expect(run(migrated.client(node(2)).read())).rejects.toThrow("when a majority");
  expect(await run(first.client(await restart(2)).read())).toBe(11);
});

it("migrates for a majority, and then refuses older callers and leaders", async () => {
  const cluster = await startBank();
  const { run, node, restart, world, powerCycle } = cluster;
  const results = first.live(node(1), "read");
  await run(results.next());
  const waiting = migrated.client(await restart(2, migrated.create)).deposit(1);
  await restart(3, migrated.create);
  await run(waiting);
  const refusal = { code: "OCTOPII_SCHEMA_MISMATCH", outcome: "failed" };
  for (const id of [1, 2]) {
    await expect(run(first.client(node(id)).deposit(1))).rejects.toMatchObject(refusal);
    await expect(run(first.client(node(id)).read())).rejects.toMatchObject(refusal);
  }
  await expect(run(results.next())).rejects.toMatchObject(refusal);
  await run(node(1).transferLeadership(1));
  await run(migrated.client(node(2)).deposit(1));
  await powerCycle([2, 3]);
  await world.runFor(8_000);
  expect(listAlarms(cluster).flat()).toContain("deployStuck");
  expect(await run(migrated.client(await restart(1, migrated.create)).read())).toBe(1_002);
});

it.each<[string, ((state: object) => unknown) | undefined]>([
  ["throws", () => JSON.parse("{")],
  ["is too large", () => ({ cents: 0, padding: "x".repeat(3_000) })],
  ["is missing", undefined],
  ["returns another value by accident", () => []],
  ["leaves a field undefined", () => ({ cents: undefined })],
])("keeps serving with the old code if a migration %s", async (_, migration) => {
  const cluster = await startBank();
  const { run, node, restart, world } = cluster;
  for (const id of [2, 3]) await restart(id, defineCents(migration).create);
  await world.runFor(2_500);
  await run(node(1).transferLeadership(2));
  await run(first.client(node(1)).deposit(1));
  expect(listAlarms(cluster)).toEqual([[], ["deployStuck"], ["deployStuck"]]);
  for (const id of [2, 3]) await restart(id, migrated.create);
  await run(migrated.client(node(2)).deposit(1));
  expect(await run(migrated.client(node(3)).read())).toBe(1_101);
});

const notes = defineStateMachine({
  name: "notes",
  state: { texts: new Map([["first", "x".repeat(1_200)]]) },
  commands: {
    add({ texts }, length: number) {
      texts.set(`${Date.now()}/${Math.random()}`, "x".repeat(length));
      return texts.size;
    },
  },
  queries: {
    list: ({ texts }) => [...texts.keys()],
  },
});

it("replicates a command's time and randomness, and notices a state that differs", async () => {
  let replicas = 0;
  let faultyId = 0;
  const cluster = await startCluster(() => {
    const id = ++replicas;
    const replica = notes.create();
    const damage = (entry: Uint8Array) =>
      Buffer.from(Buffer.from(entry).toString("latin1").replace("xxxx", "yyyy"), "latin1");
    const apply: typeof replica.apply = (entry, context) =>
      replica.apply(id === faultyId ? damage(entry) : entry, context);
    return { ...replica, apply };
  });
  const { run, nodes, leader, follower, world } = cluster;
  await run(notes.client(leader()).add(1));
  const keys = await run(notes.client(leader()).list());
  for (const node of nodes) expect(await run(notes.client(node).list())).toEqual(keys);
  await world.runFor(3_000);
  expect(listAlarms(cluster).flat()).toEqual([]);
  faultyId = follower().id;
  await run(notes.client(leader()).add(4));
  await world.runFor(4_000);
  const alarm = { type: "stateDiverged", minorityNodes: [follower().id] };
  expect(leader().status().alarms).toMatchObject([alarm]);
});

it("refuses a large initial state at startup, and fails only a large command", async () => {
  const start = (maxEntryBytes: number) =>
    startCluster(notes.create, { size: 1, options: { maxEntryBytes } });
  await expect(start(1_100)).rejects.toThrow("the initial state takes");
  const { run, leader } = await start(2_048);
  const client = notes.client(leader());
  await run(client.list());
  const calls = [1, 3_000, 1].map((length) => client.add(length).catch((error) => error.code));
  expect(await run(Promise.all(calls))).toEqual([2, "OCTOPII_TOO_LARGE", 3]);
});

it("logs the stack of a command's error once in ten seconds, and reports no rejection", async () => {
  const logger = { ...noopLogger, error: vi.fn() };
  const { run, follower, world } = await startCluster(notes.create, { dependencies: { logger } });
  const fail = () =>
    notes
      .client(follower())
      .add(-1)
      .catch((error) => error);
  const [error] = await run(Promise.all(Array.from({ length: 20 }, fail)));
  expect(error).toMatchObject({ code: "OCTOPII_HANDLER_FAILED", outcome: "failed" });
  expect(isRejection(error)).toBe(false);
  await world.runFor(10_000);
  await run(fail());
  const stack = expect.stringContaining("deploys.medium.test.ts");
  expect(logger.error.mock.calls.map(([fields]) => fields)).toMatchObject([
    { handler: "add", stack, suppressed: 0 },
    { handler: "add", stack, suppressed: 19 },
  ]);
});

it("refuses a command if a wrapper hides the leader's step", async () => {
  const { name = "", apply, query } = first.create();
  const { run, leader, restart } = await startCluster(() => ({ name, apply, query }), { size: 1 });
  await expect(run(first.client(leader()).deposit(1))).rejects.toThrow("without a wrapper");
  expect(await run(first.client(await restart(1, first.create)).read())).toBe(0);
});

it("gives each test client its own state, of the definition's version", async () => {
  const client = migrated.testClient();
  await client.deposit(5);
  expect([await client.read(), await migrated.testClient().read()]).toEqual([5, 0]);
  await expect(second.testClient().deposit(6)).rejects.toThrow(Rejection);
});

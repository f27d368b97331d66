import {
  asClient,
  asNode,
  type ClusterSettings,
  createCluster,
  defaultTiming,
  getSystem,
  members,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  defineStateMachine,
  Rejection,
  recoverCluster,
  type StateMachine,
} from "../../src/index.ts";
import { createWatchdogSpy } from "../support/watchdog-spy.ts";

const request = new Uint8Array(1);
let onQuery = (): void => undefined;

const define = (release: number) =>
  defineStateMachine({
    name: "counter",
    release,
    state: { count: 0 },
    commands: { add: (state) => ++state.count },
    queries: {
      read(state) {
        onQuery();
        return state.count;
      },
      release: () => release,
    },
  });
const counter = define(1);

/** Its result has one byte for each command, so the first is empty. */
function createHandWritten(): StateMachine {
  let count = 0;
  return {
    apply: () => new Uint8Array(++count),
    query() {
      onQuery();
      return new Uint8Array(count);
    },
  };
}

/** The client is on the leader, and its transport does not notice a dead connection in time. */
async function start(create: () => StateMachine = counter.create, settings: ClusterSettings = {}) {
  onQuery = () => undefined;
  const simulation = { transport: { idleTimeoutMs: 30_000 } };
  const cluster = createCluster(create, { simulation, ...settings });
  const { world, run, leader } = cluster;
  for (const { id } of members)
    world.process(`n${id}`, { identity: { ...asNode(id), serialNumber: `0${id}` } });
  await cluster.start();
  await cluster.agreeOnLeader();
  const host = world.process("client", { identity: { ...asClient(), serialNumber: "0ADA" } });
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    getSystem(host),
  );
  await run(client.openSession());
  await world.runFor(200);
  return { ...cluster, client, add: () => run(counter.client(leader()).add()) };
}

function collect<Value>(results: AsyncIterable<Value>) {
  const values: Value[] = [];
  const consume = async () => {
    for await (const value of results) values.push(value);
  };
  return { values, ended: consume().catch((error: unknown) => error) };
}

describe.each(["node", "client"])("a live query with slow consumers on a %s", (source) => {
  it("reruns once a second although it reads the clock, and still yields a change", async () => {
    let runs = 0;
    // Like the time, `runs` differs at each run.
    const clocked = defineStateMachine({
      name: "clocked",
      state: { count: 0 },
      commands: { add: (state) => ++state.count },
      queries: { read: ({ count }) => ({ count, time: runs++ }) },
    });
    const { client, leader, world, run, sleep } = await start(clocked.create);
    const counts = new Array<number>(20).fill(-1);
    const consume = async (at: number) => {
      for await (const { count } of clocked.live(source === "node" ? leader() : client, "read")) {
        counts[at] = count;
        await sleep(20 + 37 * at);
      }
    };
    for (const at of counts.keys()) void consume(at);
    for (let count = 0; count < 20; count++) await run(clocked.client(leader()).add());
    await world.runFor(900);
    expect(new Set(counts)).toEqual(new Set([20]));
    await world.runFor(4_000);
    const before = runs;
    await world.runFor(10_000);
    expect(runs - before).toBeGreaterThanOrEqual(9);
    expect(runs - before).toBeLessThanOrEqual(12);
  });

  it("yields a change whose run another consumer got, without waiting for a refresh", async () => {
    const { client, leader, world, run, add } = await start();
    const from = source === "node" ? leader() : client;
    collect(counter.live(from, "read"));
    const slow = counter.live(from, "read");
    await run(slow.next());
    await world.runFor(200);
    await add();
    await world.runFor(200);
    const { values } = collect(slow);
    await world.runFor(200);
    expect(values).toEqual([1]);
  });
});

describe("a client's live query", () => {
  it("yields only changed results, reruns once a second, and ends at close()", async () => {
    const { client, world, run, add } = await start();
    const { values, ended } = collect(counter.live(client, "read"));
    const constant = collect(counter.live(client, "release", undefined, { consistency: "stale" }));
    await world.runFor(200);
    await add();
    await world.runFor(200);
    expect([values, constant.values]).toEqual([[0, 1], [1]]);
    let runs = 0;
    onQuery = () => void runs++;
    await world.runFor(15_000);
    expect(Math.abs(runs - 15)).toBeLessThanOrEqual(1);
    await run(client.close());
    expect(await run(ended)).toBeUndefined();
  });

  it("does not run for a slow consumer, and ends at return(), an abort or an error", async () => {
    const { client, run, add } = await start();
    let runs = 0;
    onQuery = () => void runs++;
    const results = counter.live(client, "read");
    await run(results.next());
    for (let count = 0; count < 5; count++) await add();
    expect([(await run(results.next())).value, runs]).toEqual([5, 2]);
    const pending = results.next();
    void results.return?.();
    expect((await run(pending)).done).toBe(true);
    const signal = AbortSignal.abort(new Error("Cancelled."));
    await expect(run(client.live(request, { signal }).next())).rejects.toThrow("Cancelled.");
    onQuery = () => {
      throw new Rejection("Refused.");
    };
    await expect(run(counter.live(client, "read").next())).rejects.toThrow("Refused.");
  });

  it.each(["killed", "frozen", "cut off"])("leaves a member that is %s", async (fault) => {
    const { client, world, run, leader, nodes, leaderProcess } = await start(createHandWritten);
    const { values } = collect(client.live(request));
    await world.runFor(200);
    const others = nodes.filter((node) => node !== leader());
    if (fault === "killed") leaderProcess().kill();
    else if (fault === "frozen") leaderProcess().pause();
    else
      world.network.partition(
        [leaderProcess().name],
        others.map(({ id }) => `n${id}`),
      );
    await world.runUntil(() => others.some((node) => node.isLeader));
    for (const node of others) if (node.isLeader) await run(node.propose(request));
    await world.runFor(1_000);
    expect(values.map(({ length }) => length)).toEqual([0, 1]);
  });

  it.each([1, 0])("waits through an outage that leaves %i members", async (left) => {
    const cluster = await start(createHandWritten, { simulation: {} });
    const { client, world, run } = cluster;
    const early = collect(client.live(request));
    await world.runFor(200);
    const lost = members.slice(left).map(({ id }) => id);
    cluster.crash(...lost);
    await world.runFor(15_000);
    const late = collect(client.live(request));
    await world.runFor(30_000);
    await cluster.start(...lost);
    await run((await cluster.agreeOnLeader()).propose(request));
    await world.runFor(10_000);
    expect([early, late].map(({ values }) => values.at(-1)?.length)).toEqual([1, 1]);
  });

  it("continues through a deploy, with the result of the new code", async () => {
    const { client, world, restart, agreeOnLeader } = await start();
    const { values } = collect(counter.live(client, "release"));
    await world.runFor(200);
    for (const { id } of members) {
      await restart(id, define(2).create);
      await agreeOnLeader();
    }
    await world.runFor(3_000);
    expect([values[0], values.at(-1)]).toEqual([1, 2]);
  });

  it("starts again after a forced recovery that has lost entries", async () => {
    const { client, world, run, add, crash, ...cluster } = await start(counter.create, {
      simulation: {},
    });
    await add();
    await world.runFor(500);
    const { id } = cluster.follower();
    crash(id);
    for (let count = 0; count < 9; count++) await add();
    const { values } = collect(counter.live(client, "read"));
    await world.runFor(500);
    crash(...cluster.nodes.map((node) => node.id));
    await run(recoverCluster(cluster.getOptions(id), cluster.getProcess(id).restart()));
    await cluster.start(id);
    await world.runFor(20_000);
    expect(values).toEqual([10, 1]);
  });

  it.each(["PERMISSION_DENIED", "IDENTITY_REJECTED"])("fails with %s if revoked", async (code) => {
    let isAllowed = true;
    const { client, world, run, leader } = await start(counter.create, {
      dependencies: { authorize: (_peer, operation) => isAllowed || operation !== "query" },
    });
    const { values, ended } = collect(counter.live(client, "read"));
    await world.runUntil(() => values.length === 1);
    if (code === "PERMISSION_DENIED") isAllowed = false;
    else await run(leader().revokeCertificate("0ADA", { skipChecksum: true }));
    expect(await run(ended)).toMatchObject({ code: `OCTOPII_${code}` });
  });

  it("leaves room for a command among more live queries than a connection has calls", async () => {
    const { client, world, run } = await start(createHandWritten);
    let runs = 0;
    onQuery = () => void runs++;
    const all = Array.from({ length: 4_200 }, (_, at) =>
      collect(client.live(Buffer.from(`${at}`))),
    );
    await world.runUntil(() => runs > 0);
    await run(client.propose(request));
    expect(runs).toBeLessThan(500);
    await world.runUntil(() => all.every(({ values }) => values.at(-1)?.length === 1));
  });

  it.each([1, 2, 3, 4])("never goes backwards under random faults (seed %i)", async (seed) => {
    const cluster = await start(counter.create, { seed, simulation: {} });
    const { client, world, run } = cluster;
    const { random } = world.process("faults");
    const { values } = collect(counter.live(client, "read"));
    for (let round = 0; round < 12; round++) {
      const id = 1 + (random.uint32() % 3);
      const others = members.filter((one) => one.id !== id).map((one) => `n${one.id}`);
      const fault = random.uint32() % 3;
      if (fault === 0) cluster.crash(id);
      else world.network.partition([`n${id}`], fault === 1 ? others : ["client"]);
      for (let count = 0; count < 4; count++) {
        void counter
          .client(cluster.node((id % 3) + 1))
          .add()
          .catch(() => undefined);
        await world.runFor(random.uint32() % 500);
      }
      world.network.heal();
      if (fault === 0) await cluster.start(id);
    }
    await world.runFor(10_000);
    expect(values.length).toBeGreaterThan(10);
    expect(values).toEqual([...new Set(values)].sort((a, b) => a - b));
    expect(values.at(-1)).toBe(await run(counter.client(client).read()));
  });
});

describe.each(["query", "live"])("%s() on a member that goes silent", (method) => {
  /** The first run silences the leader. Later ones call `repeat`. */
  async function read(create: () => StateMachine, repeat = (): void => undefined) {
    const watched: boolean[] = [];
    const { watchdog, isWatched } = createWatchdogSpy();
    const cluster = await start(create, { dependencies: { runContained: watchdog } });
    const { client, world, run } = cluster;
    onQuery = () => {
      watched.push(isWatched());
      if (watched.length === 1) cluster.isolateLeader();
      else if (isWatched()) repeat();
    };
    const call = async (): Promise<unknown> => {
      const isTyped = create === counter.create;
      if (method === "query")
        return isTyped ? counter.client(client).read() : client.query(request);
      return (await (isTyped ? counter.live(client, "read") : client.live(request)).next()).value;
    };
    const startedAt = world.now();
    const result = await run(call().catch((error) => error.code));
    expect(world.now() - startedAt).toBeLessThan(1_500);
    return { result, repeats: watched.slice(1) };
  }

  it("repeats a typed query under the watchdog", async () => {
    expect(await read(counter.create)).toEqual({ result: 0, repeats: [true] });
  });

  it("stops a typed query that hangs the next member", async () => {
    const outcome = await read(counter.create, () => {
      for (;;);
    });
    expect(outcome).toEqual({ result: "OCTOPII_HANDLER_FAILED", repeats: [true] });
  });

  it("repeats a hand-written query only if it is live, under the watchdog", async () => {
    expect(await read(createHandWritten)).toEqual(
      method === "live"
        ? { result: new Uint8Array(), repeats: [true] }
        : { result: "OCTOPII_TIMEOUT", repeats: [] },
    );
  });
});

it("uses the watchdog for a query that a member forwards to the leader, but not an ordinary one", async () => {
  let watched = 0;
  const watchdog = (work: () => unknown) => {
    watched++;
    return work();
  };
  const newer = define(2);
  const cluster = await start(newer.create, { dependencies: { runContained: watchdog } });
  const { id } = await cluster.restart(cluster.follower().id, counter.create);
  await cluster.agreeOnLeader();
  const host = cluster.world.process("pinned");
  const client = createClient({ addresses: [`n${id}:7000`] }, getSystem(host));
  watched = 0;
  expect([await cluster.run(counter.client(client).release()), watched]).toEqual([1, 0]);
  expect([await cluster.run(newer.client(client).release()), watched]).toEqual([2, 1]);
});

it("uses the watchdog for only the first run after a member was lost, for three election timeouts", async () => {
  const limits: number[] = [];
  const runContained = (work: () => unknown, limitMs: number) => {
    limits.push(limitMs);
    return work();
  };
  const settings = { options: defaultTiming, dependencies: { runContained } };
  const { client, world, run, add, isolateLeader } = await start(counter.create, settings);
  const all = Array.from({ length: 20 }, () => collect(counter.live(client, "read")));
  await add();
  await world.runFor(2_200);
  expect(limits).toEqual([]);
  isolateLeader();
  await world.runFor(5_000);
  await run(counter.client(client).add());
  await world.runFor(3_000);
  expect(limits).toEqual([3_000]);
  expect(all.map(({ values }) => values.at(-1))).toEqual(all.map(() => 2));
});

it("shares a run among equal queries, but not with a caller that has lost its permission", async () => {
  let isAllowed = true;
  const { client, world, add, leader } = await start(counter.create, {
    dependencies: { authorize: (_peer, operation) => isAllowed || operation !== "query" },
  });
  await add();
  const all = [client, client, leader()].map((target) => collect(counter.live(target, "read")));
  await world.runFor(200);
  let runs = 0;
  onQuery = () => void runs++;
  await add();
  await world.runFor(100);
  expect(runs).toBe(1);
  isAllowed = false;
  await add();
  await world.runFor(100);
  expect(all.map(({ values }) => values.join())).toEqual(["1,2", "1,2", "1,2,3"]);
});

/** Starts a cluster whose state is the number of commands. */
function startWithQuery(
  query: (count: number, request: Uint8Array) => Uint8Array | Promise<Uint8Array>,
  settings?: ClusterSettings,
) {
  const create = (): StateMachine => {
    let count = 0;
    return { apply: () => Uint8Array.of(++count), query: (bytes) => query(count, bytes) };
  };
  return start(create, settings);
}

it("follows a result that changes without a write, on a client and on a node", async () => {
  let time = 0;
  const { client, world, follower } = await startWithQuery(() => Uint8Array.of(time));
  const all = [client, follower()].map((target) => collect(target.live(request)));
  await world.runFor(5_000);
  time = 1;
  await world.runFor(1_100);
  expect(all.map(({ values }) => values.join())).toEqual(["0,1", "0,1"]);
});

it("spends a quarter of the time on reruns under writes, and under 5 % without", async () => {
  let spentMs = 0;
  const cluster = await startWithQuery(async (count): Promise<Uint8Array> => {
    spentMs += 100;
    await cluster.sleep(100);
    return Uint8Array.of(count);
  });
  const { client, world, run, leader } = cluster;
  collect(client.live(request));
  for (const endsAt = world.now() + 4_000; world.now() < endsAt; await world.runFor(20))
    await run(leader().propose(request));
  expect(spentMs).toBeLessThanOrEqual(1_100);
  await world.runFor(3_000);
  spentMs = 0;
  await world.runFor(20_000);
  expect(spentMs).toBeGreaterThan(0);
  expect(spentMs).toBeLessThan(1_000);
});

it("delivers a result before a long round has ended, and starves no query", async () => {
  const cluster = await startWithQuery(async (count): Promise<Uint8Array> => {
    await cluster.sleep(20);
    return Uint8Array.of(count);
  });
  const { client, world, run, leader } = cluster;
  const queries = Array.from({ length: 160 }, (_, id) => collect(client.live(Uint8Array.of(id))));
  const countUpdated = () => queries.filter(({ values }) => values.length > 1).length;
  await world.runFor(3_000);
  await run(leader().propose(request));
  await world.runFor(300);
  expect(countUpdated()).toBeGreaterThan(0);
  expect(countUpdated()).toBeLessThan(160);
  for (const endsAt = world.now() + 2_000; world.now() < endsAt; await world.runFor(20))
    await run(leader().propose(request));
  expect(countUpdated()).toBe(160);
});

it("answers an asynchronous query that takes longer than a poll", async () => {
  const cluster = await startWithQuery(async (count): Promise<Uint8Array> => {
    await cluster.sleep(5_000);
    return Uint8Array.of(count);
  });
  const { values } = collect(cluster.client.live(request));
  await cluster.world.runFor(5_200);
  expect(values.join()).toBe("0");
});

it("spreads large results over several polls, and fails only one that is too large", async () => {
  const { client, run } = await startWithQuery((_, [size = 0]) => new Uint8Array(size * 1_000), {
    options: { maxEntryBytes: 65_536 },
  });
  const sizes = [60, 61, 200, 62, 63].map((size) =>
    client
      .live(Uint8Array.of(size))
      .next()
      .then(
        ({ value }) => value.length / 1_000,
        ({ code }) => code,
      ),
  );
  expect(await run(Promise.all(sizes))).toEqual([60, 61, "OCTOPII_TOO_LARGE", 62, 63]);
});

it("yields no result of a member that lags behind an acknowledged write", async () => {
  const { world, add, follower, nodes } = await start();
  const { id } = follower();
  const others = nodes.filter((node) => node.id !== id).map((node) => `n${node.id}`);
  const client = createClient({ addresses: [`n${id}:7000`] }, getSystem(world.process("pinned")));
  world.network.partition([`n${id}`], others);
  await add();
  const { values } = collect(counter.live(client, "read"));
  await world.runFor(500);
  world.network.heal();
  await world.runUntil(() => values.length > 0);
  expect(values).toEqual([1]);
});

it("returns a new live query's first result without waiting for the next poll", async () => {
  const { client, run, world } = await start();
  const startedAt = world.now();
  for (let i = 0; i < 10; i++) {
    const results = counter.live(client, "read");
    expect(await run(results.next())).toEqual({ done: false, value: 0 });
    await run(Promise.resolve(results.return?.()));
  }
  // Polls for changes are 50 ms apart.
  expect(world.now() - startedAt).toBeLessThan(150);
});

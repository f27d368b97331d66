// The default call of a typed machine, tested through the public API only.
import { concatBytes } from "@octopii/common";
import {
  asClient,
  type ClusterSettings,
  getSystem,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  type CallOptions,
  createClient,
  defineStateMachine,
  recoverCluster,
  restoreBackup,
} from "../../src/index.ts";

const mebibyte = 1024 * 1024;
const patient = { timeoutMs: 50_000 };

const defineCounter = (release: number) =>
  defineStateMachine({
    name: "counter",
    release,
    state: { total: 0, marks: new Map<number, number>() },
    commands: {
      add: (state, amount: number) => (state.total += amount),
      mark({ marks }, id: number) {
        marks.set(id, (marks.get(id) ?? 0) + 1);
      },
      addAndReturn(state, bytes: number) {
        state.total += 1;
        return new Uint8Array(bytes).fill(7);
      },
    },
    queries: { getTotal: ({ total }) => total, getMarks: ({ marks }) => marks },
  });
const counter = defineCounter(1);
type Target = Parameters<typeof counter.client>[0];

const repeat = <T>(length: number, call: () => Promise<T>) =>
  Promise.all(Array.from({ length }, call));
const getError = (call: Promise<unknown>) =>
  call.then(
    () => null,
    (error) => error,
  );

async function start(settings: ClusterSettings = {}, create = counter.create) {
  const cluster = await startCluster(create, settings);
  const { world, run, sleep } = cluster;
  const addresses = cluster.getOptions(1).members.map(({ address }) => address);
  let clientCount = 0;
  function connect() {
    const host = world.process(`client${clientCount++}`, { identity: asClient() });
    return createClient({ addresses }, getSystem(host));
  }
  const getTotal = async () => run(counter.client(await cluster.elect()).getTotal());
  async function takeBackup(): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    const stream = new WritableStream({ write: (chunk) => void chunks.push(chunk) });
    await run(cluster.leader().backup(stream));
    return concatBytes(chunks);
  }

  /** Keeps writing. The returned function stops, checks each call, and returns the errors. */
  function startWriting(targets: Target[], options: CallOptions = {}) {
    const calls: ReturnType<typeof getError>[] = [];
    let isWriting = true;
    const writers = [...targets, ...targets].map(async (target) => {
      while (isWriting) {
        calls.push(getError(counter.client(target).mark(calls.length, options)));
        await Promise.all([calls.at(-1), sleep(15)]);
      }
    });
    return async () => {
      isWriting = false;
      await run(Promise.all(writers));
      await world.runFor(1_000);
      const marks = await run(counter.client(await cluster.elect()).getMarks());
      const errors = await Promise.all(calls);
      for (const [id, error] of errors.entries()) {
        const allowed = error?.outcome === "unknown" ? [0, 1] : [error === null ? 1 : 0];
        expect(allowed, `Call ${id}: ${error}`).toContain(marks.get(id) ?? 0);
      }
      expect(marks.size).toBeGreaterThan(10);
      return errors.filter((error) => error !== null);
    };
  }
  return { ...cluster, connect, getTotal, takeBackup, startWriting };
}

describe.each([1, 2, 3])("a counter stays exact (seed %i)", (seed) => {
  it.each(["crash", "isolation"])("and no call fails after a leader's %s", async (fault) => {
    const cluster = await start({ seed });
    const { world, connect, nodes } = cluster;
    const followers = nodes.filter((node) => !node.isLeader);
    const stop = cluster.startWriting([...followers, connect(), connect(), connect()]);
    await world.runFor(300 + seed);
    if (fault === "crash") cluster.crash(cluster.leader().id);
    else cluster.isolateLeader();
    expect(await cluster.run(counter.client(connect()).add(2))).toBe(2);
    await world.runFor(2_000);
    world.network.heal();
    expect(await stop()).toEqual([]);
  });

  it("through repeated partitions and deadlines", async () => {
    const { world, nodes, connect, startWriting, elect, isolateLeader } = await start({ seed });
    const stop = startWriting([...nodes, connect(), connect()], { timeoutMs: 400 * seed });
    for (let round = 0; round < 5; round++) {
      await world.runFor(200);
      await elect();
      isolateLeader();
      await world.runFor(400 * round);
      world.network.heal();
    }
    expect(await stop()).not.toEqual([]);
  });

  it("and no call fails in a rolling deploy, not even a first one", async () => {
    const { world, run, connect, startWriting, restart, getTotal } = await start({ seed });
    const next = defineCounter(2);
    const stop = startWriting([connect(), connect()]);
    const firstCalls = [];
    for (const id of [1, 2, 3]) {
      await world.runFor(400);
      firstCalls.push(counter.client(connect()).add(1), next.client(connect()).add(1));
      firstCalls.push(next.client(await restart(id, next.create)).add(1));
    }
    await run(Promise.all(firstCalls));
    expect(await stop()).toEqual([]);
    expect(await getTotal()).toBe(9);
  });
});

describe.each(["leader", "follower", "connect"] as const)("a call through %s()", (place) => {
  async function startCalls(...settings: Parameters<typeof start>) {
    const cluster = await start(...settings);
    const target = cluster[place]();
    return { ...cluster, target, calls: counter.client(target) };
  }

  it("succeeds in a burst of 20,000", async () => {
    const { run, calls, getTotal } = await startCalls();
    expect(new Set(await run(repeat(20_000, () => calls.add(1)))).size).toBe(20_000);
    expect(await getTotal()).toBe(20_000);
  });

  it("returns results that together exceed what the cluster keeps", async () => {
    const { run, calls, getTotal } = await startCalls();
    const results = await run(repeat(10, () => calls.addAndReturn(2 * mebibyte)));
    for (const result of results) expect([result.length, result.at(-1)]).toEqual([2 * mebibyte, 7]);
    expect(await getTotal()).toBe(10);
  });

  it("succeeds within a short deadline", async () => {
    const { run, calls } = await startCalls();
    await run(calls.getTotal());
    expect(await run(calls.add(1, { timeoutMs: 45 }))).toBe(1);
  });

  it("does not share its deadline or abort with other first calls", async () => {
    const { run, calls, world, getTotal } = await startCalls();
    for (const id of [1, 2, 3]) world.network.isolate(`n${id}`);
    const controller = new AbortController();
    const aborted = getError(calls.add(0, { signal: controller.signal }));
    const short = getError(calls.add(0, { timeoutMs: 20 }));
    const other = calls.add(1);
    const late = getError(calls.add(0, { timeoutMs: 20 }));
    controller.abort(new Error("Aborted"));
    const errors = world.runUntilSettled(Promise.all([aborted, short, late]), { withinMs: 30 });
    const expired = { code: expect.stringMatching(/TIMEOUT|UNAVAILABLE/) };
    expect(await errors).toMatchObject([controller.signal.reason, expired, expired]);
    world.network.heal();
    expect(await run(other)).toBe(1);
    expect(await getTotal()).toBe(1);
  });

  it("is refused under a full quota, and blocks no later call", async () => {
    let dataBytes = mebibyte;
    const create = () => Object.assign(counter.create(), { getDataBytes: () => dataBytes });
    const { run, calls, world } = await startCalls({ options: { maxDataBytes: mebibyte } }, create);
    for (const error of await run(repeat(1_100, () => getError(calls.add(1)))))
      expect(error).toMatchObject({ code: "OCTOPII_NO_SPACE", outcome: "failed" });
    dataBytes = 0;
    await world.runFor(3_000);
    expect(await run(calls.add(1))).toBe(1);
  });

  it("writes nothing to the log if it only reads", async () => {
    const cluster = await start();
    // A new cluster logs its initial state, with or without a call.
    await cluster.world.runUntil(() => cluster.leader().status().stateVersion === 1);
    const { lastIndex } = cluster.leader().status();
    await cluster.run(counter.client(cluster[place]()).getTotal());
    await cluster.world.runFor(1_000);
    expect(cluster.leader().status().lastIndex).toBe(lastIndex);
  });
});

describe.each(["leader", "follower"] as const)("a %s that closes", (place) => {
  it.each([
    { earlier: 0, pending: 1 },
    { earlier: 1, pending: 3_000 },
  ])("completes $pending calls after $earlier earlier ones", async ({ earlier, pending }) => {
    const cluster = await start();
    const node = cluster[place]();
    const add = () => counter.client(node).add(1);
    await cluster.run(repeat(earlier, add));
    await cluster.run(Promise.all([repeat(pending, add), node.close()]));
    const refusal = await cluster.run(getError(add()));
    expect(refusal).toMatchObject({ code: "OCTOPII_CLOSED", outcome: "failed" });
    expect(await cluster.getTotal()).toBe(earlier + pending);
  });
});

describe("clients that outlive their sessions", () => {
  it("continue beside new clients after a restore", async () => {
    const cluster = await start({ size: 1 });
    const { run, connect, world } = cluster;
    const [early, late] = [counter.client(connect()), counter.client(connect())];
    await run(early.add(1));
    const backup = await cluster.takeBackup();
    await run(repeat(5_000, () => early.add(1)));
    await run(late.add(1));
    cluster.wipe(1);
    cluster.tamper(1, (image) => image.set("/in.backup", backup));
    await run(restoreBackup("/in.backup", cluster.getOptions(1), cluster.getProcess(1).restart()));
    await cluster.start(1);
    await world.runFor(3_000);
    const all = [counter.client(connect()), late, early, counter.client(connect())];
    for (const [at, calls] of [...all, ...all].entries())
      expect(await run(calls.add(1))).toBe(at + 2);
  });

  it("continue beside new clients after a forced recovery from a stale node", async () => {
    const cluster = await start();
    const { run, connect, world } = cluster;
    const [early, late] = [counter.client(connect()), counter.client(connect())];
    await run(early.add(1));
    await world.runFor(500);
    const { id } = cluster.follower();
    cluster.crash(id);
    await run(Promise.all([late.add(1), early.add(1)]));
    cluster.crash(...cluster.nodes.map((node) => node.id));
    await run(recoverCluster(cluster.getOptions(id), cluster.getProcess(id).restart()));
    await cluster.start(id);
    await world.runFor(3_000);
    const all = [counter.client(connect()), late, early, counter.client(connect())];
    for (const [at, calls] of [...all, ...all].entries())
      expect(await run(calls.add(1))).toBe(at + 2);
  });

  it("lose no call to 10,000 clients that write once, and the snapshot stays bounded", async () => {
    const { run, connect, startWriting, takeBackup } = await start({ size: 1 });
    const evicted = counter.client(connect());
    await run(evicted.add(1));
    const stop = startWriting([connect()]);
    async function writeOnce(): Promise<void> {
      const client = connect();
      await counter.client(client).add(1);
      await client.close();
    }
    async function measureAfter5000(): Promise<number> {
      for (let round = 0; round < 50; round++) await run(repeat(100, writeOnce));
      return (await takeBackup()).length;
    }
    const halfwayBytes = await measureAfter5000();
    expect(await measureAfter5000()).toBeLessThan(1.2 * halfwayBytes);
    expect(await stop()).toEqual([]);
    expect(Math.max(...(await run(repeat(10, () => evicted.add(1)))))).toBe(10_011);
  });
});

it("fails no steady call during a flood of results, and bounds the snapshot", async () => {
  const { run, connect, world, startWriting, takeBackup, getTotal } = await start({ size: 1 });
  const stop = startWriting([connect()]);
  await world.runFor(200);
  const flooder = counter.client(connect());
  await run(repeat(400, () => flooder.addAndReturn(100_000, patient)));
  expect(await stop()).toEqual([]);
  expect(await getTotal()).toBe(400);
  expect((await takeBackup()).length).toBeLessThan(17 * mebibyte);
});

import { describe, expect, test } from "vitest";
import { createSimulation, type LinkOptions, type World } from "../../src/index.ts";
import { maxDatagramBytes } from "../../src/network/datagram-socket.ts";

/** Creates three machines and records each datagram that they receive, with its arrival time. */
function createHarness(seed: number | string, network: LinkOptions = {}) {
  const world = createSimulation({ seed, network });
  const received: {
    readonly to: string;
    readonly from: string;
    readonly byte: number;
    readonly time: number;
  }[] = [];
  for (const name of ["a", "b", "c"]) {
    world.process(name).datagrams.onDatagram = (bytes, from) => {
      received.push({ to: name, from, byte: bytes[0] ?? -1, time: world.now() });
    };
  }
  const send = (from: string, to: string, byte = 0): void =>
    world.process(from).datagrams.send(to, new Uint8Array([byte]));
  const routes = (): string[] => received.splice(0).map(({ from, to }) => from + to);
  return { world, received, send, routes };
}

function sendAll({ send }: { send: (from: string, to: string) => void }): void {
  for (const from of "abc") for (const to of "abc") if (from !== to) send(from, to);
}

async function probeRoutes(harness: ReturnType<typeof createHarness>): Promise<string[]> {
  sendAll(harness);
  await harness.world.runFor(1_000);
  return harness.routes().sort();
}

const all = ["ab", "ac", "ba", "bc", "ca", "cb"];

describe("links", () => {
  test("delays and reorders messages", async () => {
    const { world, received, send } = createHarness(1, { minDelayMs: 5, meanDelayMs: 20 });
    for (let byte = 0; byte < 200; byte += 1) send("a", "b", byte);
    await world.runFor(2_000);
    expect(received).toHaveLength(200);
    const delays = received.map(({ time }) => time);
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(5);
    const mean = delays.reduce((sum, delay) => sum + delay, 0) / delays.length;
    expect(mean).toBeGreaterThan(20);
    expect(mean).toBeLessThan(30);
    expect(received.map(({ byte }) => byte)).not.toEqual(
      [...received].map(({ byte }) => byte).sort((x, y) => x - y),
    );
  });

  test("loses and duplicates messages at the configured rates", async () => {
    const { world, received, send } = createHarness(2, {
      lossPerMillion: 100_000,
      duplicatePerMillion: 200_000,
    });
    for (let count = 0; count < 2_000; count += 1) send("a", "b");
    await world.runFor(1_000);
    const { sent, lost, duplicated, delivered } = world.network.counts;
    expect(sent).toBe(2_000);
    expect(Math.abs(lost - 200)).toBeLessThan(60);
    expect(Math.abs(duplicated - 360)).toBeLessThan(80);
    expect(received).toHaveLength(sent - lost + duplicated);
    expect(delivered).toBe(received.length);
  });

  test("keeps arrival times unchanged when other faults are disabled", async () => {
    const arrivals = async (options: LinkOptions) => {
      const { world, received, send } = createHarness(3, { meanDelayMs: 10, ...options });
      for (let byte = 0; byte < 100; byte += 1) send("a", "b", byte);
      await world.runFor(1_000);
      return new Map(received.toReversed().map(({ byte, time }) => [byte, time]));
    };
    const lossy = await arrivals({ lossPerMillion: 300_000, duplicatePerMillion: 300_000 });
    const clean = await arrivals({});
    expect(clean.size).toBe(100);
    expect(lossy.size).toBeLessThan(90);
    for (const [byte, time] of lossy) expect(clean.get(byte)).toBe(time);
  });

  test("configures each link separately and keeps links independent", async () => {
    const arrivals = async (noise: number) => {
      const { world, received, send } = createHarness(4, { meanDelayMs: 5 });
      world.network.configureLink("a", "b", { minDelayMs: 100 });
      for (let count = 0; count < noise; count += 1) send("c", "b");
      for (let byte = 0; byte < 20; byte += 1) send("a", "b", byte);
      await world.runFor(1_000);
      return received.filter(({ from }) => from === "a").map(({ time }) => time);
    };
    const quiet = await arrivals(0);
    expect(Math.min(...quiet)).toBeGreaterThanOrEqual(100);
    expect(await arrivals(50)).toEqual(quiet);
  });

  test("copies datagrams on send and on delivery, and limits their size", async () => {
    const { world } = createHarness(5, { duplicatePerMillion: 1_000_000 });
    const arrived: Uint8Array[] = [];
    world.process("b").datagrams.onDatagram = (bytes) => {
      arrived.push(bytes.slice());
      bytes.fill(0);
    };
    const bytes = Buffer.from([1, 2, 3]);
    world.process("a").datagrams.send("b", bytes);
    bytes.fill(9);
    await world.runFor(100);
    expect(arrived).toEqual([new Uint8Array([1, 2, 3]), new Uint8Array([1, 2, 3])]);
    expect(() =>
      world.process("a").datagrams.send("b", new Uint8Array(maxDatagramBytes + 1)),
    ).toThrow(RangeError);
    world.process("a").datagrams.send("unknown-host", bytes);
    await world.runFor(100);
  });
});

describe("partitions", () => {
  test("separates groups until healed", async () => {
    const harness = createHarness(1);
    const partition = harness.world.network.partition(["a"], ["b", "c"]);
    expect(harness.world.network.reachable("a", "b")).toBe(false);
    expect(await probeRoutes(harness)).toEqual(["bc", "cb"]);
    partition.heal();
    partition.heal();
    expect(await probeRoutes(harness)).toEqual(all);
  });

  test("does not affect hosts in no group", async () => {
    const harness = createHarness(2);
    harness.world.network.partition(["a"], ["b"]);
    expect(await probeRoutes(harness)).toEqual(["ac", "bc", "ca", "cb"]);
  });

  test("supports one-way and overlapping faults", async () => {
    const harness = createHarness(3);
    const inbound = harness.world.network.isolate("a", "in");
    expect(await probeRoutes(harness)).toEqual(["ab", "ac", "bc", "cb"]);
    const outbound = harness.world.network.isolate("a", "out");
    expect(await probeRoutes(harness)).toEqual(["bc", "cb"]);
    inbound.heal();
    expect(await probeRoutes(harness)).toEqual(["ba", "bc", "ca", "cb"]);
    outbound.heal();
    harness.world.network.cut("b", "c");
    expect(await probeRoutes(harness)).toEqual(["ab", "ac", "ba", "ca", "cb"]);
    harness.world.network.isolate("c");
    harness.world.network.heal();
    expect(await probeRoutes(harness)).toEqual(all);
  });

  test("applies to hosts created later, but not to loopback messages", async () => {
    const harness = createHarness(4);
    harness.world.network.isolate("late");
    harness.world.process("late").datagrams.onDatagram = (_, from) =>
      harness.world.note("late", "from", from);
    const hash = harness.world.traceHash();
    harness.send("a", "late");
    expect(harness.world.network.counts.cut).toBe(1);
    harness.world.process("late").datagrams.send("late", new Uint8Array(1));
    await harness.world.runFor(10);
    expect(harness.world.network.counts.delivered).toBe(1);
    expect(harness.world.traceHash()).not.toBe(hash);
  });

  test("drops messages in flight", async () => {
    const harness = createHarness(5, { minDelayMs: 50 });
    sendAll(harness);
    await harness.world.runFor(10);
    harness.world.network.partition(["a"], ["b", "c"]);
    await harness.world.runFor(1_000);
    expect(harness.routes().sort()).toEqual(["bc", "cb"]);
    expect(harness.world.network.counts.cut).toBe(4);
  });

  test("splits hosts into halves depending on the seed", async () => {
    const shapes = new Set<string>();
    for (let seed = 0; seed < 20; seed += 1) {
      const harness = createHarness(seed);
      harness.world.network.splitInHalves(["a", "b", "c"], harness.world.random.fork("split"));
      const routes = await probeRoutes(harness);
      expect(routes).toHaveLength(2);
      shapes.add(routes.join());
    }
    expect(shapes).toEqual(new Set(["ab,ba", "ac,ca", "bc,cb"]));
  });
});

test("holds new and in-flight messages during a clog, and delivers them on heal", async () => {
  const harness = createHarness(6, { minDelayMs: 10 });
  harness.send("a", "b");
  await harness.world.runFor(5);
  const clog = harness.world.network.clog("a", "b");
  harness.send("a", "b");
  harness.send("a", "c");
  await harness.world.runFor(5_000);
  expect(harness.routes()).toEqual(["ac"]);
  clog.heal();
  await harness.world.runFor(5_000);
  expect(harness.routes()).toEqual(["ab", "ab"]);
});

test("changes the trace hash on a fault but not on reading counters", async () => {
  const hash = async (body: (world: World) => void) => {
    const { world } = createHarness(7);
    body(world);
    await world.runFor(1);
    return world.traceHash();
  };
  const calm = await hash(() => undefined);
  expect(await hash((world) => world.network.isolate("a"))).not.toBe(calm);
  expect(await hash((world) => void world.network.counts.sent)).toBe(calm);
});

import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";
import { createContent, mib, readAll, sha256, startFiles } from "./support.ts";

const dependencies = { allowFileClients: true };
const small = createContent(100);
const medium = createContent(100_000);
const large = createContent(2 * mib + 17, 1);

async function setUp(caller: string, settings = {}) {
  const cluster = await startFiles({ dependencies, ...settings });
  const client = cluster.connect();
  await cluster.run(client.files.list());
  await cluster.world.runFor(500);
  const served = caller === "follower" ? cluster.follower() : cluster.leader();
  /** Resolves with the result or the error of `work`, and the time that it took. */
  const measure = async (work: Promise<unknown>) => {
    const startedAt = cluster.world.now();
    const result = await cluster.run(work.catch((error: unknown) => error));
    return { result, ms: cluster.world.now() - startedAt };
  };
  async function* trickle(content: Buffer, durationMs: number) {
    for (let at = 0; at < content.length; at += 64 * 1024) {
      yield content.subarray(at, at + 64 * 1024);
      await cluster.sleep((durationMs * 64 * 1024) / content.length);
    }
  }
  const { files } = caller === "client" ? client : served;
  return { ...cluster, served, files, measure, trickle };
}

describe.each(["leader", "follower", "client"])("transfers on a %s", (caller) => {
  it("runs a put at once beside hundreds of stalled and trickling ones", async () => {
    const { files, world, measure, sleep } = await setUp(caller);
    async function* stall(trickles: boolean) {
      yield medium;
      while (trickles) yield await sleep(300).then(() => small);
      await new Promise(() => undefined);
    }
    for (let at = 0; at < 270; at++) files.put(`${at}`, stall(at < 140)).catch(() => undefined);
    await world.runFor(1_000);
    const { result, ms } = await measure(files.put("f", medium));
    expect(result).toMatchObject({ size: medium.length });
    expect(ms).toBeLessThan(500);
  });

  it("outlasts its timeout while it waits for its source", async () => {
    const { files, run, trickle } = await setUp(caller);
    const put = files.put("f", trickle(large.subarray(0, 200_000), 6_000), { timeoutMs: 500 });
    expect(await run(put)).toMatchObject({ size: 200_000 });
  });

  it.each([small, large])("ends at its timeout without a quorum (%#)", async (content) => {
    const { files, served, nodes, crash, measure, world } = await setUp(caller);
    crash(...nodes.filter((one) => one !== served).map(({ id }) => id));
    await world.runFor(3_000);
    const { result, ms } = await measure(files.put("f", content, { timeoutMs: 2_500 }));
    expect(result).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
    expect(ms).toBeLessThan(3_000);
  });

  it("ends at its timeout if its node's disk hangs", async () => {
    const { files, served, getProcess, measure, world, listCopies } = await setUp(caller);
    getProcess(served.id).disk.stall(8_000);
    const { result, ms } = await measure(files.put("f", large, { timeoutMs: 1_000 }));
    expect(result).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "failed" });
    expect(ms).toBeLessThan(1_500);
    await world.runFor(9_000);
    expect(listCopies(served.id)).toEqual([]);
  });

  it.each([
    ["detached", (bytes: Uint8Array<ArrayBuffer>) => bytes.buffer.transfer()],
    ["resized", (bytes: Uint8Array<ArrayBuffer>) => bytes.buffer.resize(mib)],
    ["modified", (bytes: Uint8Array<ArrayBuffer>) => bytes.fill(7)],
  ])("publishes nothing if a large buffer is %s during the call", async (change, apply) => {
    const { files, run } = await setUp(caller);
    const bytes = new Uint8Array(new ArrayBuffer(large.length, { maxByteLength: large.length }));
    const put = files.put("f", bytes);
    apply(bytes);
    const error = { code: "OCTOPII_INVALID_INPUT", message: expect.stringContaining(change) };
    await expect(run(put)).rejects.toMatchObject({ ...error, outcome: "failed" });
    expect(await run(files.list())).toEqual([]);
  });

  it.each([100_000, 200_000])("publishes nothing if %i bytes are modified", async (size) => {
    const { files, run } = await setUp(caller);
    await run(files.put("first", large.subarray(0, size)));
    const bytes = new Uint8Array(size);
    const put = files.put("f", bytes);
    bytes.fill(7);
    await expect(run(put)).rejects.toMatchObject({ code: "OCTOPII_INVALID_INPUT" });
    expect(await run(files.stat("f"))).toBeUndefined();
  });

  it("stores a small buffer as it was at the call, and refuses a detached one", async () => {
    const { files, run } = await setUp(caller);
    const bytes = new Uint8Array(small);
    const put = files.put("f", bytes);
    bytes.buffer.transfer();
    expect(await run(put)).toMatchObject({ checksum: sha256(small) });
    await expect(run(files.put("f", bytes, { replace: true }))).rejects.toThrow("detached");
  });

  it("finishes a put and a read of three seconds while their node closes", async () => {
    const { files, run, served, world, trickle, sleep, settle } = await setUp(caller);
    await run(files.put("old", large));
    await settle();
    const stream = await run(files.open("old"));
    const read = Array.fromAsync(stream, (chunk: Buffer) => sleep(80).then(() => chunk));
    const put = files.put("new", trickle(large, 3_000));
    await world.runFor(200);
    const [info, chunks] = await run(Promise.all([put, read, served.close()]));
    expect([info.checksum, sha256(Buffer.concat(chunks))]).toEqual([sha256(large), sha256(large)]);
  });

  it("closes at once beside a paused download, which can then continue", async () => {
    const { files, run, served, world, measure, settle } = await setUp(caller);
    await run(files.put("f", large));
    await settle();
    const stream = await run(files.open("f"));
    await world.runFor(1_500);
    expect((await measure(served.close())).ms).toBeLessThan(500);
    expect(sha256(Buffer.concat(await run(stream.toArray())))).toBe(sha256(large));
  });

  it("fails only a stream that needs more than five seconds after close()", async () => {
    const { files, served, world, measure, trickle } = await setUp(caller);
    const put = files.put("f", trickle(large, 20_000)).catch((error: unknown) => error);
    await world.runFor(1_000);
    const { result, ms } = await measure(served.close());
    expect([result, Math.floor(ms / 1_000)]).toEqual([undefined, 5]);
    expect((await measure(put)).result).toMatchObject({ outcome: "failed" });
  });
});

describe("a client's put", () => {
  it("moves a new stream past a node that is closing", async () => {
    const { files, run, served, world, trickle } = await setUp("client");
    served.files.put("slow", trickle(large, 4_000)).catch(() => undefined);
    const closing = served.close();
    await world.runFor(1);
    expect(await run(files.put("f", trickle(large, 100)))).toMatchObject({
      checksum: sha256(large),
    });
    await run(closing);
  });

  it.each(["pause", "crash"] as const)(
    "moves before its end is sent, after a %s",
    async (fault) => {
      const { files, run, served, getProcess } = await setUp("client");
      getProcess(served.id)[fault]();
      const source = new PassThrough();
      source.end(medium);
      const puts = [files.put("a", large), files.put("b", source)];
      expect((await run(Promise.all(puts))).map(({ size }) => size)).toEqual([
        large.length,
        100_000,
      ]);
    },
  );

  it("is not resent after its end, and fails at its timeout if its node is frozen", async () => {
    const { files, run, served, getProcess, measure } = await setUp("client");
    getProcess(served.id).pause();
    const { result, ms } = await measure(files.put("f", small, { timeoutMs: 600 }));
    expect(result).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "unknown" });
    expect(ms).toBeLessThan(800);
    expect(await run(files.stat("f"))).toBeUndefined();
  });

  it("is known to have failed if no node was reachable", async () => {
    const { files, crash, world, measure } = await setUp("client");
    crash(1, 2, 3);
    await world.runFor(3_000);
    const { result, ms } = await measure(files.put("f", small, { timeoutMs: 2_000 }));
    expect(result).toMatchObject({ outcome: "failed" });
    expect(ms).toBeLessThan(2_500);
  });

  it("outlasts its timeout on a slow link", async () => {
    const { files, run, world } = await setUp("client");
    for (const node of ["n1", "n2", "n3"])
      world.network.configureLink("read-write-1", node, {
        bytesPerSecond: 125_000,
        minDelayMs: 70,
      });
    const puts = [1, 2, 3, 4].map((at) =>
      files.put(`${at}`, large.subarray(0, 300_000), { timeoutMs: 2_000 }),
    );
    expect(await run(Promise.all(puts))).toHaveLength(4);
  });
});

it("shares one rate limit among copies and downloads", async () => {
  const tuning = { shippingLane: { maxBytesPerSecond: 200_000 } };
  const { files, served, measure, settle } = await setUp("client", {
    size: 2,
    options: { tuning },
  });
  const names = ["a", "b", "c", "d"];
  const puts = Promise.all(names.map((name) => served.files.put(name, medium)));
  expect((await measure(puts)).ms).toBeGreaterThan(1_900);
  await settle();
  const reads = Promise.all(names.map((name) => readAll(files, name)));
  expect((await measure(reads)).ms).toBeGreaterThan(1_900);
});

it.each([200_000, 300_000])("lets a slow disk fall behind, and fetch later (%i)", async (size) => {
  const { files, run, follower, getProcess, settle, countCopies, world } = await setUp("leader");
  await run(files.put("first", medium));
  await settle();
  const { disk } = getProcess(follower().id);
  const before = disk.openFiles;
  // Only the copies need new names, so the log stays fast.
  disk.configure({ metadataLatency: { minMs: 5_000, meanMs: 5_000 } });
  let opens = 0;
  disk.faults.hook = (operation, path) => {
    if (operation === "open" && path.endsWith(".tmp")) opens++;
    return null;
  };
  for (let at = 0; at < 60; at++) await run(files.put(`${at}`, createContent(size, at)));
  await world.runFor(100);
  await world.runUntil(() => opens > 0);
  await world.runFor(4_000);
  expect(Math.max(opens, disk.openFiles - before)).toBeLessThanOrEqual(20);
  disk.configure({ metadataLatency: { minMs: 0, meanMs: 0.1 } });
  await settle();
  expect(countCopies()).toEqual([61, 61, 61]);
});

it("reads only one piece ahead of a paused reader", async () => {
  const { files, run, world } = await setUp("leader");
  await run(files.put("f", large));
  const stream = await run(files.open("f"));
  stream.read(0);
  await world.runFor(500);
  expect(stream.readableLength).toBe(64 * 1024);
});

it.each([
  [16, 300_000],
  [1, 4_000_000],
])("finishes %i puts of %i bytes over links of 1 Mbit/s between members", async (count, size) => {
  const { run, world, leader } = await startFiles({ simulation: { microtasks: "portable" } });
  const { files } = leader();
  await run(files.put("first", medium));
  for (const from of ["n1", "n2", "n3"])
    for (const to of ["n1", "n2", "n3"].filter((one) => one !== from))
      world.network.configureLink(from, to, { bytesPerSecond: 125_000, minDelayMs: 20 });
  const content = createContent(size);
  const puts = Promise.all(Array.from({ length: count }, (_, at) => files.put(`${at}`, content)));
  expect(await world.runUntilSettled(puts, { withinMs: 120_000 })).toHaveLength(count);
});

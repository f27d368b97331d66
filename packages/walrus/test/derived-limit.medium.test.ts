import type { FileSystem } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { beforeAll, describe, expect, it } from "vitest";
import { openWalrus, prepareWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow } from "./support/calls.ts";

const kib = 1024;
const entry = new Uint8Array(2 * kib);
const full = { code: "OCTOPII_WALRUS_FULL" };

beforeAll(prepareWalrus);

function createVolume(capacityBytes: number) {
  const world = createSimulation({ seed: 1 });
  const { disk, fileSystem, clock, scheduler, random } = world.process("n");
  const resize = (bytes: number): void => disk.configure({ capacityBytes: bytes });
  resize(capacityBytes);
  const run = <Value>(work: Promise<Value>): Promise<Value> => world.runUntilSettled(work);
  const open = (options: Partial<WalrusOptions> = {}): Promise<Walrus> =>
    run(
      openWalrus(
        { directory: "/data/queue", retention: "consumed", ...options },
        { fileSystem, clock, scheduler, random },
      ),
    );
  return { world, fileSystem, resize, run, open };
}

/** Appends until that fails, and returns the error. */
async function fill(log: Walrus, payload: Uint8Array = entry): Promise<unknown> {
  log.cursor("a", "worker");
  try {
    for (;;) await log.append("a", payload);
  } catch (error) {
    return error;
  }
}

/** Checkpoints each entry, and returns how many there were. */
async function drain(log: Walrus, topic = "a"): Promise<number> {
  const cursor = log.cursor(topic, "worker");
  const last = log.bounds(topic).next - 1;
  let count = 0;
  for await (const { index } of cursor.tail()) {
    await cursor.checkpoint(index);
    count += 1;
    if (index === last) break;
  }
  return count;
}

describe("a queue without maxDiskBytes", () => {
  it.each<[string, Partial<WalrusOptions>, Uint8Array]>([
    ["default options", {}, entry],
    ["entries that are shorter than a checkpoint", {}, new Uint8Array(8)],
    ["segments that are larger than the volume", { segmentBytes: 1024 * kib }, entry],
  ])("fills its volume, reopens and drains, with %s", async (_name, options, payload) => {
    const { open, run } = createVolume(128 * kib);
    const producer = await open(options);
    const message = expect.stringMatching(/free space of its volume.*set maxDiskBytes/);
    expect(await run(fill(producer, payload))).toMatchObject({ ...full, message });
    expect(producer.status().bytes).toBeGreaterThan(64 * kib);
    expect(producer.config.maxDiskBytes).toBeNull();
    const stored = producer.count("a");
    await run(producer.close());

    const consumer = await open(options);
    expect(await run(drain(consumer))).toBe(stored);
    expect(await run(consumer.append("a", payload))).toBe(stored + 1);
  });

  it("notices that the volume has lost space, and that it has regained it", async () => {
    const { open, resize, run } = createVolume(1024 * kib);
    const log = await open({ preallocateBytes: 0 });
    resize(256 * kib);
    expect(await run(fill(log))).toMatchObject(full);
    resize(1024 * kib);
    await expect(run(log.append("a", entry))).resolves.toBeGreaterThan(1);
  });

  it("admits a waiting append once the volume has space", async () => {
    const { open, resize, world } = createVolume(128 * kib);
    const log = await open({ whenFull: "wait" });
    const filling = follow(fill(log));
    await world.runFor(10_000);
    const stored = log.count("a");
    expect(filling.outcome).toBeNull();
    expect(log.status().waitingBytes).toBeGreaterThan(0);
    resize(256 * kib);
    await world.runFor(10_000);
    expect(log.count("a")).toBeGreaterThan(stored);
  });

  it("drains a volume that filled without a limit, although the producer starts first", async () => {
    const { open, resize, run } = createVolume(256 * kib);
    const unlimited = await open({ retention: "manual", segmentBytes: 64 * kib });
    expect(await run(fill(unlimited))).toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
    await run(unlimited.close());
    resize(272 * kib);
    const log = await open();
    expect(await run(fill(log))).toMatchObject(full);
    const stored = log.count("a");
    expect(await run(drain(log))).toBe(stored);
    expect(await run(log.append("a", entry))).toBe(stored + 1);
  });

  it("drains a segment whose remaining entries exceed the free space", async () => {
    const { open, resize, run } = createVolume(8192 * kib);
    const producer = await open({ preallocateBytes: 0 });
    for (let count = 0; count < 50; count += 1)
      for (const topic of ["a", "b"]) await run(producer.append(topic, entry));
    await run(producer.close());
    // Another program has taken most of the volume.
    resize(260 * kib);
    const log = await open();
    expect(await run(drain(log, "a"))).toBe(50);
    expect(await run(drain(log, "b"))).toBe(50);
    expect(await run(log.append("a", entry))).toBe(51);
  });

  it("evicts nothing because of the free space", async () => {
    const { open, run } = createVolume(128 * kib);
    const log = await open({ whenFull: "evict" });
    expect(await run(fill(log))).toMatchObject({ cause: { code: "ENOSPC" } });
    expect(log.bounds("a").first).toBe(1);
  });

  it.each<[string, NonNullable<FileSystem["getSpace"]>]>([
    ["fails", () => Promise.reject(new Error("ENOSYS"))],
    ["reports zeros", async () => ({ totalBytes: 0, freeBytes: 0 })],
  ])("has no limit if statfs %s", async (_name, getSpace) => {
    const { fileSystem, open, run } = createVolume(128 * kib);
    fileSystem.getSpace = getSpace;
    expect(await run(fill(await open()))).toMatchObject({ cause: { code: "ENOSPC" } });
  });
});

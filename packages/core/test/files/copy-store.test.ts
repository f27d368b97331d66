import { crc32 } from "node:zlib";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { CopyStore } from "../../src/files/disk/copy-store.ts";
import { createContent, mib, sha256 } from "./support.ts";

const tag = "0123456789abcdef";
const piece = 64 * 1024;

function setUp(minFreeBytes = 0) {
  const world = createSimulation({ seed: 1 });
  const { fileSystem, disk } = world.process("node");
  const run = <T>(work: Promise<T>) => world.runUntilSettled(work);
  const copies = new CopyStore({ directory: "/data", fileSystem, minFreeBytes });
  const describe = (content: Buffer, index = 1) => ({
    id: `${index}-${tag}`,
    size: content.length,
    checksum: sha256(content),
  });
  const write = (content: Buffer, index = 1) => copies.write(describe(content, index), [content]);
  const read = async (content: Buffer, start = 0, end = content.length, pieces = 1) =>
    Buffer.concat(
      await run(Array.fromAsync(copies.read(describe(content), start, end, () => pieces))),
    );
  const ready = run(fileSystem.makeDirectory("/data").then(() => fileSystem.syncDirectory("/")));
  return ready.then(() => ({ world, fileSystem, disk, run, copies, write, read }));
}

const path = `/data/blobs/00/1-${tag}`;

/** The layout without a table: each MiB is followed by its CRC. */
function encodeBlocks(content: Buffer): Buffer {
  const parts = [];
  for (let at = 0; at === 0 || at < content.length; at += mib) {
    const block = content.subarray(at, at + mib);
    const crc = Buffer.alloc(4);
    crc.writeUInt32LE(crc32(block, crc32(`${tag}/${at / mib}`)));
    parts.push(block, crc);
  }
  return Buffer.concat(parts);
}

describe.each([0, 1, piece, piece + 1, mib, mib + 1, 2 * mib + 3 * piece + 5])(
  "%i bytes",
  (size) => {
    const content = createContent(size);
    const blocks = encodeBlocks(content);

    it.each(["intact", "missing", "damaged"])(
      "read in any range, with a table that is %s",
      async (table) => {
        const { fileSystem, disk, run, write, read } = await setUp();
        await run(write(content));
        const stored = Buffer.from(disk.readDurable(path) as Uint8Array);
        expect(sha256(stored.subarray(0, blocks.length))).toBe(sha256(blocks));
        if (table === "missing")
          await run(
            fileSystem.open(path, { mode: "readWrite" }).then((one) => one.truncate(blocks.length)),
          );
        if (table === "damaged")
          for (let at = blocks.length; at < stored.length; at += 12) disk.flipByte(path, at);
        const offsets = [0, piece, mib - 1, mib + 5 * piece + 7, size].filter((at) => at <= size);
        for (const [turn, start] of offsets.entries())
          for (const end of offsets.filter((at) => at > start))
            expect(
              (await read(content, start, end, 1 + 3 * (turn % 2))).equals(
                content.subarray(start, end),
              ),
            ).toBe(true);
      },
    );
  },
);

it("reads the pieces around a damaged one, and never returns that", async () => {
  const { disk, run, write, read } = await setUp();
  const content = createContent(mib + piece);
  await run(write(content));
  disk.flipByte(path, 3 * piece + 9);
  await expect(read(content, 3 * piece, 3 * piece + 1)).rejects.toThrow("is damaged");
  expect(sha256(await read(content, 0, 3 * piece))).toBe(sha256(content.subarray(0, 3 * piece)));
  expect(sha256(await read(content, 4 * piece))).toBe(sha256(content.subarray(4 * piece)));
});

it("reads one piece for a small range", async () => {
  const { disk, run, write, read } = await setUp();
  const content = createContent(3 * mib);
  await run(write(content));
  let reads = 0;
  disk.faults.hook = (operation) => {
    if (operation === "read") reads++;
    return null;
  };
  expect(await read(content, mib + piece + 3, mib + piece + 9)).toHaveLength(6);
  expect(reads).toBe(2);
});

it("claims space for files below a block, however many arrive at once", async () => {
  const { disk, run, copies, fileSystem } = await setUp(mib);
  disk.configure({ capacityBytes: 4 * mib });
  const { signal } = new AbortController();
  const content = createContent(100_000);
  const receive = (_: unknown, at: number) => copies.receive(`${at}`, [content], { signal });
  const results = await run(Promise.allSettled(Array.from({ length: 60 }, receive)));
  const codes = results.map((one) => (one.status === "rejected" ? one.reason.code : "stored"));
  expect(new Set(codes)).toEqual(new Set(["stored", "OCTOPII_NO_SPACE"]));
  expect(
    (await run(Promise.resolve(fileSystem.getSpace?.("/data"))))?.freeBytes,
  ).toBeGreaterThanOrEqual(2 * mib);
});

it("opens few files for a burst", async () => {
  const { disk, run, copies } = await setUp();
  disk.configure({ maxOpenFiles: 140 });
  const { signal } = new AbortController();
  const content = createContent(50_000);
  const receive = (_: unknown, at: number) => copies.receive(`${at}`, [content], { signal });
  expect(await run(Promise.all(Array.from({ length: 400 }, receive)))).toHaveLength(400);
});

it.each([0, 1, 2, 3, 4])(
  "confirms no copy that a failed directory fsync may have lost (%i)",
  async (skip) => {
    const { world, disk, run, write } = await setUp();
    disk.failNext("syncDirectory", { code: "EIO", skip });
    const writes = [];
    for (let index = 1; index <= 40; index++) {
      writes.push(
        write(createContent(10), index).then(
          () => [`/data/blobs/00/${index}-${tag}`],
          () => [],
        ),
      );
      await world.runFor(0.4);
    }
    const confirmed = (await run(Promise.all(writes))).flat();
    expect(confirmed.length).toBeLessThan(40);
    await run(write(createContent(10), 41));
    const durable = [...disk.durableImage().keys()];
    expect(durable).toEqual(expect.arrayContaining([...confirmed, `/data/blobs/00/41-${tag}`]));
  },
);

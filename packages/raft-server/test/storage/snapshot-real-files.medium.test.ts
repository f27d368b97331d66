import { cp, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeFileSystem } from "@octopii/system";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FileSnapshotStorage } from "../../src/storage/file-snapshot-storage.ts";
import { captureError } from "../support/promises.ts";
import {
  createContent,
  createMetadata,
  createWarningLogger,
  digest,
  digestChunks,
  store,
} from "../support/snapshot-harness.ts";

let parent: string;
let directory: string;
const warnings: string[] = [];

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), "octopii-snapshots-"));
  directory = `${parent}/data/snapshots`;
});

afterEach(async () => {
  await rm(parent, { recursive: true });
  expect(warnings.splice(0)).toEqual([]);
});

const open = (): FileSnapshotStorage =>
  new FileSnapshotStorage(directory, nodeFileSystem, createWarningLogger(warnings));

describe("FileSnapshotStorage on the real file system", () => {
  it("reopens, replaces and removes snapshots", async () => {
    await store(open(), 0, createMetadata(5), createContent(1_000_000, 1));
    await store(open(), 0, createMetadata(5), createContent(700_000, 2));
    await store(open(), 0, createMetadata(9), createContent(20_000_000, 3));
    const storage = open();
    expect(await storage.list(0)).toEqual([createMetadata(5), createMetadata(9)]);
    expect(await digestChunks(storage.read(0, 5))).toBe(digest(createContent(700_000, 2)));
    expect(await digestChunks(storage.read(0, 9))).toBe(digest(createContent(20_000_000, 3)));
    await storage.removeBelow(0, 9);
    expect(await readdir(directory)).toEqual(["0-0000000000000009-1-6.snapshot"]);
  });

  it("lets a reader finish a snapshot that was removed", async () => {
    const storage = open();
    await store(storage, 0, createMetadata(5), createContent(1_000_000));
    const reader = storage.read(0, 5);
    const first = await reader.next();
    await storage.removeBelow(0, 6);
    expect(await digestChunks(reader, [first.value as Uint8Array])).toBe(
      digest(createContent(1_000_000)),
    );
    expect(await readdir(directory)).toEqual([]);
  });

  it("deletes a group's unfinished snapshots when that group is listed", async () => {
    const storage = open();
    await store(storage, 0, createMetadata(5), createContent(10));
    const writers = await Promise.all(
      [0, 1].map((group) => storage.create(group, createMetadata(6))),
    );
    for (const writer of writers) await writer.write(createContent(300_000));
    // As after a crash, no file of the copy is open. Windows may list an open file that is deleted.
    await cp(directory, `${parent}/crashed`, { recursive: true });
    for (const writer of writers) await writer.abort();
    directory = `${parent}/crashed`;
    expect(await readdir(directory)).toHaveLength(3);
    const reopened = open();
    expect(await reopened.list(0)).toEqual([createMetadata(5)]);
    expect(await readdir(directory)).toHaveLength(2);
    expect(await reopened.list(1)).toEqual([]);
    expect(await readdir(directory)).toHaveLength(1);
  });

  it("rejects a truncated file", async () => {
    await store(open(), 0, createMetadata(5), createContent(300_000));
    const [name = ""] = await readdir(directory);
    await writeFile(`${directory}/${name}`, createContent(1_000));
    expect(await captureError(open().list(0))).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_CORRUPT",
    });
  });

  it("round-trips data written in chunks of any size", async () => {
    const property = fc.property(
      fc.array(fc.integer({ min: 0, max: 600_000 }), { maxLength: 6 }),
      fc.integer({ min: 1, max: 2 ** 53 - 1 }),
      fc.integer({ min: 0, max: 2 ** 53 - 1 }),
      async (lengths, index, group) => {
        const storage = open();
        const chunks = lengths.map((length, at) => createContent(length, at));
        const metadata = createMetadata(index, Math.min(index, 2 ** 40));
        const writer = await storage.create(group, metadata);
        for (const chunk of chunks) await writer.write(chunk);
        await writer.commit();
        expect(await open().list(group)).toEqual([metadata]);
        expect(await digestChunks(open().read(group, index))).toBe(digest(Buffer.concat(chunks)));
        await storage.removeBelow(group, Number.MAX_SAFE_INTEGER);
        await rm(directory, { recursive: true });
      },
    );
    await fc.assert(property, { numRuns: 25 });
  });
});

import { describe, expect, it } from "vitest";
import { FileSnapshotStorage } from "../../src/storage/file-snapshot-storage.ts";
import { captureError } from "../support/promises.ts";
import {
  createContent,
  createMetadata,
  createWarningLogger,
  digest,
  digestChunks,
  directory,
  SnapshotHarness,
  spyOnFileSystem,
  store,
} from "../support/snapshot-harness.ts";

const missing = { code: "OCTOPII_RAFT_SNAPSHOT_MISSING" };
const chunkBytes = 256 * 1024;

describe("FileSnapshotStorage", () => {
  it.each([0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, 3 * chunkBytes, 1_000_000])(
    "round-trips %i bytes",
    async (length) => {
      const harness = new SnapshotHarness();
      expect(await harness.list()).toEqual([]);
      await harness.store(7, createMetadata(42, 3), createContent(length));
      expect(await harness.read(7, 42)).toBe(digest(createContent(length)));
      harness.restart({ unsynced: "lose" });
      expect(await harness.wait(harness.storage.list(7))).toEqual([createMetadata(42, 3)]);
      expect(await harness.read(7, 42)).toBe(digest(createContent(length)));
      expect(harness.disk.openFiles).toBe(0);
    },
  );

  it("lists each group's snapshots separately, oldest first", async () => {
    const harness = new SnapshotHarness();
    for (const index of [100, 9, 20])
      await harness.store(0, createMetadata(index), createContent(index, 1));
    for (const index of [8, 100])
      await harness.store(1, createMetadata(index), createContent(index, 2));
    expect([await harness.list(0), await harness.list(1), await harness.list(2)]).toEqual([
      [9, 20, 100],
      [8, 100],
      [],
    ]);
    expect(await harness.read(0, 100)).toBe(digest(createContent(100, 1)));
    expect(await harness.read(1, 100)).toBe(digest(createContent(100, 2)));
    await harness.wait(harness.storage.removeBelow(0, 100));
    expect([await harness.list(0), await harness.list(1)]).toEqual([[100], [8, 100]]);
    expect(await harness.names).toHaveLength(3);
  });

  it("hides a snapshot until it is committed", async () => {
    const harness = new SnapshotHarness();
    const writer = await harness.create(0, createMetadata(5));
    await harness.wait(writer.write(createContent(chunkBytes)));
    expect(await harness.list()).toEqual([]);
    expect(
      await harness.wait(captureError(digestChunks(harness.storage.read(0, 5)))),
    ).toMatchObject(missing);
    await harness.wait(writer.commit());
    expect(await harness.list()).toEqual([5]);
    expect(await harness.read(0, 5)).toBe(digest(createContent(chunkBytes)));
  });

  it("replaces a snapshot of the same index on commit without disturbing its readers", async () => {
    const harness = new SnapshotHarness();
    const [old, fresh] = [createContent(600_000, 1), createContent(500_000, 2)];
    await harness.store(0, createMetadata(5), old);
    const reader = harness.storage.read(0, 5);
    const first = await harness.wait(reader.next());
    const writer = await harness.create(0, createMetadata(5));
    await harness.wait(writer.write(fresh));
    expect(await harness.read(0, 5)).toBe(digest(old));
    await harness.wait(writer.commit());
    expect(await harness.read(0, 5)).toBe(digest(fresh));
    expect(await harness.list()).toEqual([5]);
    expect(await harness.names).toHaveLength(2);
    expect(await harness.wait(digestChunks(reader, [first.value as Uint8Array]))).toBe(digest(old));
    expect(await harness.names).toHaveLength(1);
  });

  it("keeps the file of a removed snapshot until its last reader finishes", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(600_000));
    await harness.store(0, createMetadata(6), createContent(10));
    const [one, two] = [harness.storage.read(0, 5), harness.storage.read(0, 5)];
    const first = await harness.wait(one.next());
    await harness.wait(two.next());
    await harness.wait(harness.storage.removeBelow(0, 6));
    expect(await harness.list()).toEqual([6]);
    expect(
      await harness.wait(captureError(digestChunks(harness.storage.read(0, 5)))),
    ).toMatchObject(missing);
    await harness.wait(two.return());
    expect(await harness.names).toHaveLength(2);
    expect(await harness.wait(digestChunks(one, [first.value as Uint8Array]))).toBe(
      digest(createContent(600_000)),
    );
    expect(await harness.names).toEqual([
      expect.stringMatching(/^0-0000000000000006-1-\d+\.snapshot$/),
    ]);
    expect(harness.disk.openFiles).toBe(0);
  });

  it("closes the file when a reader returns early, and opens none for an idle reader", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(600_000));
    const idle = harness.storage.read(0, 5);
    const reader = harness.storage.read(0, 5);
    await harness.wait(reader.next());
    expect(harness.disk.openFiles).toBe(1);
    await harness.wait(reader.return());
    expect(harness.disk.openFiles).toBe(0);
    await harness.wait(harness.storage.removeBelow(0, 6));
    expect(await harness.names).toEqual([]);
    expect(await harness.wait(captureError(idle.next()))).toMatchObject(missing);
  });

  it("does not reuse the buffer of a chunk that it has yielded", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(600_000));
    const chunks: Uint8Array[] = [];
    const take = async (): Promise<void> => {
      for await (const chunk of harness.storage.read(0, 5)) {
        expect(chunk.length).toBeLessThanOrEqual(chunkBytes);
        chunks.push(chunk);
      }
    };
    await harness.wait(take());
    expect(digest(Buffer.concat(chunks))).toBe(digest(createContent(600_000)));
  });

  it("lets the caller reuse a buffer once write() resolves", async () => {
    const harness = new SnapshotHarness();
    const writer = await harness.create(0, createMetadata(5));
    const reused = new Uint8Array(1_000);
    const all: Uint8Array[] = [];
    for (let i = 0; i < 300; i++) {
      reused.set(createContent(1_000, i));
      all.push(reused.slice());
      await harness.wait(writer.write(reused));
    }
    await harness.wait(writer.commit());
    expect(await harness.read(0, 5)).toBe(digest(Buffer.concat(all)));
  });
});

describe("aborted and concurrent snapshot writes", () => {
  it("leaves no file after repeated aborts, and rejects further writes", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(10, 1));
    const writer = await harness.create(0, createMetadata(5));
    await harness.wait(writer.write(createContent(600_000, 2)));
    await harness.wait(Promise.all([writer.abort(), writer.abort()]));
    await harness.wait(writer.abort());
    expect(await harness.wait(captureError(writer.write(createContent(1))))).toMatchObject({
      message: expect.stringMatching(/aborted/),
    });
    expect(await harness.wait(captureError(writer.commit()))).toMatchObject({
      message: expect.stringMatching(/aborted/),
    });
    expect(await harness.read(0, 5)).toBe(digest(createContent(10, 1)));
    expect(await harness.names).toHaveLength(1);
    expect(harness.disk.openFiles).toBe(0);
  });

  it("ignores abort() after commit()", async () => {
    const harness = new SnapshotHarness();
    const writer = await harness.create(0, createMetadata(5));
    await harness.wait(writer.commit());
    await harness.wait(writer.abort());
    expect(await harness.list()).toEqual([5]);
  });

  it("waits for a pending write on abort(), and rejects a later commit()", async () => {
    const harness = new SnapshotHarness();
    const writer = await harness.create(0, createMetadata(5));
    const [write, abort, late] = [
      writer.write(createContent(600_000)),
      writer.abort(),
      captureError(writer.commit()),
    ];
    await harness.wait(Promise.all([write, abort]));
    expect(await harness.wait(late)).toMatchObject({ message: expect.stringMatching(/aborted/) });
    expect(await harness.names).toEqual([]);
    expect(harness.disk.openFiles).toBe(0);
  });

  it("does not affect another writer of the same index on abort()", async () => {
    const harness = new SnapshotHarness();
    const [one, two] = [
      await harness.create(0, createMetadata(5)),
      await harness.create(0, createMetadata(5)),
    ];
    await harness.wait(
      Promise.all([one.write(createContent(300_000, 1)), two.write(createContent(300_000, 2))]),
    );
    await harness.wait(Promise.all([one.abort(), two.commit()]));
    expect(await harness.read(0, 5)).toBe(digest(createContent(300_000, 2)));
    expect(await harness.names).toHaveLength(1);
  });

  it("keeps one complete snapshot when two of the same index commit concurrently", async () => {
    const harness = new SnapshotHarness();
    const [one, two] = [
      await harness.create(0, createMetadata(5)),
      await harness.create(0, createMetadata(5)),
    ];
    await harness.wait(
      Promise.all([one.write(createContent(300_000, 1)), two.write(createContent(300_000, 2))]),
    );
    await harness.wait(Promise.all([one.commit(), two.commit()]));
    expect(await harness.list()).toEqual([5]);
    const stayed = await harness.read(0, 5);
    expect([digest(createContent(300_000, 1)), digest(createContent(300_000, 2))]).toContain(
      stayed,
    );
    expect(await harness.names).toHaveLength(1);
    harness.restart({ unsynced: "lose" });
    expect(await harness.list()).toEqual([5]);
  });
});

describe("snapshot memory use", () => {
  it("reads and writes one chunk at a time, and bounds the unsynced bytes", async () => {
    const harness = new SnapshotHarness();
    const largest = { read: 0, write: 0, sync: 0 };
    let unsynced = 0;
    let maxUnsyncedBytes = 0;
    const fileSystem = spyOnFileSystem(harness.process.fileSystem, (operation, bytes) => {
      largest[operation] = Math.max(largest[operation], bytes);
      if (operation === "write") unsynced += bytes;
      if (operation === "sync") unsynced = 0;
      maxUnsyncedBytes = Math.max(maxUnsyncedBytes, unsynced);
    });
    const storage = new FileSnapshotStorage(directory, fileSystem, createWarningLogger([]));
    const writer = await harness.wait(storage.create(0, createMetadata(5)));
    const piece = createContent(5_000_000);
    for (let i = 0; i < 8; i++) await harness.wait(writer.write(piece));
    await harness.wait(writer.commit());
    let bytes = 0;
    const take = async (): Promise<void> => {
      for await (const chunk of storage.read(0, 5)) bytes += chunk.length;
    };
    await harness.wait(take());
    expect(bytes).toBe(40_000_000);
    expect(Math.max(largest.read, largest.write)).toBeLessThanOrEqual(chunkBytes + 100);
    expect(maxUnsyncedBytes).toBeLessThanOrEqual(9 * 1024 * 1024);
  });
});

describe("the snapshot directory", () => {
  it("is created with its parents if missing", async () => {
    const harness = new SnapshotHarness();
    const storage = new FileSnapshotStorage(
      "/a/b/c/",
      harness.process.fileSystem,
      createWarningLogger([]),
    );
    expect(await harness.wait(storage.list(0))).toEqual([]);
    await harness.wait(storage.removeBelow(0, 9));
    await harness.wait(store(storage, 0, createMetadata(1), createContent(10)));
    expect([...harness.disk.durableImage().keys()]).toEqual([
      expect.stringMatching(/^\/a\/b\/c\/0-0000000000000001-1-\d+\.snapshot$/),
    ]);
  });

  it("tolerates EACCES on the fsync of an ancestor only if its child already existed", async () => {
    const harness = new SnapshotHarness();
    const open = (): FileSnapshotStorage =>
      new FileSnapshotStorage("/a/b", harness.process.fileSystem, createWarningLogger([]));
    const failAt = (place: string, code: string): void => {
      harness.disk.faults.hook = (operation, path) =>
        operation === "syncDirectory" && path === place ? code : null;
    };
    failAt("/", "EACCES");
    expect(await harness.wait(captureError(open().create(0, createMetadata(1))))).toMatchObject({
      code: "EACCES",
    });
    failAt("/a", "EACCES");
    expect(await harness.wait(captureError(open().create(0, createMetadata(1))))).toMatchObject({
      code: "EACCES",
    });
    failAt("/", "EACCES");
    await harness.wait(store(open(), 0, createMetadata(1), createContent(10)));
    failAt("/", "EIO");
    expect(await harness.wait(captureError(open().create(0, createMetadata(1))))).toMatchObject({
      code: "EIO",
    });
  });

  // A second fsync could succeed even though the directory would not survive a crash (invariant: a
  // failed fsync is fatal).
  it("rejects all writes after a failed directory fsync until it is reopened", async () => {
    const harness = new SnapshotHarness();
    harness.disk.failNext("syncDirectory", { code: "EIO", path: "/data" });
    for (let i = 0; i < 3; i++)
      expect(
        await harness.wait(captureError(harness.storage.create(0, createMetadata(1)))),
      ).toMatchObject({
        code: "EIO",
      });
    harness.restart({ unsynced: "lose" });
    await harness.store(0, createMetadata(1), createContent(10));
    harness.restart({ unsynced: "lose" });
    expect(await harness.list()).toEqual([1]);
  });

  it("retries a failed directory creation", async () => {
    const harness = new SnapshotHarness();
    harness.disk.failNext("makeDirectory", { code: "ENOSPC" });
    expect(await harness.wait(captureError(harness.storage.prepare()))).toMatchObject({
      code: "ENOSPC",
    });
    await harness.store(0, createMetadata(1), createContent(10));
    harness.restart({ unsynced: "lose" });
    expect(await harness.list()).toEqual([1]);
  });

  it("keeps a committed snapshot when the fsync of another one fails", async () => {
    const harness = new SnapshotHarness();
    await harness.wait(harness.storage.prepare());
    const [first, second] = [
      await harness.create(0, createMetadata(1)),
      await harness.create(1, createMetadata(1)),
    ];
    for (const writer of [first, second]) await harness.wait(writer.write(createContent(10)));
    harness.disk.failNext("syncDirectory", { code: "EIO" });
    const outcomes = await harness.wait(
      Promise.all([first, second].map((writer) => captureError(writer.commit()))),
    );
    expect(outcomes.filter((error) => error === null)).toHaveLength(1);
    harness.restart({ unsynced: "lose" });
    const held = [await harness.list(0), await harness.list(1)];
    expect(held).toEqual(outcomes.map((error) => (error === null ? [1] : [])));
  });

  it("leaves unrelated files alone", async () => {
    const harness = new SnapshotHarness();
    const unrelated = [
      "notes.txt",
      "0-0000000000000001-1-1.snapshot.bak",
      "0-1-1-1.snapshot",
      "00-0000000000000001-1-1.snapshot",
    ];
    harness.process.kill();
    harness.disk.restore(
      new Map(unrelated.map((name) => [`${directory}/${name}`, createContent(5)])),
    );
    harness.restart(null);
    expect(await harness.list()).toEqual([]);
    await harness.store(0, createMetadata(1), createContent(10));
    await harness.wait(harness.storage.removeBelow(0, 100));
    expect(await harness.names).toEqual([...unrelated].sort());
  });
});

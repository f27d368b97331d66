import { describe, expect, it } from "vitest";
import { captureError } from "../support/promises.ts";
import {
  createContent,
  createMetadata,
  digest,
  directory,
  SnapshotHarness,
  splitIntoChunks,
} from "../support/snapshot-harness.ts";

const corruptError = { code: "OCTOPII_RAFT_SNAPSHOT_CORRUPT" };
const chunkBytes = 256 * 1024;

/** Stores `bytes` as snapshot 5, then replaces the disk contents with the result of `change`. */
async function createCorruptHarness(
  bytes: Uint8Array,
  change: (file: Uint8Array, path: string) => Map<string, Uint8Array>,
): Promise<SnapshotHarness> {
  const harness = new SnapshotHarness();
  await harness.store(0, createMetadata(5), bytes);
  const [[path, file] = ["", new Uint8Array(0)]] = [...harness.disk.durableImage()];
  harness.process.kill();
  harness.disk.restore(change(file.slice(), path));
  harness.restart(null);
  return harness;
}

const getMessage = (error: unknown): string => String((error as Error | null)?.message);

describe("a corrupt snapshot", () => {
  it("fails list() and read() if its length is wrong, and is left unchanged", async () => {
    const harness = await createCorruptHarness(
      createContent(300),
      (file, path) => new Map([[path, file]]),
    );
    const [[path, whole] = ["", new Uint8Array(0)]] = [...harness.disk.durableImage()];
    for (let length = 0; length <= whole.length + 1; length++) {
      if (length === whole.length) continue;
      const file = new Uint8Array(length);
      file.set(whole.subarray(0, length));
      harness.process.kill();
      harness.disk.restore(new Map([[path, file]]));
      harness.restart(null);
      const listed = await captureError(harness.list());
      expect(listed).toMatchObject({
        ...corruptError,
        details: { path, offset: expect.any(Number) },
      });
      expect(getMessage(listed)).toMatch(
        /^Snapshot \/data\/snapshots\/.* is corrupt at offset \d+: .*\. Restore the file .*\.$/,
      );
      expect(await captureError(harness.read(0, 5))).toMatchObject(corruptError);
      expect(harness.disk.durableImage()).toEqual(new Map([[path, file]]));
    }
    expect(harness.disk.openFiles).toBe(0);
  });

  it("fails read() after a bit flip at any offset", async () => {
    const bytes = createContent(300);
    const harness = await createCorruptHarness(bytes, (file, path) => new Map([[path, file]]));
    const [[path, whole] = ["", new Uint8Array(0)]] = [...harness.disk.durableImage()];
    for (let at = 0; at < whole.length; at++) {
      const file = whole.slice();
      file[at] = (file[at] ?? 0) ^ (1 << (at % 8));
      harness.process.kill();
      harness.disk.restore(new Map([[path, file]]));
      harness.restart(null);
      const error = await captureError(harness.read(0, 5));
      expect(error).toMatchObject({
        code: expect.stringMatching(/^OCTOPII_RAFT_SNAPSHOT_(CORRUPT|VERSION_UNKNOWN)$/),
      });
    }
  });

  it("yields only the chunks before the corruption", async () => {
    const bytes = createContent(3 * chunkBytes);
    const harness = await createCorruptHarness(bytes, (file, path) => {
      const at = Math.floor(file.length / 2);
      file[at] = (file[at] ?? 0) ^ 1;
      return new Map([[path, file]]);
    });
    const chunks: Uint8Array[] = [];
    const take = async (): Promise<void> => {
      for await (const chunk of harness.storage.read(0, 5)) chunks.push(chunk);
    };
    expect(await harness.wait(captureError(take()))).toMatchObject(corruptError);
    expect(digest(Buffer.concat(chunks))).toBe(digest(bytes.subarray(0, chunkBytes)));
    expect(harness.disk.openFiles).toBe(0);
  });

  it("fails read() if chunks are swapped or come from another snapshot", async () => {
    const bytes = createContent(3 * chunkBytes);
    const other = new SnapshotHarness();
    await other.store(0, createMetadata(5, 2), bytes);
    const [foreign = new Uint8Array(0)] = [...other.disk.durableImage().values()];
    const size = chunkBytes + 36;
    const footer = 52;
    const swap = (file: Uint8Array, path: string): Map<string, Uint8Array> => {
      const head = file.length - footer - 3 * size;
      const [first, second] = [
        file.slice(head, head + size),
        file.slice(head + size, head + 2 * size),
      ];
      file.set(second, head);
      file.set(first, head + size);
      return new Map([[path, file]]);
    };
    const graft = (file: Uint8Array, path: string): Map<string, Uint8Array> => {
      expect(foreign).toHaveLength(file.length);
      file.set(foreign.subarray(-footer - 2 * size), file.length - footer - 2 * size);
      return new Map([[path, file]]);
    };
    for (const change of [swap, graft]) {
      const harness = await createCorruptHarness(bytes, change);
      expect(await captureError(harness.read(0, 5))).toMatchObject(corruptError);
    }
  });

  it("fails the size check if bytes are missing in the middle", async () => {
    const harness = await createCorruptHarness(createContent(300_000), (file, path) => {
      const cut = new Uint8Array(file.length - 1_000);
      cut.set(file.subarray(0, 5_000));
      cut.set(file.subarray(6_000), 5_000);
      return new Map([[path, cut]]);
    });
    expect(getMessage(await captureError(harness.list()))).toMatch(
      /the file size should be \d+ bytes/,
    );
  });

  it.each([
    ["0-0000000000000006-1-1.snapshot", "index"],
    ["0-0000000000000005-2-1.snapshot", "term"],
    ["1-0000000000000005-1-1.snapshot", "group"],
  ])("is rejected under the name %s, which has the wrong %s", async (name) => {
    const harness = await createCorruptHarness(
      createContent(10),
      (file) => new Map([[`${directory}/${name}`, file]]),
    );
    const error = await captureError(harness.list(name.startsWith("1") ? 1 : 0));
    expect(error).toMatchObject(corruptError);
    expect(getMessage(error)).toMatch(/should be 0-0000000000000005-1-1\.snapshot/);
  });

  it("is rejected even if a newer one exists, because the log may depend on it", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(10));
    await harness.store(0, createMetadata(9), createContent(10));
    const [path = ""] = [...harness.disk.durableImage().keys()].sort();
    harness.disk.flipByte(path, 20);
    harness.restart(null);
    expect(await captureError(harness.list())).toMatchObject({
      ...corruptError,
      details: { path, offset: 0 },
    });
    expect(await harness.names).toHaveLength(2);
  });

  it("does not cause an intact snapshot of the same index to be deleted", async () => {
    const harness = await createCorruptHarness(createContent(10), (file, path) => {
      const newer = path.replace(/-\d+\.snapshot$/, "-99.snapshot");
      return new Map([
        [path, file],
        [newer, file.slice(0, -1)],
      ]);
    });
    expect(await captureError(harness.list())).toMatchObject({
      ...corruptError,
      details: { path: expect.stringMatching(/-99\.snapshot$/) },
    });
    expect(await harness.names).toHaveLength(2);
  });

  it("does not affect other groups", async () => {
    const harness = await createCorruptHarness(
      createContent(10),
      (file, path) => new Map([[path, file.slice(1)]]),
    );
    await harness.store(1, createMetadata(5), createContent(10));
    expect(await harness.list(1)).toEqual([5]);
  });
});

describe("a snapshot with an unknown format version", () => {
  it("is rejected with a remedy, and is not deleted", async () => {
    const harness = await createCorruptHarness(createContent(10), (file, path) => {
      // Another format has another header checksum.
      new DataView(file.buffer).setUint32(8, 3, true);
      file.fill(0, 16);
      return new Map([[path, file]]);
    });
    const error = await captureError(harness.list());
    expect(error).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN",
      details: { version: 3 },
    });
    expect(getMessage(error)).toMatch(
      /^Snapshot \/data\/.* has format 3, but this release reads format 2\. Run the release that wrote it, or a newer one\.$/,
    );
    expect(await harness.names).toHaveLength(1);
  });
});

describe("file system errors in snapshot storage", () => {
  it("reports SNAPSHOT_MISSING if the file was deleted externally", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(10));
    const [path = ""] = [...harness.disk.durableImage().keys()];
    await harness.wait(harness.process.fileSystem.remove(path));
    expect(await captureError(harness.read(0, 5))).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_MISSING",
      details: { path },
    });
    expect(await captureError(harness.list())).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_MISSING",
      details: { path },
    });
  });

  it("fails the writer on any I/O error, keeps the old snapshot and cleans up", async () => {
    for (const operation of [
      "open",
      "write",
      "sync",
      "close",
      "rename",
      "syncDirectory",
      "makeDirectory",
    ] as const) {
      for (let skip = 0; ; skip++) {
        const harness = new SnapshotHarness();
        await harness.store(0, createMetadata(5), createContent(10, 1));
        harness.restart(null);
        expect(await harness.list()).toEqual([5]);
        harness.disk.failNext(operation, { code: "ENOSPC", skip });
        const write = async (): Promise<void> => {
          const writer = await harness.storage.create(0, createMetadata(5));
          try {
            for await (const chunk of splitIntoChunks(createContent(300_000, 2), 70_000))
              await writer.write(chunk);
            await writer.commit();
          } finally {
            await writer.abort();
          }
        };
        const error = await harness.wait(captureError(write()));
        harness.disk.faults.clear();
        const label = `${operation} ${skip}`;
        expect([label, await harness.list(), await harness.read(0, 5)]).toEqual([
          label,
          [5],
          digest(createContent(error === null ? 300_000 : 10, error === null ? 2 : 1)),
        ]);
        expect([label, (await harness.names).length, harness.disk.openFiles]).toEqual([
          label,
          1,
          0,
        ]);
        if (error === null) break;
        expect([label, error]).toEqual([label, expect.objectContaining({ code: "ENOSPC" })]);
      }
    }
  });

  it("logs a warning if a file cannot be deleted, and retries later", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(10));
    await harness.store(0, createMetadata(9), createContent(10));
    harness.disk.failNext("remove", { code: "EPERM" });
    await harness.wait(harness.storage.removeBelow(0, 9));
    expect(harness.warnings).toHaveLength(1);
    expect(await harness.names).toHaveLength(2);
    await harness.wait(harness.storage.removeBelow(0, 9));
    expect(await harness.names).toHaveLength(1);
    expect(await harness.list()).toEqual([9]);
  });

  it("passes read errors to the reader", async () => {
    const harness = new SnapshotHarness();
    await harness.store(0, createMetadata(5), createContent(600_000));
    for (const skip of [0, 1, 2]) {
      harness.disk.failNext("read", { code: "EIO", skip });
      expect(await captureError(harness.read(0, 5))).toMatchObject({ code: "EIO" });
      expect(harness.disk.openFiles).toBe(0);
    }
    expect(await harness.read(0, 5)).toBe(digest(createContent(600_000)));
  });
});

import { describe, expect, test } from "vitest";
import { DiskHarness } from "./disk-harness.ts";

describe("files", () => {
  test("supports write, read, truncate and size", async () => {
    const harness = new DiskHarness(1);
    const file = await harness.open("/f");
    await harness.wait(
      file.write([new Uint8Array([1, 2]), new Uint8Array(), new Uint8Array([3])], 4_095),
    );
    expect(await harness.wait(file.size())).toBe(4_098);
    const buffer = new Uint8Array(6).fill(9);
    expect(await harness.wait(file.read(buffer, 4_094))).toBe(4);
    expect([...buffer]).toEqual([0, 1, 2, 3, 9, 9]);
    await harness.wait(file.truncate(4_096));
    await harness.wait(file.truncate(4_100));
    expect(await harness.wait(file.read(buffer, 4_095))).toBe(5);
    expect([...buffer.subarray(0, 5)]).toEqual([1, 0, 0, 0, 0]);
    expect(await harness.wait(file.read(buffer, 5_000))).toBe(0);
    await harness.wait(file.write([], 9_000));
    expect(await harness.wait(file.size())).toBe(4_100);
  });

  test("copies the written bytes at the time of the call", async () => {
    const harness = new DiskHarness(2);
    const file = await harness.open("/f");
    const bytes = new Uint8Array([1, 2, 3]);
    const written = file.write([bytes], 0);
    bytes.fill(7);
    await harness.wait(written);
    expect([...(harness.disk.readCached("/f") ?? [])]).toEqual([1, 2, 3]);
  });

  test("completes operations only after their latency", async () => {
    const harness = new DiskHarness(3, {
      writeLatency: { minMs: 5, meanMs: 1 },
      syncLatency: { minMs: 50, meanMs: 0.001 },
    });
    const file = await harness.open("/f");
    const start = harness.world.now();
    await harness.write(file, "x");
    expect(harness.world.now() - start).toBeGreaterThanOrEqual(5);
    const before = harness.world.now();
    await harness.wait(file.sync());
    expect(harness.world.now() - before).toBeGreaterThanOrEqual(50);
    const stalled = harness.world.now();
    harness.disk.stall(1_000);
    await harness.write(file, "y");
    expect(harness.world.now() - stalled).toBeGreaterThanOrEqual(1_000);
  });

  test("rejects with system error codes", async () => {
    const harness = new DiskHarness(4);
    const file = await harness.open("/f");
    await harness.wait(harness.fs.makeDirectory("/d/e"));
    const rejects = (promise: Promise<unknown>, code: string) =>
      expect(harness.wait(promise)).rejects.toMatchObject({ code });
    await rejects(harness.fs.open("/f", { mode: "create" }), "EEXIST");
    await rejects(harness.fs.open("/g", { mode: "read" }), "ENOENT");
    await rejects(harness.fs.open("/no/g", { mode: "create" }), "ENOENT");
    await rejects(harness.fs.open("/f/g", { mode: "create" }), "ENOTDIR");
    await rejects(harness.fs.open("/f/g", { mode: "read" }), "ENOTDIR");
    await rejects(harness.fs.open("/d", { mode: "readWrite" }), "EISDIR");
    await rejects(harness.fs.readDirectory("/f"), "ENOTDIR");
    await rejects(harness.fs.remove("/d"), "EISDIR");
    await rejects(harness.fs.remove("/g"), "ENOENT");
    await rejects(harness.fs.rename("/g", "/h"), "ENOENT");
    await rejects(harness.fs.rename("/f", "/d"), "EISDIR");
    await rejects(harness.fs.rename("/d", "/d/e/x"), "EINVAL");
    await rejects(harness.fs.makeDirectory("/f/x"), "ENOTDIR");
    await rejects(harness.fs.syncDirectory("/no"), "ENOENT");
    await rejects(file.write([new Uint8Array(1)], -1), "EINVAL");
    const reader = await harness.open("/f", { mode: "read" });
    await rejects(reader.write([new Uint8Array(1)], 0), "EBADF");
    await rejects(reader.truncate(0), "EBADF");
    await harness.wait(file.close());
    await harness.wait(file.close());
    await rejects(file.size(), "EBADF");
    await rejects(file.sync(), "EBADF");
  });

  test("lists, renames and removes entries, and keeps a removed file open", async () => {
    const harness = new DiskHarness(5);
    const file = await harness.open("/b");
    await harness.open("/a");
    await harness.wait(harness.fs.makeDirectory("/d"));
    await harness.wait(harness.fs.makeDirectory("/d"));
    expect(await harness.names()).toEqual(["a", "b", "d"]);
    await harness.wait(harness.fs.rename("/b", "/d/../d/b"));
    await harness.wait(harness.fs.rename("/d", "/e"));
    expect(await harness.names("/e")).toEqual(["b"]);
    await harness.wait(harness.fs.remove("e/b"));
    await harness.write(file, "still here");
    expect(await harness.wait(file.size())).toBe(10);
    expect(await harness.names("/e/.")).toEqual([]);
  });

  test("holds a directory lock until it is released or its process dies", async () => {
    const harness = new DiskHarness(6);
    await harness.wait(harness.fs.makeDirectory("/data"));
    const lock = await harness.wait(harness.fs.lock("/data"));
    await expect(harness.wait(harness.fs.lock("/data"))).rejects.toMatchObject({
      code: "ELOCKED",
      message: expect.stringMatching(/process \d+ \(n\)/),
    });
    await harness.wait(lock.release());
    const next = await harness.wait(harness.fs.lock("/data"));
    await harness.wait(lock.release());
    await expect(harness.wait(harness.fs.lock("/data"))).rejects.toMatchObject({ code: "ELOCKED" });
    expect(next).not.toBe(lock);
    harness.process.kill();
    harness.process = harness.process.restart();
    await harness.wait((await harness.wait(harness.fs.lock("/data"))).release());
    await expect(harness.wait(lock.confirm())).rejects.toMatchObject({ code: "EBADF" });
    await expect(harness.wait(harness.fs.lock("/missing"))).rejects.toMatchObject({
      code: "ENOENT",
    });
  });
});

describe("lock file", () => {
  test("exists until the lock is released, whether confirmed or not", async () => {
    const harness = new DiskHarness(9);
    for (const confirms of [false, true]) {
      const lock = await harness.wait(harness.fs.lock("/"));
      if (confirms) await harness.wait(Promise.all([lock.confirm(), lock.confirm()]));
      expect(harness.text("/lock")).toMatch(/^process \d+ \(n\)\n$/);
      await harness.wait(lock.release());
      expect(await harness.names()).toEqual([]);
    }
    const faulty = await harness.wait(harness.fs.lock("/"));
    harness.disk.failNext("lock", { code: "EIO" });
    await expect(harness.wait(faulty.confirm())).rejects.toMatchObject({ code: "EIO" });
    await harness.wait(faulty.release());
    expect(await harness.names()).toEqual([]);
  });

  test("keeps a dead owner's content until the next lock is confirmed", async () => {
    const harness = new DiskHarness(10);
    await harness.wait(harness.fs.lock("/"));
    const former = harness.text("/lock");
    const restart = (): void => {
      harness.process.kill();
      harness.process = harness.process.restart();
    };
    restart();
    const unconfirmed = await harness.wait(harness.fs.lock("/"));
    await expect(harness.wait(harness.fs.lock("/"))).rejects.toMatchObject({ code: "ELOCKED" });
    expect(harness.text("/lock")).toBe(former);
    await harness.wait(unconfirmed.release());
    expect(harness.text("/lock")).toBe(former);
    const lock = await harness.wait(harness.fs.lock("/"));
    await harness.wait(lock.confirm());
    expect(harness.text("/lock")).not.toBe(former);
    restart();
    const last = await harness.wait(harness.fs.lock("/"));
    await harness.wait(Promise.all([last.confirm(), last.release()]));
    expect(await harness.names()).toEqual([]);
  });
});

describe("limits", () => {
  test("rejects only growing writes on a full disk, and recovers", async () => {
    const harness = new DiskHarness(7, { capacityBytes: 1_000 });
    const file = await harness.open("/f");
    const other = await harness.open("/g");
    await harness.write(file, "x".repeat(900));
    await expect(harness.write(other, "x".repeat(101))).rejects.toMatchObject({ code: "ENOSPC" });
    await expect(harness.wait(other.truncate(101))).rejects.toMatchObject({ code: "ENOSPC" });
    await harness.write(file, "y".repeat(900));
    await harness.write(other, "x".repeat(100));
    await harness.wait(file.truncate(100));
    await harness.write(other, "x".repeat(900));
    harness.disk.configure({ capacityBytes: 2_000 });
    await harness.write(other, "x".repeat(1_900));
  });

  test("enforces maxOpenFiles and frees handles on close and crash", async () => {
    const harness = new DiskHarness(8, { maxOpenFiles: 2 });
    const first = await harness.open("/a");
    await harness.open("/b");
    await expect(harness.open("/a", { mode: "read" })).rejects.toMatchObject({ code: "EMFILE" });
    await harness.wait(first.close());
    await harness.open("/a", { mode: "read" });
    expect(harness.disk.openFiles).toBe(2);
    harness.crash();
    expect(harness.disk.openFiles).toBe(0);
    void first.close();
    await harness.world.runFor(10);
    expect(harness.disk.openFiles).toBe(0);
  });

  test("reports all invalid options together", () => {
    expect(
      () =>
        new DiskHarness(1, {
          capacityBytes: -1,
          maxOpenFiles: 0,
          readLatency: { minMs: -1, meanMs: 0 },
        }),
    ).toThrow(/readLatency .*minMs.*capacityBytes.*maxOpenFiles/);
  });
});

import { describe, expect, test } from "vitest";
import { DiskHarness } from "./disk-harness.ts";

describe("failed fsync", () => {
  test("rejects once, may drop the covered writes, and succeeds on retry", async () => {
    const shown = new Set<string>();
    let lost = 0;
    for (let seed = 0; seed < 60; seed += 1) {
      const harness = new DiskHarness(seed);
      const file = await harness.durableFile("/f", "old");
      await harness.write(file, "new");
      harness.disk.failNext("sync", { code: "EIO" });
      await expect(harness.wait(file.sync())).rejects.toMatchObject({ code: "EIO" });
      shown.add(`${harness.durableText("/f")} shown as ${harness.text("/f")}`);
      await harness.wait(file.sync());
      if (harness.durableText("/f") === "old") lost += 1;
      harness.crash({ unsynced: "keep" });
      expect(["old", "new"]).toContain(harness.text("/f"));
    }
    expect(lost).toBeGreaterThan(15);
    expect(shown).toContain("old shown as new");
    expect(shown).toContain("old shown as old");
  });

  test("drops the covered directory entries", async () => {
    const harness = new DiskHarness(1);
    await harness.open("/f");
    harness.disk.failNext("syncDirectory", { code: "EIO" });
    await expect(harness.wait(harness.fs.syncDirectory("/"))).rejects.toMatchObject({
      code: "EIO",
    });
    await harness.wait(harness.fs.syncDirectory("/"));
    expect(await harness.names()).toEqual(["f"]);
    harness.crash({ unsynced: "keep" });
    expect(await harness.names()).toEqual([]);
  });
});

describe("containsDurable", () => {
  test("finds only durable bytes, including across page boundaries", async () => {
    const harness = new DiskHarness(3);
    await harness.wait(harness.fs.makeDirectory("/d"));
    const holds = (text: string): boolean =>
      harness.disk.containsDurable("/d", new TextEncoder().encode(text));
    expect(holds("a")).toBe(false);
    await harness.durableFile("/d/1", `${"-".repeat(4_090)}across pages`);
    await harness.wait(harness.fs.syncDirectory("/"));
    const file = await harness.durableFile("/d/2", "first");
    expect([holds("-across pages"), holds("first"), holds("last")]).toEqual([true, true, false]);
    await harness.write(file, "last");
    expect(holds("last")).toBe(false);
    await harness.wait(file.sync());
    expect([
      holds("last"),
      holds("first"),
      harness.disk.containsDurable("/none", new Uint8Array([1])),
    ]).toEqual([true, false, false]);
  });
});

describe("disk faults", () => {
  test("respects the operation, path, skip and times of a planned fault", async () => {
    const harness = new DiskHarness(2);
    await harness.wait(harness.fs.makeDirectory("/d"));
    const file = await harness.open("/d/f");
    const other = await harness.open("/g");
    harness.disk.failNext("write", { code: "ENOSPC", path: "/d", skip: 1, times: 2 });
    await harness.write(other, "fine");
    await harness.write(file, "fine");
    for (let count = 0; count < 2; count += 1)
      await expect(harness.write(file, "not fine")).rejects.toMatchObject({ code: "ENOSPC" });
    await harness.write(file, "fine again");
    harness.disk.failNext("read", { code: "EIO", times: Number.POSITIVE_INFINITY });
    for (let count = 0; count < 5; count += 1)
      await expect(harness.wait(file.read(new Uint8Array(1), 0))).rejects.toMatchObject({
        code: "EIO",
      });
    harness.disk.faults.clear();
    await harness.wait(file.read(new Uint8Array(1), 0));
  });

  test("fails the operations that a hook selects", async () => {
    const harness = new DiskHarness(3);
    const seen: string[] = [];
    harness.disk.faults.hook = (operation, path) => {
      seen.push(`${operation} ${path}`);
      return operation === "rename" ? "EIO" : null;
    };
    await harness.open("/f");
    await expect(harness.wait(harness.fs.rename("/f", "/g"))).rejects.toMatchObject({
      code: "EIO",
    });
    expect(seen).toEqual(["open /f", "rename /f"]);
    expect(harness.text("/f")).toBe("");
  });

  test("applies an arbitrary subset of the sectors of a failed write", async () => {
    const shapes = new Set<string>();
    for (let seed = 0; seed < 40; seed += 1) {
      for (const durableWrites of [false, true]) {
        const harness = new DiskHarness(seed);
        await harness.durableFile("/f", "-".repeat(2_048));
        const file = await harness.open("/f", { mode: "readWrite", durableWrites });
        harness.disk.failNext("write", { code: "EIO" });
        await expect(harness.write(file, "x".repeat(2_048))).rejects.toMatchObject({ code: "EIO" });
        const text = harness.text("/f") ?? "";
        expect(text).toMatch(/^[-x]{2048}$/);
        shapes.add([0, 512, 1_024, 1_536].map((at) => text[at]).join(""));
      }
    }
    expect(shapes.size).toBeGreaterThan(4);
    expect(shapes).toContain("----");
  });

  test("keeps a flipped byte across reads and crashes", async () => {
    const harness = new DiskHarness(4);
    await harness.durableFile("/f", "abc");
    harness.disk.flipByte("/f", 1, 0x20);
    expect([harness.text("/f"), harness.durableText("/f")]).toEqual(["aBc", "aBc"]);
    harness.crash();
    expect(harness.text("/f")).toBe("aBc");
    expect(() => harness.disk.flipByte("/f", 3)).toThrow(/EINVAL/);
    expect(() => harness.disk.flipByte("/nothing", 0)).toThrow(/ENOENT/);
  });

  test("restores a disk image on the same or another machine", async () => {
    const harness = new DiskHarness(6);
    await harness.wait(harness.fs.makeDirectory("/d"));
    await harness.durableFile("/d/f", "backup");
    await harness.wait(harness.fs.syncDirectory("/"));
    const image = harness.disk.durableImage();
    expect([...image.keys()]).toEqual(["/d/f"]);
    expect(() => harness.disk.restore(image)).toThrow(/in use/);
    const file = await harness.open("/d/f", { mode: "readWrite" });
    await harness.write(file, "NEWER!");
    harness.crash({ unsynced: "keep" });
    harness.disk.restore(image);
    expect([harness.text("/d/f"), harness.durableText("/d/f")]).toEqual(["backup", "backup"]);
    const other = harness.world.process("other");
    other.disk.restore(image);
    expect(await harness.wait(other.fileSystem.readDirectory("/d"))).toEqual(["f"]);
    other.disk.restore(new Map());
    expect(other.disk.durableImage().size).toBe(0);
  });

  test("writes back old changes to bound the page cache", async () => {
    const harness = new DiskHarness(7, { writeLatency: { minMs: 0, meanMs: 0 } });
    const file = await harness.durableFile("/f", "");
    for (let count = 0; count < 5_000; count += 1) await harness.write(file, "x", count);

    expect(harness.durableText("/f")?.length).toBeGreaterThan(800);
  });
});

describe("silent faults", () => {
  test("flips a bit in one read and leaves the file intact", async () => {
    const harness = new DiskHarness(11);
    const file = await harness.durableFile("/f", "valid");
    harness.disk.failSilently("rotOnRead", { path: "/f", skip: 1 });
    const read = async (): Promise<string> => {
      const buffer = new Uint8Array(5);
      await harness.wait(file.read(buffer, 0));
      return new TextDecoder().decode(buffer);
    };
    expect(await read()).toBe("valid");
    expect(await read()).not.toBe("valid");
    expect(await read()).toBe("valid");
    expect(harness.disk.silentFaults.triggerCounts.rotOnRead).toBe(1);
  });

  test("misdirects a write without reporting an error", async () => {
    const harness = new DiskHarness(12);
    const file = await harness.durableFile("/f", "a".repeat(2048));
    harness.disk.failSilently("misdirect");
    await harness.wait(file.write([new TextEncoder().encode("b".repeat(512))], 1024));
    const text = harness.text("/f") ?? "";
    expect(text.slice(1024, 1536)).toBe("a".repeat(512));
    expect(text.indexOf("b".repeat(512)) % 512).toBe(0);
  });
});

test("calls onTrigger when a fault triggers, and counts resource errors", async () => {
  const harness = new DiskHarness(4, { maxOpenFiles: 1, capacityBytes: 10 });
  const triggered: string[] = [];
  const file = await harness.durableFile("/f", "old");
  harness.disk.failNext("write", {
    code: "EIO",
    skip: 1,
    times: 2,
    onTrigger: () => triggered.push("write"),
  });
  harness.disk.failSilently("rotOnRead", { onTrigger: () => triggered.push("read") });
  await harness.write(file, "new");
  expect(triggered).toEqual([]);
  for (let write = 0; write < 2; write++)
    await expect(harness.write(file, "new")).rejects.toMatchObject({ code: "EIO" });
  await harness.wait(file.read(new Uint8Array(3), 0));
  expect(triggered).toEqual(["write", "write", "read"]);
  expect(harness.disk.resourceErrorCount).toBe(0);
  await expect(harness.open("/g")).rejects.toMatchObject({ code: "EMFILE" });
  await expect(harness.write(file, "more than there is room for")).rejects.toMatchObject({
    code: "ENOSPC",
  });
  expect(harness.disk.resourceErrorCount).toBe(2);
});

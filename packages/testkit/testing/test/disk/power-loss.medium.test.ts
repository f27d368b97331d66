import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { DiskHarness } from "./disk-harness.ts";

/** Runs `body` for `count` seeds and returns how often each outcome occurred. */
async function outcomes(
  count: number,
  body: (harness: DiskHarness) => Promise<string>,
): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for (let seed = 0; seed < count; seed += 1) {
    const outcome = await body(new DiskHarness(seed));
    found.set(outcome, (found.get(outcome) ?? 0) + 1);
  }
  return found;
}

describe("file data after a power failure", () => {
  test("keeps synced bytes for every seed", async () => {
    const found = await outcomes(60, async (harness) => {
      const file = await harness.durableFile("/f", "old content");
      await harness.write(file, "new content");
      await harness.wait(file.sync());
      expect(harness.durableText("/f")).toBe("new content");
      harness.crash();
      return harness.text("/f") ?? "gone";
    });
    expect([...found.keys()]).toEqual(["new content"]);
  });

  test("keeps or loses unsynced bytes and size changes depending on the seed", async () => {
    const found = await outcomes(80, async (harness) => {
      const file = await harness.durableFile("/f", "1");
      await harness.write(file, "1234");
      expect(harness.durableText("/f")).toBe("1");
      expect(harness.text("/f")).toBe("1234");
      harness.crash();
      return harness.text("/f") ?? "gone";
    });
    expect([...found.keys()].sort()).toEqual(["1", "1\0\0\0", "1234"]);
    expect(found.get("1")).toBeGreaterThan(10);
    expect(found.get("1234")).toBeGreaterThan(10);
  });

  test("tears a large unsynced write at sector boundaries", async () => {
    let torn = 0;
    let holes = 0;
    for (let seed = 0; seed < 60; seed += 1) {
      const harness = new DiskHarness(seed);
      const file = await harness.durableFile("/f", "a".repeat(10_240));
      await harness.write(file, "b".repeat(10_240));
      harness.crash();
      const text = harness.text("/f") ?? "";
      expect(text).toHaveLength(10_240);
      const sectors = Array.from(
        { length: 20 },
        (_, index) => new Set(text.slice(index * 512, index * 512 + 512)),
      );
      for (const sector of sectors) expect(sector.size).toBe(1);
      const shape = sectors.map((sector) => [...sector][0]).join("");
      if (/ab|ba/.test(shape)) torn += 1;
      if (/ab/.test(shape)) holes += 1;
    }
    expect(torn).toBeGreaterThan(15);
    expect(holes).toBeGreaterThan(5);
  });

  test("preserves the order of writes within one sector", async () => {
    const found = await outcomes(100, async (harness) => {
      const file = await harness.durableFile("/f", ".".repeat(512));
      for (const [index, letter] of ["A", "B", "C"].entries())
        await harness.write(file, letter, index);
      harness.crash();
      return (harness.text("/f") ?? "").slice(0, 3);
    });
    expect([...found.keys()].sort()).toEqual(["...", "A..", "AB.", "ABC"]);
  });

  test("restores truncated bytes only if the truncation is lost", async () => {
    const found = await outcomes(120, async (harness) => {
      const file = await harness.durableFile("/f", `${"x".repeat(512)}tail`);
      await harness.wait(file.truncate(512));
      await harness.write(file, "TAIL!", 512);
      harness.crash();
      return (harness.text("/f") ?? "").slice(512);
    });
    expect(found.has("tail")).toBe(true);
    expect(found.has("")).toBe(true);
    expect(found.has("TAIL!")).toBe(true);
    expect([...found.keys()].sort()).toEqual(["", "\0\0\0\0\0", "TAIL!", "tail"]);
  });

  test("keeps acknowledged durable writes and may tear pending ones", async () => {
    const found = await outcomes(60, async (harness) => {
      await harness.durableFile("/f", "-");
      const file = await harness.open("/f", { mode: "readWrite", durableWrites: true });
      await harness.write(file, "acknowledged");
      void file.write([new Uint8Array(5_000).fill(120)], 512);
      harness.crash();
      expect(harness.text("/f")?.slice(0, 12)).toBe("acknowledged");
      return String(harness.text("/f")?.length);
    });
    expect(found.size).toBeGreaterThan(3);
  });

  test("persists only the range of a durable write, overriding older writes", async () => {
    const found = await outcomes(30, async (harness) => {
      await harness.write(await harness.durableFile("/f", "...."), "aaaa");
      await harness.write(
        await harness.open("/f", { mode: "readWrite", durableWrites: true }),
        "BBB",
        2,
      );
      harness.crash();
      return String(harness.text("/f"));
    });
    expect([...found.keys()].sort()).toEqual(["..BBB", "aaBBB"]);
  });

  test("persists only the writes that completed before the fsync call", async () => {
    let missed = 0;
    for (let seed = 0; seed < 40; seed += 1) {
      const harness = new DiskHarness(seed);
      const file = await harness.durableFile("/f", "..");
      await harness.write(file, "A", 0);
      const synced = file.sync();
      const late = file.write([new TextEncoder().encode("B")], 1);
      await harness.wait(Promise.all([synced, late]));
      expect(harness.durableText("/f")?.[0]).toBe("A");
      if (harness.durableText("/f")?.[1] === ".") missed += 1;
      harness.crash({ unsynced: "lose" });
      expect(harness.text("/f")?.[0]).toBe("A");
    }
    expect(missed).toBeGreaterThan(0);
  });

  test("keeps the page cache when a process is killed", async () => {
    const harness = new DiskHarness(1);
    const file = await harness.open("/f");
    await harness.write(file, "unsynced");
    harness.process.kill();
    harness.process = harness.process.restart();
    expect(harness.text("/f")).toBe("unsynced");
    harness.crash({ unsynced: "lose" });
    expect(harness.text("/f")).toBeNull();
  });

  test("loses unsynced data even if the process is already dead", async () => {
    const harness = new DiskHarness(1);
    await harness.write(await harness.open("/f"), "unsynced");
    harness.process.kill();
    harness.crash({ unsynced: "lose" });
    expect(harness.text("/f")).toBeNull();
  });

  test("keeps all unsynced data in keep mode", async () => {
    const harness = new DiskHarness(1);
    const file = await harness.durableFile("/f", "old");
    await harness.write(file, "new");
    expect(harness.durableText("/f")).toBe("old");
    harness.crash({ unsynced: "keep" });
    expect(harness.text("/f")).toBe("new");
    expect(harness.durableText("/f")).toBe("new");
  });
});

describe("directory entries after a power failure", () => {
  test("may lose a synced file whose directory was not synced", async () => {
    const found = await outcomes(40, async (harness) => {
      const file = await harness.open("/f");
      await harness.write(file, "synced");
      await harness.wait(file.sync());
      expect(harness.durableText("/f")).toBeNull();
      harness.crash();
      return harness.text("/f") ?? "gone";
    });
    expect([...found.keys()].sort()).toEqual(["gone", "synced"]);
  });

  test("applies a rename atomically, and persists it on directory fsync", async () => {
    for (const sync of [false, true]) {
      const found = await outcomes(40, async (harness) => {
        await harness.durableFile("/current", "old");
        await harness.durableFile("/next", "new");
        await harness.wait(harness.fs.rename("/next", "/current"));
        if (sync) await harness.wait(harness.fs.syncDirectory("/"));
        harness.crash();
        return `${harness.text("/current")}, ${harness.text("/next")}`;
      });
      expect([...found.keys()].sort()).toEqual(sync ? ["new, null"] : ["new, null", "old, new"]);
    }
  });

  test("may restore a removed file", async () => {
    const found = await outcomes(40, async (harness) => {
      await harness.durableFile("/f", "content");
      await harness.wait(harness.fs.remove("/f"));
      harness.crash();
      return harness.text("/f") ?? "gone";
    });
    expect([...found.keys()].sort()).toEqual(["content", "gone"]);
  });

  test("loses a suffix or a subset of operations, preserving the order per name", async () => {
    const found = await outcomes(200, async (harness) => {
      for (const name of ["a", "b", "c"]) await harness.open(`/${name}`);
      await harness.wait(harness.fs.rename("/a", "/z"));
      harness.crash();
      return (await harness.names()).join("");
    });
    for (const possible of ["", "a", "ab", "abc", "bcz"])
      expect(found.has(possible), possible).toBe(true);
    expect(found.has("b") || found.has("c") || found.has("bc")).toBe(true);
    for (const names of found.keys()) expect(names).not.toMatch(/a.*z/);
  });

  test("syncs only the given directory, not its parent", async () => {
    const harness = new DiskHarness(3);
    await harness.wait(harness.fs.makeDirectory("/d"));
    const file = await harness.open("/d/f");
    await harness.write(file, "x");
    await harness.wait(file.sync());
    await harness.wait(harness.fs.syncDirectory("/d"));
    expect(harness.durableText("/d/f")).toBeNull();
    await harness.wait(harness.fs.syncDirectory("/"));
    expect(harness.durableText("/d/f")).toBe("x");
    await harness.wait(harness.fs.rename("/d/f", "/g"));
    await harness.wait(harness.fs.syncDirectory("/"));
    expect([harness.durableText("/d/f"), harness.durableText("/g")]).toEqual([null, "x"]);
  });
});

describe("crash model", () => {
  /** The invariant: each sector is as it was at the last fsync or after some later write. */
  test("leaves each sector in a state that it had since the last fsync", async () => {
    const change = fc.oneof(
      {
        weight: 5,
        arbitrary: fc.record({
          kind: fc.constant("write" as const),
          at: fc.nat(3_000),
          length: fc.integer({ min: 1, max: 1_500 }),
        }),
      },
      {
        weight: 1,
        arbitrary: fc.record({
          kind: fc.constant("truncate" as const),
          at: fc.nat(4_000),
          length: fc.constant(0),
        }),
      },
      {
        weight: 1,
        arbitrary: fc.record({
          kind: fc.constant("sync" as const),
          at: fc.constant(0),
          length: fc.constant(0),
        }),
      },
    );
    await fc.assert(
      fc.property(fc.nat(1_000_000), fc.array(change, { maxLength: 12 }), async (seed, changes) => {
        const harness = new DiskHarness(seed);
        const file = await harness.durableFile("/f", "");
        let states: Uint8Array[] = [new Uint8Array()];
        for (const [index, { kind, at, length }] of changes.entries()) {
          if (kind === "write")
            await harness.wait(file.write([new Uint8Array(length).fill(index + 1)], at));
          if (kind === "truncate") await harness.wait(file.truncate(at));
          if (kind === "sync") await harness.wait(file.sync());
          const state = harness.disk.readCached("/f") ?? new Uint8Array();
          states = kind === "sync" ? [state] : [...states, state];
        }
        harness.crash();
        const after = harness.disk.readCached("/f") ?? new Uint8Array();
        // A torn write that extended the file ends at a sector boundary.
        const sizes = states.map((state) => state.length);
        expect(
          sizes.includes(after.length) ||
            (after.length % 512 === 0 && after.length < Math.max(...sizes)),
          `size ${after.length}`,
        ).toBe(true);
        for (let start = 0; start < after.length; start += 512) {
          const sector = after.slice(start, start + 512);
          const known = states.some((state) =>
            sector.every((byte, offset) => byte === 0 || byte === state[start + offset]),
          );
          expect(known, `sector at ${start}`).toBe(true);
        }
        expect(harness.disk.readDurable("/f")).toEqual(after);
      }),
      { numRuns: 150 },
    );
  });
});

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type Cursor, openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { follow, rest } from "./support/calls.ts";
import { CrashDisk } from "./support/crash-disk.ts";

async function open(
  options: Partial<WalrusOptions> = {},
  disk: CrashDisk = new CrashDisk(),
): Promise<Walrus> {
  return openWalrus({ directory: "/log", segmentBytes: 4096, ...options }, { fileSystem: disk });
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const texts = (entries: readonly { payload: Uint8Array }[]): string[] =>
  entries.map(({ payload }) => new TextDecoder().decode(payload));

describe("rejects cursor misuse and stays usable", () => {
  test.each([
    ["an empty name", ""],
    ["a name that is too long", "x".repeat(300)],
    ["a non-string", 7 as unknown as string],
  ])("dropping %s", async (_what, name) => {
    const disk = new CrashDisk();
    const log = await open({}, disk);
    await log.append("a", bytes("1"));
    await expect(log.dropCursor("a", name)).rejects.toBeInstanceOf(Error);
    expect(await log.append("a", bytes("2"))).toBe(2);
    await log.close();
    await (await open({}, new CrashDisk(disk.files()))).close();
  });

  test.each([Number.NaN, 1.5, "2" as unknown as number])("seeking %s", async (index) => {
    const disk = new CrashDisk();
    const log = await open({}, disk);
    for (const text of ["1", "2", "3"]) await log.append("a", bytes(text));
    const cursor = log.cursor("a", "c", { mode: "at-most-once" });
    await expect(cursor.seek(index)).rejects.toBeInstanceOf(RangeError);
    expect(texts(await cursor.peek())).toEqual(["1", "2", "3"]);
    await log.close();
    await (await open({}, new CrashDisk(disk.files()))).close();
  });
});

test("seek() acknowledges part of a batch, and a checkpoint adds nothing to that", async () => {
  await using log = await open();
  for (const text of ["1", "2", "3"]) await log.append("a", bytes(text));
  const cursor = log.cursor("a", "c");
  await cursor.consume();
  await cursor.seek(2);
  await cursor.checkpoint(3);
  expect(texts(await cursor.consume())).toEqual(["2", "3"]);
});

test.each([
  ["empty", ""],
  ["too long", "x".repeat(70_000)],
  ["not well-formed", "\ud800"],
  ["a non-string", 7 as unknown as string],
])("rejects a cursor whose topic name is %s without counting it", async (_what, topic) => {
  const log = await open({ maxCursors: 1 });
  expect(() => log.cursor(topic, "c")).toThrow("A topic name");
  expect(log.cursor("a", "c").position).toBe(1);
  await log.close();
});

describe("a cursor delivers the entries that replace those it was reading", () => {
  test.each([
    ["at-most-once", 0],
    ["at-most-once", 2],
    ["at-most-once", 5],
    ["at-least-once", 0],
    ["at-least-once", 2],
    ["at-least-once", 5],
  ] as const)("%s, replaced after %i microtasks", async (mode, turns) => {
    const log = await open();
    for (let i = 1; i <= 5; i++) await log.append("a", bytes(`old${i}`));
    const cursor = log.cursor("a", "c", { mode });
    const consuming = cursor.consume();
    for (let i = 0; i < turns; i++) await Promise.resolve();
    const replacements = ["new3", "new4", "new5"].map(bytes);
    const replacing = log.appendBatch([
      { topic: "a", truncateBack: 3 },
      { topic: "a", append: replacements },
    ]);
    const given = texts(await consuming);
    await replacing;
    await cursor.checkpoint(given.length);
    expect([...given, ...texts(await cursor.consume())]).toEqual(
      expect.arrayContaining(["new3", "new4", "new5"]),
    );
    await log.close();
  });

  test("while the disk is slow to read", async () => {
    const disk = new CrashDisk();
    const log = await open({}, disk);
    for (let i = 1; i <= 5; i++) await log.append("a", bytes(`old${i}`));
    const cursor = log.cursor("a", "c", { mode: "at-least-once" });
    let go: () => void = () => undefined;
    const held = new Promise<void>((resolve) => {
      go = resolve;
    });
    disk.onIo = async (operation) => {
      if (operation === "read") await held;
    };
    const consuming = cursor.consume();
    await new Promise((resolve) => setImmediate(resolve));
    await log.appendBatch([
      { topic: "a", truncateBack: 3 },
      { topic: "a", append: ["new3", "new4", "new5"].map(bytes) },
    ]);
    go();
    await cursor.checkpoint((await consuming).length);
    expect([...texts(await consuming), ...texts(await cursor.consume())]).toEqual(
      expect.arrayContaining(["new3", "new4", "new5"]),
    );
    await log.close();
  });
});

test("keeps a cursor in place and redelivers when its position cannot be stored", async () => {
  const disk = new CrashDisk();
  const log = await open({ maxRecordBytes: 2000, maxQueuedBytes: 3000, segmentBytes: 65536 }, disk);
  for (let i = 1; i <= 4; i++) await log.append("a", bytes(`e${i}`));
  const cursor = log.cursor("a", "c", { mode: "at-most-once" });
  let go: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    go = resolve;
  });
  disk.onIo = async (operation) => {
    if (operation === "write") await held;
  };
  // Fill the queue before the cursor stores its position.
  const filling = [2000, 650].map((length) => log.append("b", new Uint8Array(length)));
  await expect(cursor.consume({ maxEntries: 2 })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_BUSY",
  });
  await expect(cursor.seek(3)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_BUSY" });
  go();
  await Promise.all(filling);
  expect(texts(await cursor.consume())).toEqual(["e1", "e2", "e3", "e4"]);
  await log.close();
});

test("rejects a read below the first index of an emptied topic", async () => {
  const log = await open();
  for (let i = 1; i <= 5; i++) await log.append("a", bytes("x"));
  await log.truncateFront("a", 6);
  await expect(log.read("a", 1)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_TRUNCATED" });
  expect(await log.read("a", 6)).toEqual([]);
  await log.close();
});

test("resolves a relative directory at open and ignores later chdir", async () => {
  const tempDirectory = mkdtempSync(join(tmpdir(), "octopii-walrus-"));
  const [one, two] = [join(tempDirectory, "one"), join(tempDirectory, "two")];
  for (const directory of [one, join(two, "log")]) mkdirSync(directory, { recursive: true });
  const here = process.cwd();
  try {
    process.chdir(one);
    const log = await openWalrus({ directory: "log", segmentBytes: 4096 });
    process.chdir(two);
    for (let i = 0; i < 30; i++) await log.append("a", new Uint8Array(400));
    await log.close();
    const again = await openWalrus({ directory: join(one, "log") });
    expect(again.count("a")).toBe(30);
    await again.close();
  } finally {
    process.chdir(here);
    rmSync(tempDirectory, { recursive: true });
  }
});

describe("cursor limits", () => {
  test("rejects cursors beyond maxCursors, stored or not, until one is dropped", async () => {
    const disk = new CrashDisk();
    const options = { directory: "/log", maxCursors: 3 };
    const log = await openWalrus(options, { fileSystem: disk });
    await log.append("a", new Uint8Array(1));
    for (const name of ["1", "2", "3"]) await log.cursor("a", name).seek(1);
    expect(() => log.cursor("a", "4")).toThrow(
      expect.objectContaining({ code: "OCTOPII_WALRUS_LIMIT_EXCEEDED", outcome: "failed" }),
    );
    expect(log.cursor("a", "2").position).toBe(1);
    await log.close();
    const again = await openWalrus(options, { fileSystem: disk });
    expect(() => again.cursor("b", "1")).toThrow("maxCursors is 3");
    await again.dropCursor("a", "1");
    again.cursor("b", "1");
    expect(() => again.cursor("b", "2")).toThrow("maxCursors is 3");
    await again.close();
  });

  test("delivers all entries when the queue is too full to drop consumed ones", async () => {
    const log = await openWalrus(
      { directory: "/log", retention: "consumed", maxRecordBytes: 1_000, maxQueuedBytes: 2_000 },
      { fileSystem: new CrashDisk() },
    );
    for (let i = 0; i < 3; i++) await log.append("a", new Uint8Array(10));
    const cursor = log.cursor("a", "c", { mode: "at-most-once" });
    const consuming = cursor.consume();
    // The queue is full just after the position is stored.
    const filling = (async () => {
      for (let i = 0; i < 200; i++) {
        await Promise.allSettled([
          log.append("b", new Uint8Array(900)),
          log.append("b", new Uint8Array(900)),
          log.append("b", new Uint8Array(900)),
        ]);
      }
    })();
    expect((await consuming).map(({ index }) => index)).toEqual([1, 2, 3]);
    await filling;
    await log.close();
  });
});

describe("a dropped cursor", () => {
  const calls = {
    consume: (cursor: Cursor) => cursor.consume({ maxEntries: 1 }),
    checkpoint: (cursor: Cursor) => cursor.checkpoint(0),
    seek: (cursor: Cursor) => cursor.seek(2),
  };
  const dropped = { code: "OCTOPII_WALRUS_CLOSED", outcome: "failed" };

  test.each(["consume", "checkpoint", "seek"] as const)(
    "is not recreated by a pending %s",
    async (name) => {
      for (let turns = 0; turns < 12; turns++) {
        const log = await open();
        for (const text of ["1", "2", "3"]) await log.append("a", bytes(text));
        const call = calls[name](log.cursor("a", "c", { mode: "at-most-once" }));
        const settled = call.then(
          () => "stored before",
          (error: unknown) => error,
        );
        for (let turn = 0; turn < turns; turn++) await Promise.resolve();
        await log.dropCursor("a", "c");
        const outcome = await settled;
        if (outcome !== "stored before") expect(outcome).toMatchObject(dropped);
        expect([...log.cursors("a")]).toEqual([]);
        await log.close();
      }
    },
  );

  test("can be reopened from the start while the drop is pending", async () => {
    const log = await open();
    for (const text of ["1", "2", "3"]) await log.append("a", bytes(text));
    await log.cursor("a", "c", { mode: "at-most-once" }).consume();
    const dropping = log.dropCursor("a", "c");
    const next = log.cursor("a", "c", { mode: "at-most-once" });
    await dropping;
    expect(texts(await next.consume())).toEqual(["1", "2", "3"]);
    await log.close();
  });

  test("rejects further calls and frees its name", async () => {
    const log = await open();
    for (const text of ["1", "2", "3"]) await log.append("a", bytes(text));
    const old = log.cursor("a", "c", { mode: "at-least-once" });
    await old.consume({ maxEntries: 2 });
    await log.dropCursor("a", "c");
    const next = log.cursor("a", "c", { mode: "at-most-once" });
    for (const call of [old.peek(), ...Object.values(calls).map((use) => use(old))])
      await expect(call).rejects.toMatchObject(dropped);
    expect(texts(await next.consume())).toEqual(["1", "2", "3"]);
    expect([...log.cursors("a")]).toEqual([["c", 4]]);
    await log.close();
  });

  test("does not hold back retention in a full log", async () => {
    const log = await open({ maxDiskBytes: 16_384, whenFull: "wait", retention: "consumed" });
    for (let i = 0; i < 10; i++) await log.append("a", new Uint8Array(500));
    const reader = log.cursor("a", "reader", { mode: "at-most-once" });
    const gone = log.cursor("a", "gone", { mode: "at-most-once" }).consume({ maxEntries: 1 });
    await Promise.allSettled([log.dropCursor("a", "gone"), gone]);
    const writing = follow(
      Promise.all(Array.from({ length: 100 }, () => log.append("a", new Uint8Array(500)))),
    );
    for (let i = 0; i < 100; i++) {
      await reader.consume();
      await rest(3);
    }
    expect(writing.outcome).toHaveLength(100);
    await log.close();
  });
});

test("rejects reopening an open cursor with another delivery mode", async () => {
  const log = await open();
  const cursor = log.cursor("a", "worker", { mode: "at-most-once" });
  expect(log.cursor("a", "worker", { mode: "at-most-once" })).toBe(cursor);
  expect(() => log.cursor("a", "worker")).toThrow("open as at-most-once, not at-least-once");
  await log.close();
});

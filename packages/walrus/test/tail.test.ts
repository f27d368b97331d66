import { describe, expect, it, vi } from "vitest";
import { openWalrus, type Walrus, type WalrusEntry } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const open = (): Promise<Walrus> =>
  openWalrus({ directory: "/log", segmentBytes: 4096 }, { fileSystem: new CrashDisk() });
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const shown = ({ index, payload }: WalrusEntry): string =>
  `${index}:${new TextDecoder().decode(payload)}`;

/** Collects the entries of a tail in the background. */
function collect(
  log: Walrus,
  from: number,
): { readonly seen: string[]; readonly ended: Promise<unknown> } {
  const seen: string[] = [];
  const ended = (async () => {
    for await (const entry of log.tail("a", from)) seen.push(shown(entry));
  })().catch((error: unknown) => error);
  return { seen, ended };
}

async function rest(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
}

async function microtasks(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await Promise.resolve();
}

async function five(log: Walrus): Promise<void> {
  await log.appendBatch([{ topic: "a", append: [1, 2, 3, 4, 5].map((i) => bytes(`old${i}`)) }]);
}

describe("a tail whose topic is truncated", () => {
  it("resumes at the truncation point with the replacement entries", async () => {
    const log = await open();
    await five(log);
    const { seen, ended } = collect(log, 1);
    await rest();
    await log.appendBatch([
      { topic: "a", truncateBack: 3 },
      { topic: "a", append: ["new3", "new4", "new5", "new6"].map(bytes) },
    ]);
    await rest();
    await log.close();
    expect(await ended).toBeUndefined();
    expect(seen.slice(0, 5)).toEqual(["1:old1", "2:old2", "3:old3", "4:old4", "5:old5"]);
    expect(seen.slice(5)).toEqual(["3:new3", "4:new4", "5:new5", "6:new6"]);
  });

  it("rejects if replacement entries are dropped before it yields them", async () => {
    const log = await open();
    await five(log);
    const { seen, ended } = collect(log, 1);
    await rest();
    await log.appendBatch([
      { topic: "a", truncateBack: 2 },
      { topic: "a", append: ["new2", "new3", "new4"].map(bytes) },
      { topic: "a", truncateFront: 4 },
    ]);
    expect(await ended).toMatchObject({
      code: "OCTOPII_WALRUS_TRUNCATED",
      details: { from: 2, first: 4 },
    });
    expect(seen).toHaveLength(5);
    await log.close();
  });

  it("discards buffered entries that were replaced", async () => {
    const log = await open();
    await five(log);
    const tail = log.tail("a", 1);
    expect(shown((await tail.next()).value as WalrusEntry)).toBe("1:old1");
    await log.appendBatch([
      { topic: "a", truncateBack: 3 },
      { topic: "a", append: [bytes("new3")] },
    ]);
    const rest = [(await tail.next()).value, (await tail.next()).value].map((entry) =>
      shown(entry as WalrusEntry),
    );
    expect(rest).toEqual(["2:old2", "3:new3"]);
    await log.close();
  });

  it("never yields entries below its start index", async () => {
    const log = await open();
    await five(log);
    const { seen, ended } = collect(log, 5);
    await rest();
    await log.truncateBack("a", 2);
    await log.appendBatch([{ topic: "a", append: [2, 3, 4, 5].map((i) => bytes(`new${i}`)) }]);
    await rest();
    await log.close();
    await ended;
    expect(seen).toEqual(["5:old5", "5:new5"]);
  });

  it("rejects with the new first index after a front truncation", async () => {
    const log = await open();
    await five(log);
    const tail = log.tail("a", 1, { maxEntries: 2 });
    await tail.next();
    await log.truncateFront("a", 8);
    // Buffered entries existed when they were read, so they are still yielded.
    const entries: (WalrusEntry | undefined)[] = [];
    const error = await (async () => {
      for (;;) entries.push((await tail.next()).value);
    })().catch((reason: unknown) => reason);
    expect(error).toMatchObject({
      code: "OCTOPII_WALRUS_TRUNCATED",
      details: { from: 3, first: 8 },
    });
    expect(await tail.next()).toEqual({ done: true, value: undefined });
    await log.close();
  });
});

describe("a tail that waits", () => {
  it.each([
    ["at the end", 5, 6],
    ["beyond the end", 5, 8],
    ["for a topic that does not exist", 0, 1],
  ])("%s resumes after a front truncation past the end", async (_, count, from) => {
    const log = await open();
    if (count > 0) await five(log);
    const { seen, ended } = collect(log, from);
    await rest();
    await log.truncateFront("a", 10);
    await log.truncateFront("a", 20);
    await rest();
    await log.append("a", bytes("new"));
    await rest();
    await log.close();
    expect(await ended).toBeUndefined();
    expect(seen).toEqual(["20:new"]);
  });

  it("rejects if it missed entries, even when the truncation passed the end", async () => {
    const log = await open();
    await five(log);
    const { seen, ended } = collect(log, 6);
    await rest();
    await log.appendBatch([
      { topic: "a", append: [bytes("missed")] },
      { topic: "a", truncateFront: 10 },
      { topic: "a", append: [bytes("new")] },
    ]);
    expect(await ended).toMatchObject({
      code: "OCTOPII_WALRUS_TRUNCATED",
      details: { from: 6, first: 10 },
    });
    expect(seen).toEqual([]);
    await log.close();
  });

  it("ends on return()", async () => {
    const log = await open();
    await five(log);
    const tail = log.tail("a", 6);
    const waiting = tail.next();
    await rest();
    expect(await tail.return?.()).toEqual({ done: true, value: undefined });
    expect(await waiting).toEqual({ done: true, value: undefined });
    expect(await tail.next()).toEqual({ done: true, value: undefined });
    await log.close();
  });

  it("rejects with the abort reason, and ends normally on close", async () => {
    const log = await open();
    const controller = new AbortController();
    const given = log
      .tail("a", 1, { signal: controller.signal })
      .next()
      .catch((error: unknown) => error);
    const other = log.tail("a", 1).next();
    controller.abort(new Error("enough"));
    expect(await given).toMatchObject({ message: "enough" });
    await log.close();
    expect(await other).toEqual({ done: true, value: undefined });
  });

  it("yields no buffered entry after an abort, even to an earlier next()", async () => {
    const log = await open();
    await five(log);
    const controller = new AbortController();
    const tail = log.tail("a", 1, { signal: controller.signal });
    await tail.next();
    const pending = tail.next();
    controller.abort(new Error("stop"));
    // An unhandled rejection during this wait would fail the run.
    await rest();
    await expect(pending).rejects.toThrow("stop");
    expect(await tail.next()).toEqual({ done: true, value: undefined });
    await log.close();
  });

  it("adds one listener to a signal shared by many tails", async () => {
    const log = await open();
    const { signal } = new AbortController();
    const added = vi.spyOn(signal, "addEventListener");
    const tails = Array.from({ length: 20 }, () => log.tail("a", 1, { signal }));
    for (const tail of tails) await tail.return?.();
    expect(added).toHaveBeenCalledTimes(1);
    await log.close();
  });

  it.each(["abort", "return", "append"])(
    "notices its %s at any point during a read",
    async (what) => {
      const log = await open();
      const missed: number[] = [];
      for (let moment = 0; moment < 40; moment++) {
        const appended = what === "append" ? log.append("a", bytes("new")) : null;
        if (appended !== null) await microtasks(moment);
        const controller = new AbortController();
        const { next } = log.bounds("a");
        const tail = log.tail("a", appended === null ? next : next - 1, {
          signal: controller.signal,
        });
        let isSettled = false;
        const settle = (): void => {
          isSettled = true;
        };
        tail.next().then(settle, settle);
        if (appended === null) await microtasks(moment);
        if (what === "abort") controller.abort();
        if (what === "return") await tail.return?.();
        await appended;
        await rest();
        if (!isSettled) missed.push(moment);
        await tail.return?.();
      }
      await log.close();
      expect(missed).toEqual([]);
    },
  );

  it("does not wake for writes to other topics", async () => {
    const log = await open();
    await five(log);
    const read = vi.spyOn(log, "read");
    const tail = log.tail("a", 6);
    const given = tail.next();
    const unborn = log.tail("later", 1).next();
    await rest();
    const before = read.mock.calls.length;
    for (let commit = 0; commit < 10; commit++) await log.append("b", bytes("other"));
    expect(read.mock.calls.length).toBe(before);
    await log.append("a", bytes("mine"));
    await log.append("later", bytes("first"));
    expect([
      shown((await given).value as WalrusEntry),
      shown((await unborn).value as WalrusEntry),
    ]).toEqual(["6:mine", "1:first"]);
    await log.close();
  });

  it("resolves concurrent next() calls in order", async () => {
    const log = await open();
    const tail = log.tail("a", 1);
    const calls = [tail.next(), tail.next(), tail.next()];
    await five(log);
    const given = await Promise.all(calls);
    expect(given.map(({ value }) => shown(value as WalrusEntry))).toEqual([
      "1:old1",
      "2:old2",
      "3:old3",
    ]);
    await log.close();
  });
});

describe.each([1, 1024])("entries() with batches of %i bytes", (maxBytes) => {
  /** Iterates over five entries, and calls `change` after the second. */
  async function iterate(change: (log: Walrus) => Promise<unknown>): Promise<string[]> {
    await using log = await open();
    await five(log);
    const seen: string[] = [];
    for await (const entry of log.entries("a", 1, { maxBytes })) {
      seen.push(shown(entry));
      if (seen.length === 2) await change(log);
    }
    return seen;
  }

  const replace = (log: Walrus, truncateBack: number, texts: string[]) =>
    log.appendBatch([
      { topic: "a", truncateBack },
      { topic: "a", append: texts.map(bytes) },
    ]);

  it.each([0, 9])("rejects once %i entries replace a yielded one", async (count) => {
    const texts = Array.from({ length: count }, () => "new");
    await expect(iterate((log) => replace(log, 2, texts))).rejects.toMatchObject({
      code: "OCTOPII_WALRUS_TRUNCATED",
      details: { topic: "a", from: 3, first: 1 },
    });
  });

  it("rejects also if a front truncation follows the back truncation", async () => {
    const change = async (log: Walrus): Promise<void> => {
      await replace(log, 2, ["new2", "new3"]);
      await log.truncateFront("a", 3);
    };
    await expect(iterate(change)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_TRUNCATED" });
  });

  it("yields the replacements of entries that it has not yielded yet", async () => {
    const seen = await iterate((log) => replace(log, 3, ["new3"]));
    expect(seen).toEqual(["1:old1", "2:old2", "3:new3"]);
  });

  it("continues after a front truncation of yielded entries", async () => {
    const change = async (log: Walrus): Promise<void> => {
      await log.truncateFront("a", 3);
      await log.append("a", bytes("new6"));
    };
    expect((await iterate(change)).slice(4)).toEqual(["5:old5", "6:new6"]);
  });
});

it("ends a waiting tail of the log or of a cursor with its await using block", async () => {
  await using log = await open();
  let reads: Promise<IteratorResult<WalrusEntry>>[];
  {
    await using ofLog = log.tail("a", 1);
    await using ofCursor = log.cursor("a", "reader").tail();
    reads = [ofLog.next(), ofCursor.next()];
    await rest();
  }
  expect((await Promise.all(reads)).map(({ done }) => done)).toEqual([true, true]);
});

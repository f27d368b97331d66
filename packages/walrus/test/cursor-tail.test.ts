import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import type { CursorOptions } from "../src/types.ts";
import { CrashDisk } from "./support/crash-disk.ts";

async function begin(options: CursorOptions = {}) {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  onTestFinished(() => log.close());
  const cursor = log.cursor("a", "c", options);
  const stop = new AbortController();
  const tail = cursor.tail({ signal: stop.signal });
  const append = (...values: number[]) =>
    log.appendBatch([{ topic: "a", append: values.map((value) => Uint8Array.of(value)) }]);
  /** Returns the next payload's byte, "done", or the error's code. */
  const take = (from = tail) =>
    from.next().then(
      ({ done, value }) => (done ? "done" : value.payload[0]),
      (error) => error.code,
    );
  /** Returns what a waiting loop receives because of `action`. */
  const takeDuring = async (action: () => unknown) => {
    const waiting = take();
    expect(await Promise.race([waiting, nextTurn("waiting")])).toBe("waiting");
    await action();
    return waiting;
  };
  return { disk, log, cursor, stop, tail, append, take, takeDuring };
}
type Fixture = Awaited<ReturnType<typeof begin>>;

async function failWrite({ disk, append }: Fixture): Promise<void> {
  disk.failWrites();
  await expect(append(9)).rejects.toMatchObject({ code: "OCTOPII_WALRUS_IO_FAILED" });
}

describe.each(["at-least-once", "at-most-once"] as const)("an %s loop", (mode) => {
  test("yields each entry once, and allows checkpoints and seeks while it waits", async () => {
    const { cursor, append, take, takeDuring } = await begin({ mode });
    expect([await takeDuring(() => append(1, 2)), await take()]).toEqual([1, 2]);
    expect(await takeDuring(() => cursor.checkpoint(1).then(() => append(3)))).toBe(3);
    expect(await takeDuring(() => cursor.seek(2))).toBe(2);
  });

  test("follows truncations of buffered and yielded entries", async () => {
    const { log, cursor, append, take, takeDuring } = await begin({ mode });
    await append(1, 2, 3, 4);
    await take();
    await take();
    await cursor.checkpoint(2);
    await Promise.all([log.truncateFront("a", 3), log.truncateBack("a", 4), append(40)]);
    expect([await take(), await take()]).toEqual([3, 40]);
    expect(await takeDuring(() => Promise.all([log.truncateBack("a", 3), append(30)]))).toBe(30);
  });

  test("leaves unacknowledged entries to the next loop", async () => {
    const { cursor, tail, append, take } = await begin({ mode });
    await append(1, 2, 3);
    await take();
    await expect(cursor.checkpoint(2)).rejects.toThrow(RangeError);
    await tail.return?.();
    expect(await take(cursor.tail())).toBe(mode === "at-most-once" ? 2 : 1);
  });
});

describe.each<[string, (fixture: Fixture) => unknown, string]>([
  ["close()", ({ log }) => log.close(), "done"],
  ["return()", ({ tail }) => tail.return?.(), "done"],
  ["the signal", ({ stop }) => stop.abort({ code: "STOPPED" }), "STOPPED"],
  ["deleteTopic()", ({ log }) => log.deleteTopic("a"), "OCTOPII_WALRUS_CLOSED"],
  ["dropCursor()", ({ log }) => log.dropCursor("a", "c"), "OCTOPII_WALRUS_CLOSED"],
  ["a failed write", failWrite, "OCTOPII_WALRUS_POISONED"],
])("%s", (_name, end, outcome) => {
  test("ends a wait", async () => {
    const fixture = await begin();
    expect(await fixture.takeDuring(() => end(fixture))).toBe(outcome);
  });

  test("discards buffered entries", async () => {
    const fixture = await begin();
    await fixture.append(1, 2);
    await fixture.take();
    await end(fixture);
    expect(await fixture.take()).toBe(outcome);
  });
});

test("a loop that starts during a deletion reads only the new topic", async () => {
  const { log, append, take } = await begin();
  await append(1, 2);
  const deleted = log.deleteTopic("a");
  const waiting = take(log.cursor("a", "c").tail());
  await deleted;
  await append(10);
  expect(await waiting).toBe(10);
});

describe("a second loop", () => {
  const refused = "OCTOPII_INVALID_ARGUMENT";

  test("is refused through any handle while the first waits or works", async () => {
    const { log, cursor, append, take } = await begin();
    const waiting = take();
    await expect(cursor.tail().next()).rejects.toThrow("Cursor c of topic a already has a tail()");
    await append(1, 2);
    expect(await waiting).toBe(1);
    expect(await take(log.cursor("a", "c").tail())).toBe(refused);
    expect([await take(), await take(log.cursor("a", "other").tail())]).toEqual([2, 1]);
  });

  test("starts after a failed read, a break or an exception", async () => {
    const { disk, cursor, append, take } = await begin();
    await append(1);
    disk.fault = (operation) => (operation === "read" ? new Error("EIO") : null);
    expect(await take()).toBe("OCTOPII_WALRUS_IO_FAILED");
    disk.fault = null;
    for await (const _entry of cursor.tail()) break;
    await expect(async () => {
      for await (const _entry of cursor.tail()) throw new Error("The job failed.");
    }).rejects.toThrow("The job failed.");
    expect(await take(cursor.tail())).toBe(1);
  });

  test("starts after an abort, and keeps the cursor when the aborted loop ends", async () => {
    const { cursor, stop, append, take } = await begin();
    await append(1);
    await take();
    stop.abort({ code: "STOPPED" });
    expect(await take(cursor.tail())).toBe(1);
    expect([await take(), await take(cursor.tail())]).toEqual(["STOPPED", refused]);
  });

  test("ends like the first once the log is closed", async () => {
    const { log, cursor, append, take } = await begin();
    await append(1);
    await take();
    await log.close();
    expect(await take(cursor.tail())).toBe("done");
  });

  test("shares the entries of an at-most-once cursor", async () => {
    const { cursor, append, take } = await begin({ mode: "at-most-once" });
    const second = cursor.tail();
    const taken = Promise.all([take(), take(second), take(), take(second)]);
    await append(1, 2, 3, 4);
    expect((await taken).sort()).toEqual([1, 2, 3, 4]);
  });
});

test("counts consumed entries, which the backlog of a cursor excludes", async () => {
  const { log, cursor, append, take } = await begin();
  await append(1, 2, 3);
  await take();
  await cursor.checkpoint(1);
  expect([log.count("a"), log.bounds("a").next - cursor.position]).toEqual([3, 2]);
});

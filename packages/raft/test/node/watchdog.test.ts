import { createManualTime } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { Watchdog } from "../../src/node/snapshots/snapshot-context.ts";
import { catchError, drain } from "./group.ts";

interface Source extends AsyncIterable<Uint8Array> {
  /** Completes the pending `next()` with a chunk, an error, or null for the end. */
  give(chunk: Uint8Array | Error | null): void;
  returned: number;
}

/** Creates a source whose chunks the test supplies. */
function source(): Source {
  const waiting: {
    resolve: (result: IteratorResult<Uint8Array>) => void;
    reject: (error: unknown) => void;
  }[] = [];
  const made: Source = {
    returned: 0,
    give: (chunk) => {
      const { resolve, reject } = waiting.shift() ?? {};
      if (chunk instanceof Error) reject?.(chunk);
      else
        resolve?.(
          chunk === null ? { done: true, value: undefined } : { done: false, value: chunk },
        );
    },
    [Symbol.asyncIterator]: () => ({
      next: () => new Promise((resolve, reject) => waiting.push({ resolve, reject })),
      return: async () => {
        made.returned++;
        return { done: true, value: undefined };
      },
    }),
  };
  return made;
}

const chunk = Uint8Array.of(1);
const timeouts = { snapshotStallMs: 100, snapshotSyncMs: 1_000 };

function setUp() {
  const time = createManualTime();
  const parent = new AbortController();
  const watchdog = new Watchdog(time.scheduler, timeouts, parent.signal);
  const from = source();
  const iterator = watchdog.watch(from);
  const advance = async (ms: number): Promise<void> => {
    time.advance(ms);
    await drain();
  };
  return { time, parent, watchdog, from, iterator, advance };
}

describe("Watchdog", () => {
  it("allows any total duration while chunks keep arriving", async () => {
    const { from, iterator, advance, watchdog, time } = setUp();
    for (let at = 0; at < 5; at++) {
      const next = iterator.next();
      await advance(99);
      from.give(chunk);
      expect(await next).toEqual({ done: false, value: chunk });
    }
    const last = iterator.next();
    await drain();
    from.give(null);
    expect((await last).done).toBe(true);
    expect(from.returned).toBe(0);
    watchdog.end();
    expect(time.pending).toBe(0);
  });

  it("does not count the time of a synchronous call", async () => {
    const { advance, watchdog, time } = setUp();
    watchdog.runUntimed(() => time.advance(500));
    await advance(99);
    expect(watchdog.signal.aborted).toBe(false);
    await advance(1);
    expect(watchdog.signal.aborted).toBe(true);
  });

  it("aborts and closes a source that stalls", async () => {
    const { from, iterator, advance, watchdog } = setUp();
    const stalled = catchError(iterator.next());
    await advance(100);
    expect(await stalled).toMatchObject({ message: "No progress for 100 ms." });
    expect(watchdog.signal.aborted).toBe(true);
    expect(from.returned).toBe(1);
    expect(await iterator.next()).toEqual({ done: true, value: undefined });
  });

  it("treats a consumer that stops reading as a stall", async () => {
    const { from, iterator, advance, watchdog } = setUp();
    const next = iterator.next();
    await drain();
    from.give(chunk);
    await next;
    await advance(99);
    expect(watchdog.signal.aborted).toBe(false);
    await advance(1);
    expect(watchdog.signal.aborted).toBe(true);
    expect(await catchError(iterator.next())).toMatchObject({
      message: "No progress for 100 ms.",
    });
    expect(from.returned).toBe(1);
  });

  it("allows the longer syncMs for the final fsync", async () => {
    const { from, iterator, advance, watchdog, time } = setUp();
    const last = iterator.next();
    await drain();
    from.give(null);
    expect((await last).done).toBe(true);
    await advance(999);
    expect(watchdog.signal.aborted).toBe(false);
    await advance(1);
    expect(watchdog.signal.reason).toMatchObject({
      message: expect.stringContaining("not synced to stable storage"),
    });
    expect(time.pending).toBe(0);
  });

  it("aborts with its parent signal, even if that was already aborted", async () => {
    const { from, iterator, parent, watchdog, time } = setUp();
    const ended = catchError(iterator.next());
    await drain();
    parent.abort("closed");
    expect(await ended).toBe("closed");
    expect(from.returned).toBe(1);
    watchdog.end();
    const late = new Watchdog(time.scheduler, timeouts, parent.signal);
    expect(await catchError(late.watch(source()).next())).toBe("closed");
    expect(time.pending).toBe(0);
  });

  it("releases the parent signal, its timer and the source on end()", async () => {
    const { parent, watchdog, time, from, iterator } = setUp();
    const waiting = catchError(iterator.next());
    await drain();
    watchdog.end();
    parent.abort("closed");
    expect(watchdog.signal.reason).toMatchObject({ message: "The transfer has ended." });
    expect(time.pending).toBe(0);
    await waiting;
    expect(from.returned).toBe(1);
  });

  // An unhandled rejection fails the vitest run, and would terminate a real process.
  it("handles the rejection of a source that fails after the abort", async () => {
    for (const when of ["waits", "is busy"] as const) {
      const { from, iterator, advance } = setUp();
      const first = iterator.next();
      await drain();
      from.give(chunk);
      await first;
      const second = when === "waits" ? catchError(iterator.next()) : null;
      await advance(100);
      const third = second ?? catchError(iterator.next());
      await drain();
      from.give(new Error("the connection broke"));
      expect(await third).toMatchObject({ message: "No progress for 100 ms." });
      await drain();
    }
  });

  it("closes the source when the consumer stops early", async () => {
    const { from, iterator, watchdog } = setUp();
    const next = iterator.next();
    await drain();
    from.give(chunk);
    await next;
    await iterator.return();
    expect(from.returned).toBe(1);
    watchdog.end();
  });
});

import { readFile } from "node:fs/promises";
import { noopLogger } from "@octopii/common";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { defineStore, table } from "../src/index.ts";
import type { TestStoreOptions } from "../src/test-store/test-store.ts";
import { testStore } from "../src/testing.ts";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
const now = 1_800_000_000_000;

const shop = defineStore({
  name: "shop",
  tables: { holds: table<number>(), events: table<number>() },
  commands: {
    hold({ db, schedule }, afterMs: number) {
      db.holds.set("a", 1);
      schedule({ key: "a", afterMs }, "release");
    },
    release({ db, now }) {
      db.holds.delete("a");
      db.events.set("released", now);
    },
    poll({ db, schedule }) {
      db.events.set("polled", Date.now());
      schedule({ key: "poll", at: Date.now() + minuteMs }, "poll");
    },
    keep: ({ db }, ttlMs: number) => db.holds.set(`${ttlMs}`, 1, { ttlMs }),
    record: ({ db, now }, name: string) => db.events.set(name, now),
  },
  queries: {
    dates: () => [new Date(), new Date(7)],
    clocks: ({ now }) => [Date.now() - now, Temporal.Now.instant().epochMilliseconds - now],
    count: ({ db }) => db.holds.count(),
    time: ({ db }, name: string) => db.events.get(name),
  },
  jobs: {
    mail: {
      input: z.string().trim(),
      maxAttempts: 3,
      timeoutMs: minuteMs,
      run: (to): unknown => `sent to ${to}`,
    },
  },
});

async function start(options: TestStoreOptions<typeof shop> = {}) {
  const warnings: string[] = [];
  const warn = (_: unknown, message: string) => void warnings.push(message);
  const t = await testStore(shop, {
    now,
    logger: { ...noopLogger, warn, error: warn },
    ...options,
  });
  onTestFinished(() => t.close());
  return Object.assign(t, { warnings });
}

function useFakeTimers(): void {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
}

const never = () => new Promise(() => undefined);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

describe.each(["real", "fake"])("testStore with %s timers", (timers) => {
  const startWithTimers: typeof start = (options) => {
    if (timers === "fake") useFakeTimers();
    return start(options);
  };

  it("gives a handler's Date the store's time", async () => {
    const t = await startWithTimers();
    const original = Date;
    await t.commands.poll();
    await t.advance(5 * minuteMs);
    expect(await t.queries.time("polled")).toBe(now + 5 * minuteMs);
    expect(await t.queries.clocks()).toEqual([0, 0]);
    expect(await t.queries.dates()).toEqual([new Date(t.now()), new Date(7)]);
    expect(Date).toBe(original);
  });

  it("fires a timer at its time, and not earlier", async () => {
    const t = await startWithTimers();
    await t.commands.hold(15 * minuteMs);
    await t.advance(15 * minuteMs - 1);
    expect(await t.queries.count()).toBe(1);
    await t.advance(1);
    expect(await t.queries.time("released")).toBe(now + 15 * minuteMs);
    expect(t.now()).toBe(now + 15 * minuteMs);
  });

  it("keeps live queries and watches current across a year", async () => {
    const t = await startWithTimers();
    const counts = t.live.count();
    expect((await counts.next()).value?.result).toBe(0);
    await t.commands.keep(400 * dayMs);
    await t.commands.keep(2 * dayMs);
    await t.commands.hold(3 * dayMs);
    await t.commands.keep(dayMs);
    const deleted: unknown[] = [];
    const watching = (async () => {
      for await (const { key } of t.watch("holds")) if (deleted.push(key) === 3) break;
    })();
    await t.advance(365 * dayMs);
    await watching;
    expect(deleted).toEqual([`${dayMs}`, `${2 * dayMs}`, "a"]);
    expect((await counts.next()).value?.result).toBe(1);
    expect(await t.queries.time("released")).toBe(now + 3 * dayMs);
    expect(t.warnings).toEqual([]);
  });

  it("retries a replaced handler with the settings of its job", async () => {
    const mail = vi.fn().mockRejectedValue(new Error("down"));
    const t = await startWithTimers({ jobs: { mail } });
    const id = await t.jobs.enqueue("mail", "ada");
    await t.advance(0);
    expect(mail).toHaveBeenCalledTimes(1);
    await t.advance(dayMs);
    expect(await t.jobs.get(id)).toMatchObject({ state: "failed", attempts: 3 });
  });

  it("waits for a handler's real I/O without moving the time", async () => {
    const t = await startWithTimers({
      maxJobWaitMs: minuteMs,
      jobs: {
        async mail(to, { commands }) {
          await readFile(new URL(import.meta.url));
          if (timers === "real") await sleep(5);
          await commands.record(to);
        },
      },
    });
    await t.jobs.enqueue("mail", " ada ", { delayMs: dayMs });
    await t.advance(2 * dayMs);
    expect(await t.queries.time("ada")).toBe(now + dayMs);
  });
});

describe("testStore", () => {
  it("isolates stores, and runs jobs without advance()", async () => {
    const [first, second] = await Promise.all([start(), start()]);
    await first.commands.hold(1);
    expect(await second.queries.count()).toBe(0);
    expect(await second.jobs.wait(await second.jobs.enqueue("mail", "ada"))).toBe("sent to ada");
    expect(second.now()).toBe(now);
  });

  it("takes one step for each piece of work, however long the time", async () => {
    const advanceTimers = vi.fn();
    const t = await start({ advanceTimers });
    await t.commands.keep(20 * dayMs, { idempotencyKey: "once" });
    await t.commands.hold(10 * dayMs);
    await t.advance(30 * dayMs);
    expect(advanceTimers.mock.calls.length).toBeLessThan(10);
  });

  it("keeps the lease of a handler that hangs, until its timeout", async () => {
    const t = await start({ jobs: { mail: never }, maxJobWaitMs: 0 });
    const id = await t.jobs.enqueue("mail", "ada");
    await t.advance(minuteMs - 1);
    expect(await t.jobs.get(id)).toMatchObject({ state: "active", attempts: 1 });
    await t.advance(1);
    expect(await t.jobs.get(id)).toMatchObject({ error: { code: "OCTOPII_TIMEOUT" } });
  });

  it("moves the fake timers that a handler awaits", async () => {
    useFakeTimers();
    const jobs = { mail: () => sleep(20_000) };
    const t = await start({ jobs, advanceTimers: vi.advanceTimersByTime, maxJobWaitMs: 0 });
    const id = await t.jobs.enqueue("mail", "ada");
    await t.advance(19_999);
    expect(await t.jobs.get(id)).toMatchObject({ state: "active" });
    await t.advance(1);
    expect(await t.jobs.get(id)).toMatchObject({ state: "completed", attempts: 1 });
  });

  it.each([
    ["fake timers", () => vi.useFakeTimers({ now })],
    ["a fake system time", () => vi.setSystemTime(now)],
  ])("starts at the date of %s, and accepts that date as a value", async (_, fake) => {
    fake();
    onTestFinished(() => void vi.useRealTimers());
    const t = await testStore(defineStore({ name: "a", commands: { echo: (_, at: Date) => at } }));
    onTestFinished(() => t.close());
    expect(t.now()).toBe(now);
    expect(await t.commands.echo(new Date())).toEqual(new Date(now));
  });

  it("aborts a running job when it closes", async () => {
    const mail = vi.fn((_: string, _context: { signal: AbortSignal }) => never());
    const t = await start({ jobs: { mail }, maxJobWaitMs: 0 });
    await t.jobs.enqueue("mail", "ada");
    await t.advance(0);
    await t[Symbol.asyncDispose]();
    expect(mail.mock.calls[0]?.[1].signal.aborted).toBe(true);
    await expect(t.advance(1)).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
    await expect(t.queries.count()).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("rejects an unknown job, a negative time and overlapping calls of advance()", async () => {
    await expect(start({ jobs: { male: never } as never })).rejects.toThrow(
      "options.jobs.male is unknown",
    );
    const t = await start();
    await expect(t.advance(-1)).rejects.toThrow("ms must be");
    const advancing = t.advance(1);
    await expect(t.advance(1)).rejects.toThrow("already running");
    await advancing;
  });
});

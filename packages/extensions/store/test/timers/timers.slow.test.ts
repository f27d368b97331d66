import { noopLogger } from "@octopii/common";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import type { TimerOptions, TimerRetryOptions } from "../../src/definition/timers.ts";
import { defineStore, table } from "../../src/index.ts";
import { toErrorCode } from "../support/error-code.ts";

const aName = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value: unknown) =>
      typeof value === "string"
        ? { value: `${value}!` }
        : { issues: [{ message: "not a string" }] },
  },
} as const;

async function start(options: TimerRetryOptions = {}, seed = 1) {
  const state = { isBroken: true, attempts: [] as number[] };
  const store = defineStore({
    name: "timers",
    tables: { fired: table<{ name: unknown; now: number }, number>() },
    onElected({ db, now, revision }) {
      if (db.fired.get(-1)) db.fired.set(revision, { name: "elected", now });
    },
    commands: {
      set({ schedule, now }, timers: [TimerOptions, string, unknown?][]) {
        for (const [timer, command, input] of timers) schedule(timer, command as "note", input);
        return now;
      },
      cancel: ({ cancel }, key: string) => cancel(key),
      noteElections: ({ db, now }) => db.fired.set(-1, { name: "on", now }),
      note: ({ db, now, revision }, name: unknown) => db.fired.set(revision, { name, now }),
      checked: {
        input: aName,
        run: ({ db, now, revision }, name) => db.fired.set(revision, { name, now }),
      },
      repeat({ db, now, revision, schedule }, name: number) {
        db.fired.set(revision, { name, now });
        if (name < 59) schedule({ key: "repeat", afterMs: 20 }, "repeat", name + 1);
      },
      fragile({ db, now, revision }, name: string) {
        db.fired.set(revision, { name, now });
        state.attempts.push(now);
        if (state.isBroken) throw new Error("broken", { cause: new Error("root") });
      },
      refuse({ db, now, revision, reject }) {
        db.fired.set(revision, { name: "refuse", now });
        return reject("NO");
      },
      huge({ db, now }) {
        for (let i = 0; i < 100; i++) db.fired.set(i, { name: new Uint8Array(500_000), now });
      },
      retry: ({ jobs }, id: string) => jobs.retry(id),
      discard: ({ jobs }, id: string) => jobs.delete(id),
    },
    queries: {
      fired: ({ db }) => db.fired.range({ gte: 0, limit: 1_000 }).map((row) => row.value),
      dead: ({ jobs }) =>
        jobs.status().flatMap(({ name }) => jobs.list({ name, state: "failed" }).jobs),
    },
  });
  const errors: Record<string, unknown>[] = [];
  const error = (fields: object, message: string) => void errors.push({ ...fields, message });
  const cluster = await startCluster(store, {
    seed,
    options: { tickMs: 50, snapshotThreshold: 20, trailingEntries: 2, timers: options },
    dependencies: { logger: { ...noopLogger, error } },
  });
  await cluster.world.runFor(100);
  const { run, leader } = cluster;
  const fired = () => run(leader().queries.fired());
  return {
    ...cluster,
    errors,
    state,
    fired,
    set: (...timers: [TimerOptions, string, unknown?][]) => run(leader().commands.set(timers)),
    names: async () => (await fired()).map(({ name }) => name),
    dead: () => run(leader().queries.dead()),
    listRefused: (page: { limit?: number; cursor?: string | undefined } = {}) =>
      run(leader().jobs.page({ name: "timer:refuse", state: "failed", ...page })),
  };
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

describe("timers", () => {
  it("fires on time and in order, and replaces and cancels by key", async () => {
    const { set, run, leader, world, fired, leaderProcess } = await start();
    const at = new Date(leaderProcess().clock.wallTime() + 600);
    const now = await set(
      [{ key: "a", afterMs: 200 }, "note", "replaced"],
      [{ key: "b", afterMs: 300 }, "note", "cancelled"],
      [{ key: "c", at }, "checked", "c"],
    );
    const later = await set([{ key: "a", afterMs: 900 }, "note", "a"]);
    expect(await run(leader().commands.cancel("b"))).toBe(true);
    expect(await run(leader().commands.cancel("b"))).toBe(false);
    await world.runFor(2_000);
    const [c, a, ...others] = await fired();
    expect([c?.name, a?.name, others]).toEqual(["c!", "a", []]);
    expect(Number(c?.now)).toBeGreaterThanOrEqual(Math.max(now, at.getTime()));
    expect(Number(a?.now) - later).toBeGreaterThanOrEqual(900);
    expect(Number(a?.now) - later).toBeLessThan(920);
    expect(await run(leader().commands.cancel("a"))).toBe(false);
  });

  it("does not replace the timer of another command", async () => {
    const { set, run, leader } = await start();
    const timer = { key: "order", afterMs: 5_000 };
    await set([timer, "note", "a"]);
    await expect(set([timer, "checked", "b"])).rejects.toThrow("belongs to a timer of note");
    expect(await run(leader().commands.cancel("order"))).toBe(true);
    await set([timer, "checked", "b"]);
  });

  it.each<[TimerOptions, string, unknown, string]>([
    [{ key: "a", afterMs: 1 }, "toString", 1, "UNKNOWN_NAME"],
    [{ key: "a", afterMs: 1 }, "checked", 1, "INVALID_INPUT"],
    [{ key: "a".repeat(2_000), afterMs: 1 }, "note", 1, "TOO_LARGE"],
    [{ key: "a", afterMs: Number.NaN }, "note", 1, "HANDLER_FAILED"],
    [{ key: "a", afterMs: 1, at: 1 } as never, "note", 1, "HANDLER_FAILED"],
    [{ afterMs: 1 } as never, "note", 1, "HANDLER_FAILED"],
  ])("fails the command that schedules invalid timer %#", async (timer, name, input, code) => {
    const { set, world, names } = await start();
    await expect(
      set([{ key: "valid", afterMs: 1 }, "note"], [timer, name, input]),
    ).rejects.toMatchObject({ code: toErrorCode(code) });
    await world.runFor(100);
    expect(await names()).toEqual([]);
  });

  it.each([1, 2])("commits once across crashes and snapshots (seed %i)", async (seed) => {
    const { set, world, powerCycle, names, leader } = await start({}, seed);
    await set(
      [{ key: "repeat", afterMs: 0 }, "repeat", 0],
      ...range(200).map((i): [TimerOptions, string, string] => [
        { key: `${i}`, afterMs: i * 30 },
        "note",
        `${i}`,
      ]),
    );
    for (const ids of [undefined, undefined, [1, 2, 3], undefined]) {
      await world.runFor(100 + world.random.below(200));
      await powerCycle(ids ?? [leader().cluster.id], world.random.below(1_500));
    }
    await world.runFor(6_000);
    expect(leader().cluster.status().snapshotIndex).toBeGreaterThan(0);
    const all = await names();
    expect(all.filter((name) => typeof name === "number")).toEqual(range(60));
    expect(all.filter((name) => typeof name === "string")).toEqual(range(200).map(String));
  });

  it("fires an overdue backlog in bounded batches after onElected", async () => {
    const { set, world, run, leader, powerCycle, fired } = await start();
    await run(leader().commands.noteElections());
    await set(...range(600).map((i) => [{ key: `${i}`, afterMs: 500 + i }, "note", i] as never));
    await powerCycle([1, 2, 3], 2_000);
    await world.runFor(500);
    const rows = await fired();
    expect(rows.map(({ name }) => name)).toEqual(["elected", ...range(600)]);
    expect(new Set(rows.slice(1).map(({ now }) => now)).size).toBeGreaterThan(2);
  });

  it("appends nothing during a long delay, and notices a forward clock step", async () => {
    const { set, world, leader, names } = await start();
    const afterMs = 100 * 86_400_000;
    await set([{ key: "a", afterMs }, "note", "a"]);
    const { commitIndex } = leader().cluster.status();
    await world.runFor(25_000);
    expect(leader().cluster.status().commitIndex).toBe(commitIndex);
    for (const id of [1, 2, 3]) world.process(`n${id}`).stepWallClock(afterMs);
    await world.runFor(10_100);
    expect(await names()).toEqual(["a"]);
  });

  it("fires about on time, with one entry, after a backward clock step", async () => {
    const { set, world, leader, leaderProcess, fired } = await start();
    const now = await set([{ key: "a", afterMs: 1_000 }, "note", "a"]);
    const { commitIndex } = leader().cluster.status();
    leaderProcess().stepWallClock(-3_600_000);
    await world.runFor(990);
    expect(await fired()).toEqual([]);
    await world.runFor(200);
    expect(leader().cluster.status().commitIndex).toBe(commitIndex + 1);
    expect((await fired())[0]?.now).toBeGreaterThanOrEqual(now + 1_000);
  });

  it("retries a failing command with backoff, then keeps a dead letter to retry", async () => {
    const { set, world, run, leader, state, names, dead, errors } = await start({ maxAttempts: 4 });
    await set([{ key: "a", afterMs: 0 }, "fragile", "a"], [{ key: "b", afterMs: 9 }, "note", "b"]);
    await world.runFor(8_000);
    expect(state.attempts).toHaveLength(4);
    for (const i of range(3)) {
      const delayMs = Number(state.attempts[i + 1]) - Number(state.attempts[i]);
      expect(delayMs).toBeGreaterThanOrEqual(499 * 2 ** i);
      expect(delayMs).toBeLessThan(1_010 * 2 ** i);
    }
    const letters = await dead();
    expect(letters).toMatchObject([{ name: "timer:fragile", key: "a", input: "a", attempts: 4 }]);
    expect(letters[0]?.error?.message).toMatch(/broken.*root/);
    expect(errors).toContainEqual(
      expect.objectContaining({ message: "Timer became a dead letter", key: "a" }),
    );
    state.isBroken = false;
    await set([{ key: "a", afterMs: 60_000 }, "note", "newer"]);
    expect(await run(leader().commands.retry(String(letters[0]?.id)))).toBe(true);
    await world.runFor(100);
    expect([await names(), await dead()]).toEqual([["b", "a"], []]);
    expect(await run(leader().commands.cancel("a"))).toBe(true);
  });

  it("does not fire a due timer that an uncommitted transaction has cancelled", async () => {
    const { set, world, names, dead, errors } = await start({ maxAttempts: 1 });
    await set([{ key: "a", at: 1 }, "cancel", "b"], [{ key: "b", at: 2 }, "note", "b"]);
    await world.runFor(100);
    expect([await names(), await dead(), errors]).toEqual([[], [], []]);
  });

  it("ends a page of dead letters at 1 MiB of inputs", async () => {
    const { set, world, listRefused } = await start();
    for (const key of ["a", "b", "c"])
      await set([{ key, afterMs: 0 }, "refuse", "x".repeat(400_000)]);
    await world.runFor(500);
    const { jobs, cursor } = await listRefused();
    const rest = await listRefused({ limit: 9, cursor });
    expect([jobs.length, rest.jobs.length, rest.cursor]).toEqual([2, 1, undefined]);
  });

  it("cancels a timer that waits for a retry", async () => {
    const { set, world, run, leader, state } = await start();
    await set([{ key: "a", afterMs: 0 }, "fragile", "a"]);
    await world.runFor(100);
    expect(await run(leader().commands.cancel("a"))).toBe(true);
    await world.runFor(2_000);
    expect(state.attempts).toHaveLength(1);
  });

  it("keeps a rejected or oversized command as a dead letter, to page and delete", async () => {
    const { set, world, run, leader, names, dead, listRefused } = await start({ maxAttempts: 2 });
    await set([{ key: "a", afterMs: 0 }, "refuse"]);
    await set([{ key: "b", afterMs: 0 }, "huge"], [{ key: "c", afterMs: 2 }, "refuse"]);
    await world.runFor(1_200);
    const first = await listRefused({ limit: 1 });
    const second = await listRefused({ limit: 1, cursor: first.cursor });
    expect([...first.jobs, ...second.jobs]).toMatchObject([
      { key: "a", attempts: 1, error: { code: "NO" } },
      { key: "c", attempts: 1, error: { code: "NO" } },
    ]);
    const id = String(first.jobs[0]?.id);
    expect(await run(leader().commands.discard(id))).toBe(true);
    expect(await run(leader().commands.retry(id))).toBe(false);
    expect(await names()).toEqual([]);
    expect(await dead()).toMatchObject([
      { key: "b", attempts: 2, error: { code: "OCTOPII_TOO_LARGE" } },
      { key: "c" },
    ]);
  });
});

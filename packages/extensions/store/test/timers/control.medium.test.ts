import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { connectAdmin, type TimerSelection } from "../../src/admin.ts";
import type { TimerOptions } from "../../src/definition/timers.ts";
import { defineStore, table } from "../../src/index.ts";

const anything = {
  "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
} as const;

async function start() {
  const store = defineStore({
    name: "control",
    tables: { fired: table<unknown, number>() },
    commands: {
      set({ schedule, now }, timers: [TimerOptions, string, unknown?][]) {
        for (const [timer, command, input] of timers)
          schedule(timer, command as "note", input ?? timer.key);
        return now;
      },
      note: ({ db, revision }, key: unknown) => db.fired.set(revision, key),
      other: ({ db, revision }, key: unknown) => db.fired.set(revision, key),
      refuse: ({ reject }) => reject("NO"),
      vital: { input: anything, run: () => undefined, protectsTimers: true },
    },
    queries: { fired: ({ db }) => db.fired.range().map(({ value }) => value) },
  });
  const cluster = await startCluster(store, {
    options: { tickMs: 50, snapshotThreshold: 20, trailingEntries: 2 },
  });
  const { world, run, leader } = cluster;
  await world.runFor(100);
  const identity = { name: "ada", cluster: "test", nodeId: null, role: "admin" } as const;
  const { clock, scheduler, random, transport } = world.process("ada", { identity });
  const addresses = ["n1:7000", "n2:7000", "n3:7000"];
  const admin = connectAdmin({ addresses }, { clock, scheduler, random, transport });
  const { timers, jobs } = admin;
  const set = (...list: [TimerOptions, string, unknown?][]) => run(leader().commands.set(list));
  const fired = () => run(leader().queries.fired());
  return { ...cluster, admin, timers, jobs, set, fired };
}

describe("an operator", () => {
  it("lists timers in pages, by command and due time", async () => {
    const { run, set, timers } = await start();
    const now = await set(
      [{ key: "c", afterMs: 30_000 }, "note"],
      [{ key: "a", afterMs: 10_000 }, "note", new Date(5)],
      [{ key: "b", afterMs: 20_000 }, "note"],
      [{ key: "d", afterMs: 15_000 }, "other"],
    );
    const listPages = async (selection: TimerSelection): Promise<string> => {
      const { timers: found, cursor } = await run(timers.page(selection));
      const keys = found.map(({ key }) => key).join("");
      return cursor === undefined ? keys : `${keys} ${await listPages({ ...selection, cursor })}`;
    };
    expect(await listPages({ limit: 2 })).toBe("ab cd");
    expect(await listPages({ command: "note", limit: 2 })).toBe("ab c");
    expect(await listPages({ command: "other" })).toBe("d");
    expect(await listPages({ dueBefore: now + 20_000, limit: 1 })).toBe("a d");
    const dueAt = now + 10_000;
    const first = { key: "a", command: "note", input: new Date(5), dueAt, attempts: 0 };
    expect([await run(timers.get("a")), await run(timers.get("z"))]).toEqual([first, undefined]);
    expect(await run(timers.status())).toEqual([
      { command: "note", isPaused: false, isProtected: false, pending: 3, nextDueAt: dueAt },
      { command: "other", isPaused: false, isProtected: false, pending: 1, nextDueAt: dueAt + 5e3 },
    ]);
    for (const key of "abc") await set([{ key, afterMs: 9_000 }, "note", "x".repeat(400_000)]);
    expect(await listPages({ command: "note" })).toBe("ab c");
    await expect(run(timers.page({ cursor: "x" }))).rejects.toThrow("the cursor of a page");
  });

  it("cancels a timer, or runs it at once", async () => {
    const { run, set, timers, world, fired } = await start();
    const now = await set([{ key: "a", afterMs: 1_000 }, "note"]);
    await set([{ key: "b", at: now + 3_600_000 }, "note"]);
    const change = () => run(Promise.all([timers.cancel("a"), timers.retry("b")]));
    expect(await change()).toEqual([true, true]);
    await world.runFor(1_500);
    expect([await fired(), await change()]).toEqual([["b"], [false, false]]);
  });

  it("pauses one command across a failover, and resumes it in order", async () => {
    const { run, set, timers, world, fired, powerCycle, leader } = await start();
    await run(timers.pause("note"));
    expect(await run(timers.status())).toMatchObject([{ isPaused: true, pending: 0 }]);
    await set(
      [{ key: "b", afterMs: 20 }, "note"],
      [{ key: "a", afterMs: 10 }, "note"],
      [{ key: "c", afterMs: 30 }, "other"],
    );
    await powerCycle([leader().cluster.id]);
    await world.runFor(100);
    const { lastIndex } = leader().cluster.status();
    await world.runFor(1_000);
    expect([await fired(), leader().cluster.status().lastIndex]).toEqual([["c"], lastIndex]);
    await run(timers.resume("note"));
    await world.runFor(200);
    expect([await fired(), await run(timers.status())]).toEqual([["c", "a", "b"], []]);
    for (const call of [timers.pause, timers.resume])
      await expect(run(call("nope"))).rejects.toThrow('no command named "nope"');
  });

  it("stops a backlog with the commit of a pause, and loses none of it", async () => {
    const { run, set, timers, world, fired, admin } = await start();
    const keys = Array.from({ length: 600 }, (_, index) => String(index));
    await set(...keys.map((key, at): [TimerOptions, string] => [{ key, at }, "note"]));
    // Both commit in one entry, while timers are on their way to the executor.
    await run(Promise.all([timers.pause("note"), admin.command("other", "paused")]));
    await world.runFor(500);
    const before = await fired();
    const count = before.length - 1;
    expect([before.at(-1), count < keys.length]).toEqual(["paused", true]);
    const { timers: left } = await run(timers.page({ limit: 1_000 }));
    expect(left.map(({ key, attempts }) => [key, attempts])).toEqual(
      keys.slice(count).map((key) => [key, 0]),
    );
    await run(timers.resume("note"));
    await world.runFor(2_000);
    expect(await fired()).toEqual([...before, ...keys.slice(count)]);
  });

  it("cannot cancel, retry or pause the timers that a module protects", async () => {
    const { run, set, timers } = await start();
    await set([{ key: "a", afterMs: 60_000 }, "vital"]);
    const calls = [timers.cancel("a"), timers.retry("a"), timers.pause("vital")];
    expect(await run(Promise.all(calls.map((call) => call.catch(({ code }) => code))))).toEqual(
      Array(3).fill("OCTOPII_INVALID_INPUT"),
    );
    expect(await run(timers.status())).toMatchObject([
      { isProtected: true, isPaused: false, pending: 1 },
    ]);
  });

  it("sees a retried dead letter without the key that a newer timer has", async () => {
    const { run, set, timers, jobs, world } = await start();
    await set([{ key: "a", afterMs: 0 }, "refuse", "old"]);
    await world.runFor(200);
    await run(timers.pause("refuse"));
    await set([{ key: "a", afterMs: 60_000 }, "refuse", "new"]);
    const [letter] = (await run(jobs.list({ name: "timer:refuse", state: "failed" }))).jobs;
    await run(jobs.retry(String(letter?.id)));
    expect((await run(timers.page())).timers.map(({ key, input }) => [key, input])).toEqual([
      [undefined, "old"],
      ["a", "new"],
    ]);
  });
});

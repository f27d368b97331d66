import { describe, expect, it } from "vitest";
import type { EnqueueOptions } from "../../src/definition/jobs.ts";
import { RetryAfterError } from "../../src/index.ts";
import { startShop } from "./shop.ts";

const hourMs = 3_600_000;
const unfinished = ["blocked", "delayed", "waiting", "active"] as const;

/** Small entries make a bulk change of 200 jobs take several transactions. */
async function start(settings: Parameters<typeof startShop>[0] = {}) {
  const shop = await startShop(settings, { maxEntryBytes: 32 * 1024 });
  const { run, jobs } = shop;
  return {
    ...shop,
    async addMany(count: number, getOptions: (index: number) => EnqueueOptions = () => ({})) {
      const enqueue = (_: unknown, at: number) => jobs.enqueue("work", `${at}`, getOptions(at));
      await run(Promise.all(Array.from({ length: count }, enqueue)));
    },
    /** Returns the counts that are not 0, after comparing them with the queues. */
    async getCounts() {
      const { counts = {} } = (await run(jobs.status())).find(({ name }) => name === "work") ?? {};
      const entries = Object.entries<number>(counts);
      for (const [state, count] of entries) {
        const page = await run(jobs.page({ name: "work", state: state as never, limit: 1_000 }));
        expect(page.jobs).toHaveLength(count);
      }
      return Object.fromEntries(entries.filter(([, count]) => count > 0));
    },
  };
}

function fail(): never {
  throw new Error("down");
}

describe("a bulk change", () => {
  it("retries each dead letter once in few commits, and deletes them", async () => {
    const { world, run, jobs, addMany, getCounts, handler, starts, leader } = await start({
      maxAttempts: 1,
    });
    handler.run = fail;
    await addMany(200);
    await world.runFor(2_000);
    expect(await run(jobs.retryAll("work"))).toBe(200);
    await world.runFor(2_000);
    expect(starts).toHaveLength(400);
    expect(await run(jobs.deleteAll("work", ["completed", "cancelled"]))).toBe(0);
    const getIndex = () => leader().cluster.status().commitIndex;
    const before = getIndex();
    expect(await run(jobs.deleteAll("work", ["failed"]))).toBe(200);
    expect(getIndex() - before).toBeGreaterThan(1);
    expect(getIndex() - before).toBeLessThan(20);
    expect(await getCounts()).toEqual({});
  });

  it("cancels jobs in every state, frees their groups and keys, and spares newer jobs", async () => {
    const { world, run, jobs, add, addMany, getCounts, handler } = await start({ concurrency: 2 });
    handler.run = (_, { signal }) => new Promise((end) => signal.addEventListener("abort", end));
    await addMany(200, (at) => ({
      ...(at % 2 === 0 && { group: `g${at % 6}` }),
      ...(at % 5 === 0 && { delayMs: hourMs }),
      ...(at % 7 === 0 && { deduplicationKey: `k${at}`, deduplicateUntil: "finished" }),
    }));
    await world.runFor(500);
    expect(Object.keys(await getCounts())).toEqual(unfinished);
    handler.run = () => 1;
    const cancelled = jobs.cancelAll("work", unfinished);
    const newer = await add("newer", { delayMs: hourMs });
    expect(await run(cancelled)).toBe(200);
    await world.runFor(3_000);
    expect(await getCounts()).toEqual({ cancelled: 200, delayed: 1 });
    expect(await run(jobs.get(newer))).toMatchObject({ state: "delayed" });
    await run(
      jobs.wait(
        await add("again", { group: "g0", deduplicationKey: "k0", deduplicateUntil: "finished" }),
      ),
    );
    expect(await run(jobs.deleteAll("work", ["cancelled", "completed"]))).toBe(201);
    expect((await run(jobs.page({ group: "g0" }))).jobs).toEqual([]);
  });

  it("cancels only the selected state, with the jobs that this unblocks", async () => {
    const { run, jobs, addMany, getCounts } = await start();
    await run(jobs.pause("work"));
    await addMany(40, (at) => (at < 30 ? { group: "g" } : { delayMs: hourMs }));
    expect(await run(jobs.cancelAll("work", ["waiting"]))).toBe(30);
    expect(await getCounts()).toEqual({ cancelled: 30, delayed: 10 });
  });

  it("starts each delayed job once, even if it is delayed again", async () => {
    const { world, run, jobs, addMany, handler, starts } = await start({ retryDelayMs: hourMs });
    handler.run = fail;
    await addMany(200, () => ({ delayMs: 60_000 }));
    expect(await run(jobs.promoteAll("work"))).toBe(200);
    await world.runFor(2_000);
    expect(starts).toHaveLength(200);
  });

  it("rejects an unknown type, a state that it cannot change, and an idempotency key", async () => {
    const { run, jobs } = await start();
    await expect(run(jobs.retryAll("nope"))).rejects.toThrow("no job named");
    for (const states of [undefined, [], ["waiting"]])
      await expect(jobs.deleteAll("work", states as never)).rejects.toThrow("states must be");
    const options = { idempotencyKey: "k" } as never;
    await expect(jobs.retryAll("work", options)).rejects.toThrow("idempotencyKey");
  });
});

describe("promote", () => {
  it.for([undefined, "g"])("ends the wait of a RetryAfterError in the group %s", async (group) => {
    const { world, run, jobs, add, handler, starts } = await start();
    handler.run = () => Promise.reject(new RetryAfterError(hourMs));
    const id = await add("a", { group });
    await world.runFor(500);
    handler.run = () => 1;
    expect(await run(jobs.promote(id))).toBe(true);
    await world.runFor(500);
    expect(starts).toHaveLength(2);
    expect(await run(jobs.promote(id))).toBe(false);
  });

  it("keeps the rate limit of a group", async () => {
    const { world, run, jobs, add } = await start();
    const group = { id: "g", rateLimit: { max: 1, durationMs: hourMs } };
    await add("a", { group });
    const id = await add("b", { group });
    await world.runFor(500);
    expect(await run(jobs.get(id))).toMatchObject({ state: "delayed" });
    expect(await run(jobs.promote(id))).toBe(false);
  });
});

import { describe, expect, it } from "vitest";
import { RetryAfterError, UnrecoverableError } from "../../src/index.ts";
import { startShop } from "./shop.ts";

const retryAfter = (ms: number) => Promise.reject(new RetryAfterError(ms));

describe("RetryAfterError", () => {
  it("uses no attempt, and visibly holds back the type until resume()", async () => {
    const shop = await startShop({ maxAttempts: 1 });
    const { world, run, jobs, add, get, handler, inputs, logs } = shop;
    handler.run = () => retryAfter(2_000);
    const id = await add("a");
    await world.runFor(200);
    await add("b");
    await world.runFor(1_000);
    expect(inputs()).toEqual(["a"]);
    const job = await get(id);
    expect(job).toMatchObject({ state: "delayed", attempts: 0, postponedAt: expect.any(Number) });
    const [, status] = await run(jobs.status());
    expect(status).toMatchObject({ rateLimitedUntil: job?.dueAt, attempts: { failed: 0 } });
    expect(logs).toContain("Job was asked to wait");
    await world.runFor(1_500);
    expect(inputs().sort()).toEqual(["a", "a", "b"]);
    handler.run = () => "done";
    const last = await add("c");
    await run(jobs.resume("work"));
    await world.runFor(200);
    expect(await get(last)).toMatchObject({ state: "completed" });
    expect(await run(jobs.wait(id))).toBe("done");
  });

  it("holds back only the group of a job that has one", async () => {
    const { world, add, handler, inputs } = await startShop();
    handler.run = () => (inputs().length === 1 ? retryAfter(2_000) : 0);
    const group = { id: "g", concurrency: 5 };
    await add("a", { group });
    await world.runFor(200);
    await add("b", { group });
    await add("other");
    await world.runFor(1_000);
    expect(inputs()).toEqual(["a", "other"]);
    await world.runFor(1_500);
    expect(inputs()).toHaveLength(4);
  });

  it("uses attempts after maxRetryAfterMs, and never repeats a job without a delay", async () => {
    const shop = await startShop({ maxAttempts: 2, maxRetryAfterMs: 1_000 });
    const { run, jobs, add, handler, starts } = shop;
    handler.run = () => retryAfter(0);
    await expect(run(jobs.wait(await add("a")))).rejects.toThrow(/dead letter: .* retry after/);
    expect(starts.length).toBeGreaterThan(4);
    expect(starts.length).toBeLessThan(13);
  });
});

describe("retention", () => {
  it("lets a caller wait for a result even if it is 0", async () => {
    const { world, run, jobs, add, get } = await startShop({ retentionMs: 0 });
    const id = await add("abc");
    await add("due", { delayMs: 200 });
    await world.runFor(5_000);
    expect(await run(jobs.wait(id))).toBe(3);
    await world.runFor(7_000);
    expect(await get(id)).toBeUndefined();
  });

  it.each([
    [{ retentionMs: 0 }, 1],
    [{ deadLetterRetentionMs: 15_000 }, 0],
  ])("of %o keeps %i dead letters", async (settings, count) => {
    const { world, run, jobs, add, get, handler } = await startShop(settings);
    handler.run = (input) => input === "fatal" && Promise.reject(new UnrecoverableError("No"));
    const id = await add("fatal", { group: "g" });
    await add("fine");
    await world.runFor(14_000);
    expect(await get(id)).toMatchObject({ state: "failed" });
    await world.runFor(3_000);
    expect((await run(jobs.list({ group: "g" }))).jobs).toHaveLength(count);
  });
});

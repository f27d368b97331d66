import { describe, expect, it } from "vitest";
import { RetryAfterError, UnrecoverableError } from "../../src/index.ts";
import { toErrorCode } from "../support/error-code.ts";
import { hang, startShop } from "./shop.ts";

describe("a job", () => {
  it("runs once after its command commits, and the idle queue then appends nothing", async () => {
    const { run, world, client, jobs, leader, starts, get } = await startShop();
    await expect(run(client.commands.refuse())).rejects.toMatchObject({ code: "NO" });
    const id = await run(client.commands.order(["abc"]));
    expect(await run(jobs.wait(id))).toBe(3);
    await world.runFor(200);
    const { commitIndex } = leader().cluster.status();
    await world.runFor(20_000);
    expect(leader().cluster.status().commitIndex).toBe(commitIndex);
    expect(starts).toMatchObject([{ input: "abc", attempt: 1 }]);
    expect(await get(id)).toMatchObject({ state: "completed", attempts: 1, result: 3 });
  });

  it("fails its command if its type, input or options are invalid", async () => {
    const { run, client, jobs } = await startShop();
    const calls = [
      [() => jobs.enqueue("toString" as "work", "a"), "UNKNOWN_NAME"],
      [() => client.commands.order([1 as never]), "INVALID_INPUT"],
      [() => client.commands.order(["a", { delay: 1 } as never]), "INVALID_INPUT"],
      [() => client.commands.order(["a", { priority: 0.5 }]), "INVALID_INPUT"],
      [() => client.commands.order(["a", { group: "" }]), "INVALID_INPUT"],
    ] as const;
    for (const [call, code] of calls)
      await expect(run(call())).rejects.toMatchObject({ code: toErrorCode(code) });
    expect(await run(client.queries.payments("ordered"))).toBeUndefined();
    await expect(startShop({ attempts: 3 } as never)).rejects.toThrow(/work\.attempts is unknown/);
  });

  it("starts by priority, after its delay, and once for each deduplication key", async () => {
    const { run, world, jobs, add, inputs, starts } = await startShop({ concurrency: 1 });
    await run(jobs.pause("work"));
    const addedAt = world.now();
    await add("late", { delayMs: 3_000, priority: -9 });
    await add("low", { priority: 5 });
    const id = await add("first", { deduplicationKey: "k", deduplicateUntil: "finished" });
    expect(await add("duplicate", { deduplicationKey: "k", deduplicateUntil: "finished" })).toBe(
      id,
    );
    await add("second");
    await add("urgent", { priority: -1 });
    await world.runFor(1_000);
    const [, status] = await run(jobs.status());
    expect(status).toMatchObject({ isPaused: true, counts: { waiting: 4, delayed: 1 } });
    expect(status?.oldestWaitingMs).toBeGreaterThanOrEqual(1_000);
    const selection = { name: "work", state: "waiting", limit: 3 } as const;
    const { cursor } = await run(jobs.page(selection));
    expect((await run(jobs.page({ ...selection, cursor }))).jobs).toMatchObject([{ input: "low" }]);
    await run(jobs.resume("work"));
    await world.runFor(3_000);
    expect(inputs()).toEqual(["urgent", "first", "second", "low", "late"]);
    expect(starts.at(-1)?.at).toBeGreaterThanOrEqual(addedAt + 3_000);
    expect(await add("again", { deduplicationKey: "k", deduplicateUntil: "finished" })).not.toBe(
      id,
    );
  });

  it("is listed with all other selected jobs, or the list fails", async () => {
    const { run, jobs, add } = await startShop();
    await run(jobs.pause("work"));
    const selection = { name: "work", state: "waiting" } as const;
    for (let n = 0; n < 101; n++) await add(`${n}`);
    expect((await run(jobs.page(selection))).jobs).toHaveLength(100);
    expect((await run(jobs.list(selection))).jobs).toHaveLength(101);
    for (let n = 0; n < 20; n++) await add("x".repeat(60_000));
    for (const limit of [undefined, 1_000])
      await expect(run(jobs.list({ ...selection, limit }))).rejects.toThrow("Use jobs.page()");
    expect((await run(jobs.list({ ...selection, limit: 2 }))).jobs).toHaveLength(2);
  });

  it("holds its group through its retries, and delays no other group", async () => {
    const { world, run, jobs, add, inputs, handler } = await startShop();
    handler.run = (input, { attempt }) => {
      if (input === "a1" && attempt < 3) throw new Error("not yet");
    };
    await add("a1", { group: "a" });
    const cancelled = await add("a2", { group: "a" });
    for (const input of ["a3", "b1", "b2"]) await add(input, { group: input[0], priority: -1 });
    expect(await run(jobs.cancel(cancelled))).toBe(true);
    await world.runFor(5_000);
    expect(inputs()).toEqual(["a1", "b1", "b2", "a1", "a1", "a3"]);
  });

  it("keeps to its type's concurrency and rate limit across all workers", async () => {
    const rateLimit = { max: 5, durationMs: 1_000 };
    const { world, run, jobs, starts, handler, sleep } = await startShop({
      concurrency: 2,
      rateLimit,
    });
    let [running, most] = [0, 0];
    handler.run = async () => {
      most = Math.max(most, ++running);
      await sleep(30);
      running--;
    };
    await run(Promise.all(Array.from({ length: 20 }, () => jobs.enqueue("work", "x"))));
    await world.runFor(4_000);
    const spans = starts.slice(5).map(({ at }, index) => at - (starts[index]?.at as number));
    expect([starts.length, most]).toEqual([20, 2]);
    expect(Math.min(...spans)).toBeGreaterThan(950);
  });

  it("keeps to a rate limit whose claims are recorded together, and nearly reaches it", async () => {
    const rateLimit = { max: 12, durationMs: 1_600 };
    const { world, run, jobs, handler, sleep } = await startShop({ concurrency: 1, rateLimit });
    // The claims of the second period are closer together than those of the first.
    handler.run = (input) => sleep(Number(input) < 12 ? 30 : 0);
    await run(Promise.all(Array.from({ length: 36 }, (_, at) => jobs.enqueue("work", `${at}`))));
    await world.runFor(4_500);
    const done = await run(jobs.list({ name: "work", state: "completed" }));
    const times = done.jobs.map(({ startedAt }) => startedAt as number);
    const spans = times.slice(12).map((at, index) => at - (times[index] as number));
    expect(spans).toHaveLength(24);
    expect(Math.min(...spans)).toBeGreaterThanOrEqual(1_600);
    expect(Math.max(...spans)).toBeLessThan(1_750);
  });

  it("becomes a dead letter that can be listed, retried and deleted", async () => {
    const shop = await startShop({ maxAttempts: 2, timeoutMs: 500, maxRetryAfterMs: 0 });
    const { world, run, jobs, add, get, starts, handler, logs } = shop;
    handler.run = (input) => {
      if (input === "fatal") throw new UnrecoverableError("bad card");
      if (input === "later") throw new RetryAfterError(4_000);
      return hang();
    };
    const [fatal, later, slow] = [
      await add("fatal"),
      await add("later", { group: "g" }),
      await add("slow"),
    ];
    await expect(run(jobs.wait(fatal))).rejects.toThrow(/dead letter: bad card/);
    await world.runFor(3_000);
    expect(await get(later)).toMatchObject({ state: "delayed", attempts: 1 });
    await world.runFor(2_000);
    expect((await run(jobs.list({ name: "work", state: "failed" }))).jobs).toMatchObject([
      { id: fatal, input: "fatal", attempts: 1 },
      { id: slow, attempts: 2, error: { code: "OCTOPII_TIMEOUT" } },
      { id: later, attempts: 2 },
    ]);
    expect(starts.filter(({ signal }) => signal.aborted)).toHaveLength(2);
    expect(logs).toContain("Job became a dead letter");
    handler.run = () => "fixed";
    expect(await run(Promise.all([jobs.retry(fatal), jobs.delete(slow)]))).toEqual([true, true]);
    expect([await run(jobs.wait(fatal)), await get(slow)]).toEqual(["fixed", undefined]);
  });

  it("reports its progress, and is aborted and cannot complete once cancelled", async () => {
    const { world, run, jobs, add, get, handler, client } = await startShop();
    const refused = new Promise((resolve) => {
      handler.run = (_, { updateProgress, signal, complete }) => {
        updateProgress({ done: 1 });
        return new Promise((done) => signal.addEventListener("abort", done))
          .then(() => complete.pay("order"))
          .catch(resolve);
      };
    });
    const id = await add("a");
    await world.runFor(300);
    expect(await get(id)).toMatchObject({ state: "active", progress: { done: 1 } });
    await run(jobs.cancel(id));
    expect(await run(refused)).toMatchObject({ code: "OCTOPII_STORE_LEASE_LOST" });
    await expect(run(jobs.wait(id))).rejects.toMatchObject({ details: { state: "cancelled" } });
    expect(await run(client.queries.payments("order"))).toBeUndefined();
  });

  it("is deleted after retentionMs, and completes even if its result cannot be stored", async () => {
    const { world, run, jobs, add, get, handler, starts } = await startShop({
      retentionMs: 12_000,
    });
    handler.run = () => new Response("sent");
    const id = await add("a".repeat(100_000));
    await expect(run(jobs.wait(id))).rejects.toThrow(/completed, but its result was not stored/);
    await world.runFor(13_500);
    expect([await get(id), starts[0]?.input.length, starts.length]).toEqual([
      undefined,
      100_000,
      1,
    ]);
  });

  it("still runs when the store is full, which frees its space", async () => {
    const shop = await startShop({}, { maxDataBytes: 20_000 });
    const { world, run, jobs, add, starts } = shop;
    await run(jobs.pause("work"));
    let added = 0;
    const fill = async () => {
      for (; ; added++) await add("x".repeat(2_000), { group: "g" });
    };
    await expect(fill()).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    await run(jobs.resume("work"));
    await world.runFor(3_000);
    expect(starts).toHaveLength(added);
    await add("x".repeat(2_000));
  });

  it("loses no attempt while its completion finds no space, and lets the others drain", async () => {
    const shop = await startShop({ maxAttempts: 1, concurrency: 1 }, { maxDataBytes: 20_000 });
    const { world, run, jobs, add, get, handler, starts } = shop;
    handler.run = (input, { complete }) => (input === "pay" ? complete.pay("o".repeat(200)) : 0);
    await run(jobs.pause("work"));
    const id = await add("pay");
    await add("x".repeat(2_000), { delayMs: 25_000 });
    await add("x".repeat(20_000), { delayMs: 25_000 });
    await run(jobs.resume("work"));
    await world.runFor(22_000);
    const error = { code: "OCTOPII_NO_SPACE" };
    expect(await get(id)).toMatchObject({ state: "delayed", attempts: 0, error });
    expect(await run(jobs.wait(id))).toBe(42);
    const times = starts.filter(({ input }) => input === "pay").map(({ at }) => at);
    expect(times.map((at) => Math.round((at - (times[0] as number)) / 1_000))).toEqual([
      0, 10, 20, 40,
    ]);
  });
});

import { describe, expect, it } from "vitest";
import { type Job, type JobSelection, UnrecoverableError } from "../../src/index.ts";
import { hang, startShop } from "./shop.ts";

const rateLimit = { max: 2, durationMs: 1_000 };

describe("groups", () => {
  it("take turns", async () => {
    const { world, run, jobs, add, inputs } = await startShop({ concurrency: 1 });
    await run(jobs.pause("work"));
    for (const group of "aaabbbc") await add(group, { group });
    await run(jobs.resume("work"));
    await world.runFor(1_000);
    expect(inputs().join("")).toBe("abcabab");
  });

  it("each keep to their own concurrency, which a later enqueue changes", async () => {
    const { world, run, jobs, add, inputs, handler } = await startShop();
    handler.run = hang;
    const ids: string[] = [];
    for (const id of "aaaaabbbbb")
      ids.push(await add(id, { group: { id, concurrency: id === "a" ? 2 : 3 } }));
    await add("a", { group: "a" });
    await world.runFor(500);
    expect(inputs().join("")).toBe("aabbb");
    await run(jobs.cancel(ids[2] as string));
    await add("a", { group: { id: "a", concurrency: 4 } });
    await world.runFor(500);
    expect(inputs().join("")).toBe("aabbbaa");
  });

  it("keep to their rate limit, even if they are empty between two jobs", async () => {
    const { world, run, jobs, add, starts } = await startShop();
    const group = { id: "slow", concurrency: 3, rateLimit };
    for (let i = 0; i < 4; i++) await run(jobs.wait(await add("slow", { group })));
    for (let i = 0; i < 6; i++) await add("slow", { group });
    await add("fast", { group: "fast" });
    await world.runFor(3_500);
    const times = starts.filter(({ input }) => input === "slow").map(({ at }) => at);
    const spans = times.slice(2).map((at, index) => at - (times[index] as number));
    expect(spans).toHaveLength(8);
    expect(Math.min(...spans)).toBeGreaterThan(950);
    expect(starts[4]?.input).toBe("fast");
  });

  it("start the jobs that are queued when a merged enqueue raises their limits", async () => {
    const { world, add, handler, starts } = await startShop();
    handler.run = hang;
    const daily = { id: "g", concurrency: 2, rateLimit: { max: 1, durationMs: 86_400_000 } };
    for (let i = 0; i < 14; i++)
      await add("a", { group: daily, deduplicationKey: `${i}`, deduplicateUntil: "finished" });
    await world.runFor(500);
    expect(starts).toHaveLength(1);
    await add("a", {
      group: { id: "g", concurrency: 12 },
      deduplicationKey: "13",
      deduplicateUntil: "finished",
    });
    await world.runFor(1_000);
    expect(starts).toHaveLength(12);
  });

  it("get their limits back from a retried dead letter", async () => {
    const { world, run, jobs, add, handler, starts } = await startShop();
    handler.run = () => Promise.reject(new UnrecoverableError("Down"));
    const group = { id: "g", concurrency: 2 };
    const ids = [await add("a", { group }), await add("b", { group }), await add("c", { group })];
    await world.runFor(500);
    handler.run = hang;
    for (const id of ids) await run(jobs.retry(id));
    await world.runFor(500);
    expect(starts).toHaveLength(5);
  });

  it("are listed across types and states, in pages", async () => {
    const { world, run, jobs, add, handler } = await startShop();
    handler.run = (input) => (input === "active" ? hang() : 0);
    for (const input of ["completed", "active", "blocked"]) await add(input, { group: "g" });
    await run(jobs.enqueue("other", "other", { group: "g" }));
    await add("elsewhere", { group: "g2" });
    await world.runFor(500);
    const list = async (selection: JobSelection, cursor?: string): Promise<Job["input"][]> => {
      const page = await run(jobs.page({ ...selection, limit: 1, cursor }));
      const rest = page.cursor === undefined ? [] : await list(selection, page.cursor);
      return [...page.jobs.map(({ input, state }) => input ?? state), ...rest];
    };
    expect(await list({ group: "g" })).toEqual(["blocked", "other", "active", "completed"]);
    expect(await list({ group: "g", state: "blocked" })).toEqual(["blocked", "other"]);
    expect(await list({ group: "g", name: "other" })).toEqual(["other"]);
  });

  it("reject invalid limits", async () => {
    const { add } = await startShop();
    for (const group of [{}, null, { id: "g", concurrency: 0 }, { id: "g", limit: rateLimit }])
      await expect(add("a", { group } as never)).rejects.toMatchObject({
        code: "OCTOPII_INVALID_INPUT",
        message: expect.stringContaining("group"),
      });
  });
});

describe("a deduplication key", () => {
  it("merges only jobs that have not started, if asked to, and runs one at a time", async () => {
    const { world, run, jobs, add, get, handler, sleep, inputs } = await startShop();
    handler.run = (input) => sleep(input === "other" ? 0 : 1_000);
    const group = { id: "g", concurrency: 3 };
    const options = { deduplicationKey: "k", deduplicateUntil: "started", group } as const;
    await add("first", options);
    await world.runFor(200);
    const second = await add("second", options);
    expect(await add("third", options)).toBe(second);
    await run(jobs.wait(await add("other", { group })));
    expect(await get(second)).toMatchObject({ state: "blocked" });
    await run(jobs.wait(second));
    expect(inputs()).toEqual(["first", "other", "third"]);
  });

  it("is refused without a mode, from a caller and in a command", async () => {
    const { run, jobs, client } = await startShop();
    const options = { deduplicationKey: "k" } as never;
    const refusal = {
      code: "OCTOPII_INVALID_INPUT",
      outcome: "failed",
      message: expect.stringMatching(/"finished".*"started"/),
    };
    await expect(run(jobs.enqueue("work", "a", options))).rejects.toMatchObject(refusal);
    await expect(run(client.commands.order(["a", options]))).rejects.toMatchObject(refusal);
  });

  it("runs retried dead letters one after the other", async () => {
    const { world, run, jobs, add, handler, sleep, starts } = await startShop({ maxAttempts: 1 });
    handler.run = () => Promise.reject(new Error("Down"));
    const ids: string[] = [];
    for (const input of "abc") {
      ids.push(await add(input, { deduplicationKey: "k", deduplicateUntil: "finished" }));
      await world.runFor(200);
    }
    handler.run = () => sleep(1_000);
    for (const id of ids) expect(await run(jobs.retry(id))).toBe(true);
    expect(await add("d", { deduplicationKey: "k", deduplicateUntil: "finished" })).toBe(ids[2]);
    await world.runFor(500);
    expect(starts).toHaveLength(4);
    await world.runFor(3_000);
    expect(starts.map(({ input }) => input).join("")).toBe("abcabc");
  });
});

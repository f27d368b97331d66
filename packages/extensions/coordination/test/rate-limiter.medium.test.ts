import { defineStore } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { rateLimiter } from "../src/index.ts";
import type { RateLimiterOptions } from "../src/rate-limit/rate-limiter.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

const dayMs = 86_400_000;
const name = "n".repeat(40);

function define(options: RateLimiterOptions) {
  const limiter = rateLimiter(name, options);
  const app = defineStore({
    name: "app",
    include: [limiter],
    commands: {
      takeEach: (context, costs: number[]) =>
        costs.map((cost) => limiter.take(context, { key: "a", cost })),
    },
    queries: { revision: ({ revision }) => revision },
  });
  return { limiter, app };
}

async function start(options: RateLimiterOptions, limits?: { maxDataBytes: number }) {
  const { limiter, app } = define(options);
  const cluster = await startCluster(app, { options: limits });
  const client = connectCoordinator(cluster.world, "client").store;
  const take = (cost = 1, key = "a") => cluster.run(limiter.take(client, { key, cost }));
  return { ...cluster, limiter, client, take };
}

it("allows a burst for each key, and says when to retry", async () => {
  const cluster = await start({ limit: 3, intervalMs: 10_000, burst: 7 });
  const { run, world, limiter, leader, follower, take } = cluster;
  expect(await run(leader().commands.takeEach([0, 5, 3, 2, 2]))).toEqual([
    { allowed: true, remaining: 7, retryAfterMs: 0 },
    { allowed: true, remaining: 2, retryAfterMs: 0 },
    { allowed: false, remaining: 2, retryAfterMs: 3_334 },
    { allowed: true, remaining: 0, retryAfterMs: 0 },
    { allowed: false, remaining: 0, retryAfterMs: 6_667 },
  ]);
  expect(await take(1, "b".repeat(256))).toMatchObject({ allowed: true, remaining: 6 });
  await world.runFor((await take()).retryAfterMs - 100);
  const early = await take();
  expect(early.allowed).toBe(false);
  await world.runFor(early.retryAfterMs);
  expect([(await take()).allowed, (await take()).allowed]).toEqual([true, false]);
  await run(limiter.reset(follower(), "a"));
  expect(await take(7)).toMatchObject({ allowed: true });
});

it.each([1_000_000, 2 ** 40 + 1])("counts a monthly quota of %d exactly", async (limit) => {
  const { run, leader, take } = await start({ limit, intervalMs: 30 * dayMs });
  expect(await run(leader().commands.takeEach([limit - 1, 2, 1, limit]))).toMatchObject([
    { allowed: true, remaining: 1 },
    { allowed: false, remaining: 1, retryAfterMs: Math.ceil((30 * dayMs) / limit) },
    { allowed: true, remaining: 0 },
    { allowed: false, remaining: 0, retryAfterMs: 30 * dayMs },
  ]);
  expect((await take(limit)).retryAfterMs).toBeGreaterThan(30 * dayMs - 1_000);
});

it("writes no row for a refusal, and deletes a bucket once it is full", async () => {
  const { run, world, leader, take } = await start({ limit: 1, intervalMs: 3_000 });
  const getRevision = () => run(leader().queries.revision());
  await take();
  const revision = await getRevision();

  for (let i = 0; i < 10; i++) expect(await take()).toMatchObject({ allowed: false });
  await take(0, "b");
  expect(await getRevision()).toBe(revision);

  const changes = leader().watch(`rateLimit.${name}` as never, { afterRevision: revision });
  await world.runFor(3_500);
  expect((await run(changes.next())).value).toMatchObject({ key: "a", value: undefined });
});

it("holds the rate for competing clients while leaders crash", async () => {
  const cluster = await start({ limit: 2, intervalMs: 1_000, burst: 10 });
  const { run, world, limiter, crashLeader } = cluster;
  const { clock } = world.process("client");
  const startedAt = clock.now();
  let [allowed, isDone] = [0, false];
  const callers = ["a", "b", "c"].map(async (id) => {
    const { store, process } = connectCoordinator(world, id);
    while (!isDone) {
      const result = await limiter.take(store, { key: "a" });
      if (result.allowed) allowed++;
      await new Promise<void>((done) => process.scheduler.setTimer(result.retryAfterMs, done));
    }
  });
  for (let i = 0; i < 3; i++) {
    await crashLeader();
    await world.runFor(3_000);
  }
  isDone = true;
  const maxAllowed = 10 + (clock.now() - startedAt) / 500;
  expect(allowed).toBeLessThanOrEqual(maxAllowed);
  expect(allowed).toBeGreaterThan(maxAllowed - 4);
  await run(Promise.all(callers));
});

it.each(["with", "without"])("refills after the clocks step back, %s a reset", async (how) => {
  const { run, world, leader, stepClocks, take } = await start({ limit: 1, intervalMs: 10_000 });
  await stepClocks(30 * dayMs);
  await take();
  await stepClocks(-30 * dayMs);
  if (how === "with") await run(leader().cluster.resetTime());
  const { allowed, retryAfterMs } = await take();
  expect(allowed).toBe(false);
  expect(retryAfterMs).toBeLessThan(10_000);
  await world.runFor(retryAfterMs / 0.9 + 100);
  expect(await take()).toMatchObject({ allowed: true });
});

it("applies deployed options to the existing buckets", async () => {
  const { world, powerCycle, take } = await start({ limit: 100, intervalMs: dayMs });
  await take(100);
  await powerCycle([1, 2, 3], 100, define({ limit: 1, intervalMs: 5_000 }).app);
  const { allowed, retryAfterMs } = await take();
  expect([allowed, retryAfterMs < 5_000]).toEqual([false, true]);
  await world.runFor(retryAfterMs);
  expect(await take()).toMatchObject({ allowed: true });
});

it("serves existing buckets at the quota, and new ones after those expire", async () => {
  const { world, take } = await start({ limit: 2, intervalMs: 4_000 }, { maxDataBytes: 500 });
  const key = "k".repeat(256);
  await take(1, key);
  await expect(take()).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
  expect([(await take(1, key)).allowed, (await take(1, key)).allowed]).toEqual([true, false]);
  await world.runFor(6_000);
  expect(await take()).toMatchObject({ allowed: true });
});

it("rejects bad input", async () => {
  const { run, leader, take } = await start({ limit: 2, intervalMs: dayMs });
  const invalid = { code: "OCTOPII_INVALID_INPUT" };
  for (const cost of [-1, 0.5, 3, Number.NaN]) {
    await expect(take(cost)).rejects.toMatchObject(invalid);
    await expect(run(leader().commands.takeEach([cost]))).rejects.toMatchObject(invalid);
  }
  await expect(take(1, "")).rejects.toMatchObject(invalid);
  expect(await take(0)).toMatchObject({ remaining: 2 });
  expect(() => rateLimiter("a", undefined as never)).toThrow("options.limit must be");
  expect(() => rateLimiter("a", { limit: 1 } as never)).toThrow("options.intervalMs must be");
  const endless = { limit: 1, intervalMs: 2 ** 30, burst: 2 ** 30 };
  expect(() => rateLimiter("a", endless)).toThrow("options.burst must be");
  expect(() => rateLimiter("a", { limit: 1, windowMs: 1 } as never)).toThrow("windowMs is unknown");
});

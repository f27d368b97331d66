import { defineStore, StoreError, table } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { rateLimiter } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

const limit = 20;
const key = "ada";
const limiter = rateLimiter("guesses", { limit, intervalMs: 2 ** 40 });

async function start(options?: { maxDataBytes?: number; maxEntryBytes?: number }) {
  const seen = { runs: 0 };
  const app = defineStore({
    name: "app",
    include: [limiter],
    tables: { rows: table<string>() },
    commands: {
      guess(context, how: string) {
        seen.runs++;
        if (how === "reset") limiter.reset(context, key);
        if (!limiter.take(context, { key }).allowed) return context.reject("LIMITED");
        if (how === "right") return context.db.rows.delete("code");
        context.db.rows.set("guess", how);
        if (how === "throw") throw new Error("Wrong");
        if (how === "wait" && seen.runs < 3) {
          const details = { state: "building" };
          throw new StoreError("OCTOPII_STORE_INDEX_NOT_READY", "Building", { details });
        }
        return context.reject("WRONG");
      },
      write(context, [rowBytes, resultBytes]: [number, number]) {
        seen.runs++;
        limiter.take(context, { key });
        context.db.rows.set("large", "x".repeat(rowBytes));
        return "x".repeat(resultBytes);
      },
      fill: ({ db }) => db.rows.set("code", "x".repeat(600)),
      guessLater: ({ schedule }, how: string) => schedule({ key: how, afterMs: 1 }, "guess", how),
    },
    queries: { keys: ({ db }) => db.rows.keys() },
  });
  const cluster = await startCluster(app, { options });
  const client = connectCoordinator(cluster.world, "client").store;
  const commands = client.commands as unknown as ReturnType<typeof cluster.leader>["commands"];
  const guess = (how: string, idempotencyKey?: string) =>
    commands.guess(how, { idempotencyKey }).catch((error: StoreError): string => error.code);
  const countTaken = async () =>
    limit - (await cluster.run(limiter.take(client, { key, cost: 0 }))).remaining;
  return { ...cluster, commands, seen, guess, countTaken };
}

it("keeps only the take of a failed command, and takes nothing for a stored answer", async () => {
  const { run, leader, guess, countTaken } = await start();
  const failed = "OCTOPII_HANDLER_FAILED";
  for (const [how, idempotencyKey, code, taken] of [
    ["reject", undefined, "WRONG", 1],
    ["throw", undefined, failed, 2],
    ["reset", undefined, "WRONG", 3],
    ["reject", "a", "WRONG", 4],
    ["reject", "a", "WRONG", 4],
    ["throw", "b", failed, 5],
    ["throw", "b", failed, 6],
  ] as const)
    expect([await run(guess(how, idempotencyKey)), await countTaken()]).toEqual([code, taken]);
  expect(await run(leader().queries.keys())).toEqual([]);
});

it("takes once for a call that waits for an index", async () => {
  const { run, seen, guess, countTaken } = await start();
  expect(await run(guess("wait"))).toBe("WRONG");
  expect([seen.runs, await countTaken()]).toEqual([3, 1]);
});

it("takes once for each call that overflows a log entry", async () => {
  const { run, seen, commands, countTaken } = await start({ maxEntryBytes: 65_536 });
  await run(Promise.all([1, 2, 3].map(() => commands.write([40_000, 0]))));
  expect(seen.runs).toBeGreaterThan(3);
  expect(await countTaken()).toBe(3);
  const tooLarge = { code: "OCTOPII_TOO_LARGE" };
  await expect(run(commands.write([70_000, 0]))).rejects.toMatchObject(tooLarge);
  await expect(run(commands.write([60_000, 10_000]))).rejects.toMatchObject(tooLarge);
  expect(await countTaken()).toBe(5);
});

it("takes only for the last attempt of a timer", async () => {
  const { run, world, seen, commands, countTaken } = await start();
  await run(commands.guessLater("throw"));
  await world.runFor(5_000);
  expect(seen.runs).toBeGreaterThan(1);
  expect(await countTaken()).toBe(0);
  await run(commands.guessLater("reject"));
  await world.runFor(500);
  expect(await countTaken()).toBe(1);
});

it("judges no guess that a full store cannot count", async () => {
  const { run, commands, guess } = await start({ maxDataBytes: 500 });
  await run(commands.fill());
  for (const how of ["reject", "right"]) expect(await run(guess(how))).toBe("OCTOPII_NO_SPACE");
});

it("judges exactly the limit through crashes of leaders and power losses", async () => {
  const { run, world, crashLeader, powerCycle, guess, countTaken } = await start();
  let judged = 0;
  for (const delayMs of [0, 1, 2, 4, 8]) {
    const pending = Promise.all([1, 2, 3, 4].map(() => guess("reject")));
    await world.runFor(delayMs);
    await crashLeader();
    const answers = [...(await run(pending)), await run(guess("reject"))];
    await powerCycle([1, 2, 3], 100);
    judged += answers.filter((code) => code === "WRONG").length;
    expect(await countTaken()).toBe(judged);
  }
  expect(judged).toBe(limit);
});

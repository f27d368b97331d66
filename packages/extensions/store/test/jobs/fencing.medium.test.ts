import { describe, expect, it } from "vitest";
import { hang, startShop } from "./shop.ts";

const leaseLost = { code: "OCTOPII_STORE_LEASE_LOST" };

describe("the context of an attempt", () => {
  it.each(["timeout", "return", "complete", "cancel", "close"])(
    "writes nothing after %s",
    async (ending) => {
      const shop = await startShop({ timeoutMs: 3_000, maxAttempts: 1 }, { worker: false });
      const { world, run, jobs, client, add, get, handler, startWorker } = shop;
      const { worker } = startWorker("w1", { closeTimeoutMs: 0 });
      const started = new Promise<Parameters<typeof handler.run>[1]>((resolve) => {
        handler.run = (_, context) => {
          resolve(context);
          return ending === "return" ? undefined : hang();
        };
      });
      const id = await add("a");
      const { commands, complete, updateProgress } = await run(started);
      if (ending === "timeout") await world.runFor(3_000);
      if (ending === "complete") await run(complete.pay("first"));
      if (ending === "cancel") await run(jobs.cancel(id));
      if (ending === "close") await run(worker.close());
      updateProgress("late");
      await expect(run(commands.pay("late"))).rejects.toMatchObject(leaseLost);
      await expect(run(complete.pay("late"))).rejects.toMatchObject(leaseLost);
      await world.runFor(4_000);
      expect(await run(client.queries.payments("late"))).toBeUndefined();
      expect(await get(id)).not.toHaveProperty("progress");
    },
  );

  it.each(["commands", "complete"] as const)(
    "aborts when the leader refuses one of its %s, even if that is not awaited",
    async (kind) => {
      const { world, run, jobs, add, handler, starts, sleep } = await startShop({
        leaseMs: 60_000,
      });
      handler.run = async (_, context) => {
        await sleep(1_000);
        // An unhandled rejection would fail the test run.
        void context[kind].pay("late");
        return hang();
      };
      const id = await add("a");
      await world.runFor(500);
      await run(jobs.cancel(id));
      await world.runFor(1_000);
      expect(starts[0]?.signal.reason).toMatchObject(leaseLost);
    },
  );

  it("cannot commit a call that was in flight when its lease expired", async () => {
    const shop = await startShop({}, { worker: false });
    const { world, run, jobs, client, add, handler, sleep, startWorker } = shop;
    const late = new Promise((resolve) => {
      handler.run = async (order, { attempt, commands }) => {
        if (attempt > 1) return commands.pay(order);
        await sleep(500);
        return commands.pay(order, { timeoutMs: 20_000 }).then(resolve, resolve);
      };
    });
    startWorker("w1");
    const id = await add("order");
    await world.runFor(200);
    world.network.isolate("w1");
    startWorker("w2");
    await run(jobs.wait(id));
    world.network.heal();
    expect(await run(late)).toMatchObject(leaseLost);
    expect(await run(client.queries.payments("order"))).toBe(1);
  });

  it("shares idempotency keys with other attempts and direct calls, and gets rejections", async () => {
    const { run, jobs, client, add, handler } = await startShop();
    const options = { idempotencyKey: "key" };
    handler.run = async (order, { attempt, commands }) => {
      await commands.pay(order, options);
      if (attempt === 1) throw new Error("Once more");
      return commands.pay("declined").catch((error) => error.code);
    };
    expect(await run(jobs.wait(await add("order")))).toBe("DECLINED");
    expect(await run(client.commands.pay("order", options))).toBe(42);
    expect(await run(client.queries.payments("order"))).toBe(1);
  });
});

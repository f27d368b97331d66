import { AsyncLocalStorage } from "node:async_hooks";
import { noopLogger } from "@octopii/common";
import { expect, it, vi } from "vitest";
import { defineStore, type StoreError, table } from "../src/index.js";
import { startCluster } from "./support/cluster.js";

it("rolls back a command that calls reject() without returning it", async () => {
  const store = defineStore({
    name: "bank",
    tables: { balances: table<number>() },
    commands: {
      withdraw({ db, reject }) {
        reject("NO_FUNDS");
        db.balances.set("ada", -100);
      },
    },
    queries: { balance: ({ db }) => db.balances.get("ada") },
  });
  const { run, leader } = await startCluster(store);
  await expect(run(leader().commands.withdraw())).rejects.toMatchObject({ code: "NO_FUNDS" });
  expect(await run(leader().queries.balance())).toBeUndefined();
});

it("shows no caller's async context to a handler or an effect", async () => {
  const tenant = new AsyncLocalStorage<string>();
  const seen: unknown[] = [];
  const look = (): void => {
    seen.push(tenant.getStore());
    tenant.enterWith("a handler");
  };
  const store = defineStore({
    name: "tenants",
    commands: {
      order({ enqueue }) {
        look();
        enqueue("mail");
      },
    },
    queries: { look },
    effects: { mail: look },
  });
  const { world, run, leader } = await startCluster(store);
  const { commands, queries } = leader();
  // Simulated time advances in the context of the code that runs the world.
  await tenant.run("ada", async () => {
    await run(Promise.all([commands.order(), commands.order(), queries.look()]));
    await world.runFor(100);
  });
  expect(seen).toEqual(Array(5).fill(undefined));
});

it("gives a handler's stack to the local caller, and logs it once", async () => {
  function buggyHelper(): never {
    throw new TypeError("a bug");
  }
  const store = defineStore({
    name: "bugs",
    commands: { bug: () => buggyHelper() },
    queries: { bug: () => buggyHelper() },
  });
  const warn = vi.fn();
  const logger = { ...noopLogger, warn };
  const { run, leader } = await startCluster(store, undefined, () => ({ logger }));
  for (const call of [leader().commands.bug, leader().queries.bug]) {
    for (let i = 0; i < 3; i++) {
      const { cause } = await run(call().catch((error: StoreError) => error));
      expect((cause as Error).stack).toContain("buggyHelper");
    }
  }
  const stack = expect.stringContaining("buggyHelper");
  expect(warn.mock.calls).toMatchObject([
    [{ handler: "commands.bug", stack }, "Handler failed"],
    [{ handler: "queries.bug", stack }, "Handler failed"],
  ]);
});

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

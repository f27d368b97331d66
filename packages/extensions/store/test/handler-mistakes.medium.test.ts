import { AsyncLocalStorage } from "node:async_hooks";
import { noopLogger } from "@octopii/common";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { createRandom } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import { Overlay } from "../src/execution/executor/overlay.ts";
import { Transaction } from "../src/execution/executor/transaction.ts";
import { defineStore, type StoreError, table } from "../src/index.ts";
import { createHandlers } from "../src/node/create-handlers.ts";
import { createManifest } from "../src/schema/manifest.ts";
import { ReleaseGate } from "../src/schema/release-gate.ts";
import { createManualLog } from "./support/manual-log.ts";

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

it("shows no caller's async context to a handler or a job", async () => {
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
    jobs: { mail: look },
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

it("gives the local caller a copy of a handler's error, and logs its stack once", async () => {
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
  const { run, leader } = await startCluster(store, { dependencies: { logger } });
  warn.mockClear();
  for (const call of [leader().commands.bug, leader().queries.bug]) {
    for (let i = 0; i < 3; i++) {
      const { cause } = await run(call().catch((error: StoreError) => error));
      expect(cause).toEqual(new TypeError("a bug"));
    }
  }
  const stack = expect.stringContaining("buggyHelper");
  expect(warn.mock.calls).toMatchObject([
    [{ handler: "commands.bug", stack }, "Handler failed"],
    [{ handler: "queries.bug", stack }, "Handler failed"],
  ]);
});

it("fails a command that writes in an async callback, and keeps the process", async () => {
  const store = defineStore({
    name: "carts",
    tables: { lines: table<number>() },
    commands: {
      fill({ db }, items: string[]) {
        db.lines.set("count", items.length);
        void items.map(async (item) => db.lines.set(item, await Promise.resolve(1)));
      },
    },
    queries: { lines: ({ db }) => db.lines.range() },
  });
  const { run, leader } = await startCluster(store);
  await expect(run(leader().commands.fill(["tea"]))).rejects.toThrow(/created a promise/);
  expect(await run(leader().queries.lines())).toEqual([]);
});

it("fails exactly the calls in which a helper creates a promise, and says where", async () => {
  async function requireAdmin() {
    throw new Error("Forbidden");
  }
  const check = (user: string): void => {
    if (user !== "admin") void requireAdmin();
  };
  const store = defineStore({
    name: "prices",
    tables: { edits: table<boolean>() },
    commands: {
      edit({ db }, user: string) {
        check(user);
        db.edits.set(user, true);
      },
      refuse({ reject }, user: string) {
        check(user);
        throw reject("CONFLICT", "a secret");
      },
    },
    queries: {
      editors({ db }, user: string) {
        check(user);
        return db.edits.keys();
      },
    },
    onElected({ db }) {
      check("guest");
      db.edits.set("onElected", true);
    },
  });
  const { run, leader } = await startCluster(store);
  const { commands, queries, live } = leader();
  const watch = (user: string) => live.editors(user)[Symbol.asyncIterator]().next();
  for (const call of [commands.edit, commands.refuse, queries.editors, watch]) {
    await expect(run<unknown>(call("guest"))).rejects.toMatchObject({
      code: "OCTOPII_HANDLER_FAILED",
      message: expect.stringMatching(
        /at requireAdmin .*handler-mistakes.medium.test.ts\S*:\d+.*pino/,
      ),
    });
    await run(commands.edit("admin"));
    expect(await run(queries.editors("admin"))).toEqual(["admin"]);
  }
});

it("repairs a row on which a Zod refinement throws, and explains Zod's promise", async () => {
  const link = z.object({ url: z.string().refine((url) => new URL(url).protocol === "https:") });
  const define = (hasSchema: boolean) =>
    defineStore({
      name: "links",
      tables: { links: hasSchema ? table(link) : table<{ url: string }>() },
      commands: {
        add: ({ db }, row: { url: string; clicks: number }) => db.links.insert("a", row),
        move({ db }, url: string) {
          db.links.update("a", { url });
          return db.links.get("a");
        },
      },
    });
  const { run, leader, restart, elect } = await startCluster(define(false), { size: 1 });
  await run(leader().commands.add({ url: "no URL", clicks: 1 }));
  await restart(1, define(true));
  const { commands } = await elect();
  const url = "https://example.com";
  expect(await run(commands.move(url))).toEqual({ url, clicks: 1 });
  await expect(run(commands.move("no URL"))).rejects.toThrow("a refinement or transform throws");
});

it("stops a guarded handler that loops over its tables at an access, not inside one", () => {
  let now = 0;
  const store = defineStore({
    name: "loops",
    tables: { rows: table<number>() },
    commands: {
      loop({ db }) {
        for (; ; now += 100) db.rows.set("now", now);
      },
    },
  });
  const clock = { now: () => now, wallTime: () => 0 };
  const { machine } = createManualLog();
  const releaseGate = new ReleaseGate(createManifest(store), machine.rows);
  const host = { random: createRandom(1), releaseGate, maxEntryBytes: 2 ** 20 };
  const { handlers } = createHandlers(store, host, { clock, runContained: (run) => run() });
  const tx = new Transaction(new Overlay(machine), 0, 1, 2 ** 24);
  const run = () => handlers.watchdog.guard(() => handlers.runCommand(tx, "loop", undefined));
  expect(run).toThrow(/did not return within 1000 ms/);
});

import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { defineModule, defineStore, type Table, table } from "../src/index.ts";
import { toErrorCode } from "./support/error-code.ts";

let leaked: Table<unknown> | undefined;

const faults = {
  "INVALID_VALUE function": (rows) => rows.set("x", () => 1),
  "INVALID_VALUE key": (rows) => rows.set(null as never, 1),
  "TOO_LARGE key": (rows) => rows.set("k".repeat(1_900), 1),
  "TOO_LARGE value": (rows) => rows.set("x", new Uint8Array(70_000)),
  "TOO_LARGE transaction": (rows) =>
    [..."abcdefgh"].map((key) => rows.set(key, new Uint8Array(10_000))),
  "INVALID_VALUE result": () => Symbol("result"),
  "INVALID_VALUE undefined": (rows) => rows.set("x", undefined),
  HANDLER_FAILED: () => JSON.parse("{"),
  "HANDLER_FAILED async": (rows) => Promise.resolve().then(() => rows.set("late", 1)),
  "HANDLER_FAILED closed context": () => leaked?.set("late", 1),
} satisfies Record<string, (rows: Table<unknown>) => unknown>;

const store = defineStore({
  name: "bad",
  tables: { rows: table<unknown>() },
  commands: {
    put: {
      input: z.string(),
      run({ db }, key) {
        leaked = db.rows;
        db.rows.set(key, 1);
      },
    },
    fail({ db }, fault: keyof typeof faults): unknown {
      db.rows.set("partial", 1);
      return faults[fault](db.rows);
    },
  },
  queries: {
    keys: ({ db }) => db.rows.range().map(({ key }) => key),
    write: ({ db }): unknown => {
      expectTypeOf(db.rows).not.toHaveProperty("set");
      return (db.rows as unknown as Map<string, number>).set("query", 1);
    },
  },
});

describe("bad input", () => {
  it("fails with a typed error, changes nothing, and spares the rest of the batch", async () => {
    const { run, leader, follower } = await startCluster(store, {
      options: { maxEntryBytes: 65_536 },
    });
    const { commands, queries } = leader();
    const names = Object.keys(faults) as (keyof typeof faults)[];
    expectTypeOf(commands.put).parameter(0).toEqualTypeOf<string>();
    const calls = [
      commands.put("first"),
      ...names.map((name) => commands.fail(name)),
      commands.put(1 as never),
      queries.write(),
      commands.put("last"),
    ];
    const describeError = ({ code, outcome }: { code: string; outcome: string }) =>
      `${code} ${outcome}`;
    const results = await run(Promise.all(calls.map((call) => call.catch(describeError))));
    const codes = [...names, "INVALID_INPUT", "HANDLER_FAILED"].map(
      (name) => `${toErrorCode(name.split(" ")[0] as string)} failed`,
    );
    expect(results).toEqual([undefined, ...codes, undefined]);
    expect(await run(follower().queries.keys())).toEqual(["first", "last"]);
  });

  it("rejects a raw proposal and keeps running", async () => {
    const { run, leader } = await startCluster(store);
    await expect(run(leader().cluster.propose(Uint8Array.of(1, 2, 3)))).rejects.toMatchObject({
      code: "OCTOPII_CORE_REJECTED",
    });
    await run(leader().commands.put("a"));
    expect(await run(leader().queries.keys())).toEqual(["a"]);
  });
});

describe("defineStore", () => {
  it("rejects an async handler at compile time and at run time", () => {
    type None = Record<never, never>;
    type Plain<R> = { go: () => R };
    type AcceptsCommands<C> = typeof defineStore<[], None, C> extends (
      this: undefined,
      options: { name: "a"; commands: C },
    ) => unknown
      ? true
      : false;
    expectTypeOf<AcceptsCommands<Plain<number>>>().toEqualTypeOf<true>();
    expectTypeOf<AcceptsCommands<Plain<Promise<number>>>>().toEqualTypeOf<false>();
    type Validated<R> = { go: { input: z.ZodString; run: () => R } };
    type AcceptsQueries<Q> = typeof defineModule<
      [],
      None,
      None,
      Q,
      never,
      None,
      { go: z.ZodString }
    > extends (this: undefined, options: { queries: Q }) => unknown
      ? true
      : false;
    expectTypeOf<AcceptsQueries<Validated<number>>>().toEqualTypeOf<true>();
    expectTypeOf<AcceptsQueries<Validated<Promise<number>>>>().toEqualTypeOf<false>();

    expect(() => defineStore({ name: "a", commands: { go: async () => 1 } } as never)).toThrow(
      "commands.go must be synchronous",
    );
    const go = { input: z.string(), run: async () => 1 };
    expect(() => defineModule({ queries: { go } } as never)).toThrow(
      "queries.go.run must be synchronous",
    );
  });

  it.each([
    [{ name: "a b" }, "name must be"],
    [{ version: 0 }, "version must be"],
    [{ tabels: {} }, "tabels is not one of"],
    [{ tables: { $head: table() } }, "tables.$head must be"],
    [{ tables: { a: table } }, "created by table()"],
    [{ commands: { a: { run: () => 1 } } }, "Standard Schema"],
    [{ jobs: { a: { input: z.number(), run: () => 1, retries: 1 } } }, "a.retries is unknown"],
    [{ migrations: { 2: { from: {}, rows: {} } } }, "migrations.2 must be"],
    [
      { include: [defineModule({ tables: { a: table() } })], tables: { a: table() } },
      "tables.a is defined twice",
    ],
  ])("rejects invalid definition %#", (options, message) => {
    expect(() => defineStore({ name: "a", ...options } as never)).toThrow(message);
  });

  it("merges a module that two others include only once", () => {
    const users = defineModule({ tables: { users: table() }, onElected: () => undefined });
    const include = [
      defineModule({ include: [users] }),
      defineModule({ include: [users] }),
    ] as const;
    const { tables, onElected } = defineStore({ name: "a", include });
    expect(Object.keys(tables)).toEqual(["users"]);
    expect(onElected).toHaveLength(1);
  });
});

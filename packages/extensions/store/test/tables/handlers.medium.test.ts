import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import type { FieldPath } from "../../src/definition/define-table.ts";
import {
  type CommandContext,
  type Database,
  type defineModule,
  defineStore,
  isRejection,
  missing,
  type QueryContext,
  type ReadonlyDatabase,
  table,
} from "../../src/index.ts";

describe("the reads of a handler", () => {
  const store = defineStore({
    name: "reads",
    tables: { rows: table<number, number>(), blobs: table<Uint8Array, number>() },
    commands: {
      fill({ db }, count: number) {
        for (let key = 0; key < count; key++) db.rows.set(key, key);
      },
      addBlob: ({ db }, key: number) => db.blobs.set(key, new Uint8Array(2_000_000)),
      drainByRestarting({ db }) {
        for (const first = () => db.rows.keys({ limit: 1 })[0]; db.rows.delete(first() ?? -1););
      },
      drain({ db }) {
        for (const { key } of db.rows.iterate()) db.rows.delete(key);
      },
      visit({ db }) {
        const seen: number[] = [];
        for (const { key, value } of db.rows.iterate()) {
          seen.push(value);
          if (key === 4) db.rows.delete(5);
          if (key === 6) db.rows.set(7, -7);
        }
        return seen;
      },
    },
    queries: {
      range: ({ db }, limit?: number) => db.rows.range({ limit }).length,
      count: ({ db }, times: number) => Array.from({ length: times }, () => db.rows.count()),
      blobs: ({ db }) => db.blobs.range().length,
      getForever({ db }) {
        for (;;) db.rows.get(0);
      },
      findFirst({ db }, min: number) {
        for (const { value } of db.rows.iterate()) if (value >= min) return value;
        return null;
      },
    },
  });

  it("return every row, or fail at their limit", async () => {
    const { run, leader } = await startCluster(store);
    const { commands, queries } = leader();
    await run(commands.fill(20_001));
    for (let key = 0; key < 12; key++) await run(commands.addBlob(key));
    expect(await run(queries.range(20_000))).toBe(20_000);
    expect(await run(queries.count(9))).toEqual(Array(9).fill(20_001));
    expect(await run(queries.findFirst(250))).toBe(250);
    const calls = [
      () => queries.range(undefined),
      () => queries.count(10),
      queries.blobs,
      queries.getForever,
    ];
    for (const call of calls)
      await expect(run<unknown>(call())).rejects.toMatchObject({
        code: "OCTOPII_TOO_LARGE",
        message: expect.stringContaining("reads more than 20000 rows"),
      });
  }, 60_000);

  it("count the deleted rows that they pass again and again", async () => {
    const { run, leader } = await startCluster(store);
    const { commands, queries } = leader();
    await run(commands.fill(1_000));
    await expect(run(commands.drainByRestarting())).rejects.toThrow("delete in one loop");
    await run(commands.drain());
    expect(await run(queries.count(1))).toEqual([0]);
  });

  it("see the writes of the loop that iterates", async () => {
    const { run, leader } = await startCluster(store);
    await run(leader().commands.fill(9));
    expect(await run(leader().commands.visit())).toEqual([0, 1, 2, 3, 4, 6, -7, 8]);
  });
});

const user = z.object({
  email: z.string().toLowerCase(),
  born: z.date().optional(),
  address: z.object({ city: z.string(), isVerified: z.boolean() }).optional(),
  tags: z.array(z.string()).optional(),
});
const users = table(user).unique("email", ["email"]).index("city", ["address.city", "born"]);
const tables = { users };

describe("a table with a schema", () => {
  it("validates each write, and stores the schema's output", async () => {
    const { run, leader } = await startCluster(
      defineStore({
        name: "users",
        tables,
        commands: { put: ({ db }, row: object) => db.users.set("a", row as never) },
        queries: { find: ({ db }, email: string) => db.users.by.email.find([email]) },
      }),
    );
    const { commands, queries } = leader();
    for (const [row, path] of [
      [{ email: 1 }, "email"],
      [{ email: "", age: 1 }, "age"],
    ] as const)
      await expect(run(commands.put(row))).rejects.toMatchObject({
        code: "OCTOPII_STORE_INVALID_VALUE",
        details: { issues: [{ path }] },
      });
    await run(commands.put({ email: "Ada" }));
    expect(await run(queries.find("ada"))).toEqual({ key: "a", value: { email: "ada" } });
  });

  it("checks a migration's writes by the next declaration", async () => {
    const first = defineStore({ name: "users", tables: { users: table<object>() } });
    const { restart, elect } = await startCluster(first);
    const written: string[] = [];
    const write =
      (name: string) =>
      ({ db }: { db: { users: { set(key: string, row: never): void } } }) => {
        try {
          db.users.set("a", { name } as never);
          written.push(name);
        } catch {
          db.users.set("a", { email: name } as never);
        }
      };
    const migrations = {
      2: { from: {}, step: write("second") },
      3: { from: first.tables, step: write("third") },
    };
    const third = defineStore({ name: "users", version: 3, tables, migrations } as never);
    for (const id of [1, 2, 3]) await restart(id, third);
    await elect();
    expect([...new Set(written)]).toEqual(["second"]);
  });
});

describe("the types", () => {
  it("check the names, paths and bounds of indexes, and fit helpers", () => {
    expectTypeOf<FieldPath<z.infer<typeof user>>>().toEqualTypeOf<
      "email" | "tags[]" | "born" | "address.city" | "address.isVerified"
    >();
    const read = (db: ReadonlyDatabase<typeof tables>) => db.users.count();
    const write = (db: Database<typeof tables>) => db.users.delete("a");
    const query = ({ db, now }: QueryContext<typeof tables>) => read(db) + now;
    const command = (context: CommandContext<typeof tables>) => write(context.db) && query(context);
    const store = defineStore({
      name: "typed",
      tables: { ...tables, other: table<number>() },
      commands: {
        all: (context) => command(context),
        find({ db }) {
          const { city, email } = db.users.by;
          city.range({ prefix: [missing], gte: [missing, new Date()] });
          expectTypeOf<readonly ["Oslo", 5]>().not.toExtend<
            NonNullable<Parameters<typeof city.range>[0]>["gte"]
          >();
          expectTypeOf(city.find).parameters.toEqualTypeOf<
            [readonly [string | typeof missing, Date | typeof missing]]
          >();
          expectTypeOf(email.find).parameters.toEqualTypeOf<[readonly [string]]>();
          expectTypeOf<keyof typeof db.users.by>().toEqualTypeOf<"city" | "email">();
          expectTypeOf(email.find(["a"])?.value).toEqualTypeOf<z.infer<typeof user> | undefined>();
        },
      },
    });
    const error: unknown = null;
    if (isRejection<typeof store>(error) && error.code === "UNIQUE_VIOLATION")
      expectTypeOf(error.data.index).toEqualTypeOf<"email">();
  });

  it("accept fields of unknown type, and missing keys of a record", () => {
    const loose = {
      any: table<Record<string, unknown>>().index("a", ["a", "b.c"]),
      texts: table<Record<string, string>>().index("a", ["a"]),
    };
    type Db = Database<typeof loose>;
    expectTypeOf<Db["any"]["by"]["a"]["find"]>().toBeCallableWith([1, "x"]);
    expectTypeOf<Db["texts"]["by"]["a"]["find"]>().toBeCallableWith([missing]);
    expect(loose.any.indexes[0]?.fields).toEqual(["a", "b.c"]);
  });

  it("describe a mistake in a handler in one sentence", () => {
    type Mistake<C, Q = object> = ThisParameterType<typeof defineModule<[], typeof tables, C, Q>>;
    type Input = { input: z.ZodString };
    expectTypeOf<
      Mistake<{ a(): Promise<void>; b: Input; c: Input & { run(_: never, n: number): void } }>
    >().toEqualTypeOf<
      | "commands.a must not be async"
      | "commands.b needs a run function"
      | "commands.c needs a run function that accepts the output of its input schema"
    >();
    expectTypeOf<
      Mistake<object, { a(context: CommandContext): void }>
    >().toEqualTypeOf<"queries.a must not take a command's context">();
    type Any = ReturnType<typeof JSON.parse>;
    expectTypeOf<Mistake<{ a: Any; b(context: Any): Any }, Any>>().toBeUnknown();
  });

  it("describe a missing store name in one sentence", () => {
    type Mistake<Keys extends "name" | "tables"> = ThisParameterType<
      typeof defineStore<
        [],
        typeof tables,
        object,
        object,
        never,
        object,
        object,
        never,
        object,
        object,
        1,
        Keys
      >
    >;
    expectTypeOf<Mistake<"tables">>().toEqualTypeOf<"the store needs a name">();
    expectTypeOf<Mistake<"name" | "tables">>().toBeUnknown();
  });

  it("are checked at run time too", () => {
    expect(() => users.index("email", ["born"])).toThrow("no other index of the table has");
    expect(() => users.index("born", "born" as never)).toThrow("fields must be an array");
    expect(() => table({ ttl: 5 } as never)).toThrow("options.ttl is unknown");
    expect(() => table({ ttlMs: Number.NaN })).toThrow("options.ttlMs must be");
  });
});

import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { hashRowSchema, hashSchema } from "../../src/data/tables/hash-schema.ts";
import {
  defineStore,
  missing,
  type StandardSchema,
  type TableDefinition,
  table,
} from "../../src/index.ts";

type Row = { name: unknown; id?: number; role?: string; tags?: string[]; lines?: object[] };

let nextId = 0;
const named = z.object({ name: z.string(), lines: z.array(z.object({})).optional() });
const withRole = named.extend({ role: z.string().default("user") });
const withId = named.extend({ id: z.number().default(() => ++nextId) });
const plain = table<Row, number>();
const byRole = plain.index("role", ["role"]);

const define = (users: TableDefinition, release: number, more: object = {}) =>
  defineStore({
    name: "users",
    release,
    tables: { users: users as typeof byRole },
    commands: {
      put({ db }, rows: [number, Row][]) {
        for (const [key, row] of rows) db.users.set(key, row);
      },
      pin: ({ db }, key: number) => db.users.expire(key, Infinity),
      rename: ({ db }, key: number) => db.users.update(key, { name: "b" }),
      read: ({ db }, key: number) => db.users.get(key),
    },
    queries: {
      all: ({ db }) => db.users.range().map(({ value }) => value),
      get: ({ db }, key: number) => db.users.get(key),
      tag: ({ db }) => db.users.range().map(({ value }) => value.tags?.push("x")),
      find: ({ db }, values: string[]) => db.users.by.role.find(values as [string])?.key,
      count: ({ db }, role?: string) => db.users.by.role.count({ prefix: [role ?? missing] }),
    },
    ...more,
  });

const createRows = (length: number): Row[] => Array.from({ length }, () => ({ name: "a" }));

async function start(rows: Row[], first: TableDefinition = plain, maxEntryBytes = 1024 * 1024) {
  const logs: object[] = [];
  const log = (fields: object, message: string) =>
    void (message === "Backfill finished" && logs.push(fields));
  const cluster = await startCluster(define(first, 1), {
    options: () => ({ maxEntryBytes }),
    dependencies: () => ({ logger: { trace: log, debug: log, info: log, warn: log, error: log } }),
  });
  const { run, leader, restart, elect, world } = cluster;
  const size = maxEntryBytes < 1024 * 1024 ? 1 : 1_000;
  for (let at = 0; at < rows.length; at += size)
    await run(leader().commands.put(rows.slice(at, at + size).map((row, key) => [at + key, row])));
  async function deploy(users: TableDefinition, release: number, ids: number[]) {
    for (const id of ids) await restart(id, define(users, release));
    await world.runFor(3_000);
    return run((await elect()).queries.all());
  }
  return { ...cluster, logs, deploy };
}

describe("a new default", () => {
  it("is read at once, at any depth, and is written only when every member has it", async () => {
    const rows = [{ name: "a", lines: [{}], foreign: "kept" }, { name: 7 }];
    const { deploy, logs } = await start(rows);
    const next = table(withRole.extend({ lines: z.array(z.object({ n: z.int().default(1) })) }));
    const filled = [
      { ...rows[0], role: "user", lines: [{ n: 1 }] },
      { name: 7, role: "user" },
    ];
    expect(await deploy(next, 2, [1])).toEqual(filled);
    expect(await deploy(plain, 1, [1])).toEqual(rows);
    expect(await deploy(next, 2, [1, 2, 3])).toEqual(filled);
    expect(logs).toEqual([{ table: "users", skippedRows: 0, invalidRows: 1 }]);
    expect(await deploy(plain, 1, [1, 2, 3])).toEqual(filled);
  });

  it("is not shared between rows, and takes no field from another item", async () => {
    const lines = [{ b: 1 }, { a: 1 }];
    const { deploy, run, leader } = await start([{ name: "a", lines }, ...createRows(1)]);
    const sortLines = v.sortItems<Record<string, number>[]>((line) => ("a" in line ? -1 : 1));
    const schema = v.object({
      name: v.string(),
      tags: v.optional(v.any(), []),
      lines: v.optional(v.pipe(v.array(v.record(v.string(), v.number())), sortLines)),
    });
    expect((await deploy(table(schema), 2, [1]))[0]).toEqual({ name: "a", tags: [], lines });
    expect(await run(leader().queries.tag())).toEqual([1, 1]);
  });

  it("is written in bounded steps, which continue after a failover", async () => {
    let runs = 0;
    const counted = table(withId.refine(() => ++runs > 0));
    const { run, world, leader, elect, node, startNode, logs } = await start(createRows(3_000));
    for (const id of [1, 2, 3]) await run(node(id).close());
    for (const id of [1, 2, 3]) await startNode(id, { application: define(counted, 2) });
    let mostRuns = 0;
    const runUntil = (isDone: () => boolean) =>
      world.runUntil(() => {
        mostRuns = Math.max(mostRuns, runs);
        runs = 0;
        return isDone();
      });
    const firstId = nextId;
    await runUntil(() => nextId > firstId + 1_000);
    const early = await run((await elect()).queries.get(0));
    expect(logs).toEqual([]);
    await run(leader().close());
    runs = 0;
    await runUntil(() => logs.length > 0);
    const rows = await run((await elect()).queries.all());
    expect(rows[0]).toEqual(early);
    expect(new Set(rows.map(({ id }) => id ?? 0).filter(Boolean)).size).toBe(3_000);
    // A step runs the schema twice for each of its 500 rows.
    expect(mostRuns).toBeGreaterThan(0);
    expect(mostRuns).toBeLessThan(1_100);
  });

  it("is written again after a rollback, in entries that hold few rows", async () => {
    const rows = [1_000, 6_000, 1_000, 6_000].map((length) => ({ name: "a".repeat(length) }));
    const { run, leader, restart, elect, world } = await start(rows, plain, 8_192);
    async function deploy(users: TableDefinition, release: number) {
      for (const id of [1, 2, 3]) await restart(id, define(users, release));
      await world.runFor(3_000);
      const { queries } = await elect();
      return run(Promise.all([0, 1, 2, 3, 4].map(async (key) => (await queries.get(key))?.role)));
    }
    await deploy(table(withRole), 2);
    expect(await deploy(plain, 1)).toEqual([...Array(4).fill("user"), undefined]);
    await run(leader().commands.put([[4, { name: "late" }]]));
    expect(await deploy(table(withRole), 2)).toEqual(Array(5).fill("user"));
  });

  it("is seen by a migration, as if an earlier release had written it", async () => {
    const { run, restart, elect } = await start(createRows(1));
    const migrate = ({ db }: { db: { users: Map<number, Row> } }) =>
      void db.users.set(0, { name: "a", role: db.users.get(0)?.role ?? "founder" });
    const migrations = { 2: { from: { users: table(withRole) }, step: migrate } };
    const next = define(table(withRole), 2, { version: 2, migrations });
    for (const id of [1, 2, 3]) await restart(id, next);
    expect(await run((await elect()).queries.get(0))).toMatchObject({ role: "user" });
  });

  it("changes the hash of a schema whose field was optional", () => {
    const hash = (role: v.GenericSchema) => hashRowSchema(v.object({ role }));
    expect(hash(v.optional(v.string(), "user"))).not.toBe(hash(v.optional(v.string())));
    const role = z.string().optional();
    const transformed = z.object({ role: role.transform((one) => one ?? "user") });
    expect(hashRowSchema(transformed)).not.toBe(hashRowSchema(z.object({ role })));
  });
});

describe("a new default that JSON Schema does not show", () => {
  const keep = <Value>(value: Value) => value;
  const addRole = <Value>(row: Value) => ({ role: "user", ...row });
  const declare = (schema: StandardSchema) => table<Row>(schema as never).index("role", ["role"]);
  const zod = z.object({ name: z.string(), role: z.string().optional() });
  const zodRole = zod.extend({ role: z.string().default("user") });
  const zod3 = z3.object({ name: z3.string() }).passthrough();
  const zod3Role = zod3.extend({ role: z3.string().default("user") });
  const valibot = v.object({ name: v.string() });
  const valibotRole = v.object({ name: v.string(), role: v.optional(v.string(), "user") });
  const ark = type({ name: "string", "role?": "string" });

  it.each<[string, StandardSchema, StandardSchema]>([
    ["Zod 3's fields", zod3, zod3Role],
    ["Zod 3's lazy", z3.lazy(() => zod3), z3.lazy(() => zod3Role)],
    ["Zod 3's transform", zod3, zod3.transform(addRole)],
    ["Zod's overwrite", zod, zod.overwrite(addRole)],
    ["Zod's preprocess", zod, z.preprocess(addRole, zod)],
    ["Zod's pipe", zod.pipe(zod).transform(keep), zod.pipe(zodRole).transform(keep)],
    ["Valibot's lazy", v.lazy(() => valibot), v.lazy(() => valibotRole)],
    ["ArkType's morph", ark, ark.pipe(addRole)],
  ])("reaches old rows and their index without a new release: %s", async (_, before, after) => {
    const { deploy, run, leader } = await start(createRows(20), declare(before));
    expect(await deploy(declare(after), 1, [1, 2, 3])).toEqual(createRows(20).map(addRole));
    expect(await run(leader().queries.count("user"))).toBe(20);
  });

  it("changes the hash in a Map, as a fallback, and in the second use of a part", () => {
    const role = z3.string().default("user");
    const pairs: [StandardSchema, StandardSchema][] = [
      [z.map(z.string(), zod), z.map(z.string(), zodRole)],
      [v.object({ a: v.string() }), v.object({ a: v.fallback(v.string(), () => "user") })],
      [z3.object({ a: role }), z3.object({ a: role, b: role })],
      [z3.object({ default: zod3 }), z3.object({ default: zod3Role })],
    ];
    for (const [before, after] of pairs)
      expect(hashRowSchema(after)).not.toBe(hashRowSchema(before));
  });

  it.each(["_cached", "_cachedTotal", "~draft", "_zod", "_def", "type"])(
    "changes the hash in and beside a field named %s",
    (name) => {
      const hashAll = (hasRole: boolean) => {
        const [four, three] = hasRole ? [zodRole, zod3Role] : [zod, zod3];
        return [
          z.object({ [name]: four }),
          z.object({ [name]: z.string(), map: z.map(z.string(), four) }),
          z3.object({ [name]: three }),
          z3.object({ [name]: z3.string(), other: three }),
          v.object({ [name]: hasRole ? valibotRole : valibot }),
        ].map(hashRowSchema);
      };
      const before = hashAll(false);
      for (const [at, after] of hashAll(true).entries()) expect(after).not.toBe(before[at]);
    },
  );

  it("changes the hash behind a part that is used thousands of times", () => {
    let shared: z3.ZodTypeAny = zod3;
    for (let level = 0; level < 14; level++) shared = z3.object({ a: shared, b: shared });
    const hash = (last: z3.ZodTypeAny) => hashRowSchema(z3.object({ shared, last }));
    expect(hash(zod3Role)).not.toBe(hash(zod3));
  });

  it("leaves the hash the same after a use, with another bound, and in another bundle", () => {
    const create = (max: number, change: typeof keep) =>
      z3.object({ at: z3.date().max(new Date(max)) }).transform(change);
    const used = create(1, keep);
    used.parse({ at: new Date(0) });
    expect(hashRowSchema(used)).toBe(hashRowSchema(create(2, (other) => other)));
  });

  it("keeps the hash of an input that 7c2178c4 stored with its jobs", () => {
    expect(hashSchema(z3.object({ name: z3.string() }))).toBe("44a13bdc1628cd11");
  });

  it("is found beside a schema that never ends, or that needs its input", () => {
    const tree = (): v.GenericSchema => v.object({ a: v.lazy(tree), b: v.lazy(() => tree()) });
    const picky = v.lazy((input) => ("name" in (input as object) ? valibot : v.null()));
    const hash = (last: v.GenericSchema) => hashRowSchema(v.object({ tree: tree(), picky, last }));
    expect(hash(valibotRole)).not.toBe(hash(valibot));
    expect(hash(v.lazy(() => valibotRole))).not.toBe(hash(v.lazy(() => valibot)));
  });
});

it("gives a new TTL to the old rows of a table with a schema, except a permanent one", async () => {
  const { run, leader, deploy } = await start(createRows(1_200), table(withRole));
  await run(leader().commands.pin(7));
  await run(leader().commands.rename(7));
  const rows = await deploy(table(withRole, { ttlMs: 500 }), 2, [1, 2, 3]);
  expect(rows).toEqual([{ name: "b", role: "user" }]);
});

describe("a default that differs on each call", () => {
  it("is written before a canary returns it, ahead of the other rows", async () => {
    const { run, restart, world, deploy } = await start(createRows(15_000));
    const canary = await restart(1, define(table(withId), 2));
    await world.runUntil(() => canary.isExecuting);
    const rows = await run(Promise.all([canary.queries.get(14_999), canary.commands.read(14_998)]));
    expect(rows.map((row) => typeof row?.id)).toEqual(["number", "number"]);
    await world.runFor(3_000);
    const stored = await deploy(plain, 1, [1]);
    expect(stored.slice(-2).reverse()).toEqual(rows);
    expect(rows[0]?.id).toBeLessThan(stored[10_000]?.id ?? 0);
  });

  it("includes the time, which is the same in consecutive calls", async () => {
    const { deploy } = await start(createRows(1));
    const dated = table(named.extend({ at: z.date().default(() => new Date()) }));
    const read = await deploy(dated, 2, [1]);
    expect(await deploy(plain, 1, [1])).toEqual(read);
  });
});

it("leaves queries to a leader with another schema, which would never write a default", async () => {
  const { run, restart, world, node } = await start(createRows(2), byRole);
  const next = define(table(withId.extend(withRole.shape)).index("role", ["role"]), 1);
  const canary = await restart(1, next);
  await world.runFor(3_000);
  expect(canary.isExecuting).toBe(false);
  expect((await run(canary.live.get(0).next())).value?.result).toEqual({ name: "a" });
  expect(await run(canary.queries.count())).toBe(await run(node(2).queries.count()));
  for (const id of [2, 3]) await restart(id, next);
  await world.runFor(3_000);
  expect(await run(canary.queries.get(0))).toMatchObject({ role: "user", id: expect.any(Number) });
});

describe("an index on a new default", () => {
  const next = table(withRole).index("role", ["role"]);

  it.each([
    ["is new", plain],
    ["exists", byRole],
  ])("has the old rows during a canary, if the index %s", async (_, first) => {
    const rows = [...createRows(3_000), { name: "a", role: "admin" }];
    const { run, restart, node, elect } = await start(rows, first);
    await run(node(3).close());
    const { queries } = await restart(1, define(next, 2));
    const counts = Promise.all(["user", "admin", undefined].map((role) => queries.count(role)));
    expect(await run(counts)).toEqual([3_000, 1, 0]);
    // The old code finds the entries of the rows that it replaces.
    await restart(1, define(byRole, 1));
    await run((await elect()).commands.put([[0, { name: "b" }]]));
    expect(await run(node(1).queries.count("user"))).toBe(2_999);
  });

  it("makes a call wait only for the old rows that it selects", async () => {
    const rows = Array.from({ length: 15_000 }, (_, key) => ({ name: String(key) }));
    const fields = ["role", "name"] as unknown as ["role"];
    const { run, restart, world, deploy } = await start(rows, plain.unique("role", fields));
    const users = table(withId.extend(withRole.shape)).unique("role", fields);
    const canary = await restart(1, define(users, 2));
    await world.runUntil(() => canary.isExecuting);
    await run(canary.commands.put([[15_000, { name: "new" }]]));
    const found = canary.queries.find(["user", "14999"]);
    const twin = canary.commands.put([[-1, { name: "14998" }]]).catch(({ code }) => code);
    expect(await run(Promise.all([found, twin]))).toEqual([14_999, "UNIQUE_VIOLATION"]);
    // The IDs show the order of the writes.
    const ids = (await deploy(users, 2, [])).map(({ id }) => id as number);
    expect(Math.max(...ids.slice(-3))).toBeLessThan(ids[14_000] as number);
  });

  const nullable = named.extend({ role: z.string().nullable().default("user") });
  const variant = (name: string, role: z.ZodType) => z.object({ name: z.literal(name), role });
  const fill = (role: string | null | undefined) => (role === undefined ? "user" : role);

  it.each<[string, object, StandardSchema]>([
    ["have null", { role: null }, nullable],
    ["are invalid", { name: 7, role: null }, withRole],
    [
      "get another default",
      { name: "b" },
      z.union([variant("a", withRole.shape.role), variant("b", z.string().default("guest"))]),
    ],
    ["have null in a partial object", { role: null }, nullable.partial()],
    [
      "a transform leaves null",
      { role: null },
      named.extend({ role: z.string().nullish().transform(fill) }),
    ],
    [
      "have null in a schema without JSON Schema",
      { role: null },
      v.object({ name: v.string(), role: v.optional(v.nullable(v.string()), "user") }),
    ],
  ])("has the old rows behind others that %s", async (_, fields, schema) => {
    const rows = createRows(3_000).map((row, key) => (key < 2_000 ? { ...row, ...fields } : row));
    const { run, restart, world } = await start(rows, byRole);
    const users = table<Row>(schema as never).index("role", ["role"]);
    const canary = await restart(1, define(users, 2));
    await world.runUntil(() => canary.isExecuting);
    expect(await run(canary.queries.count("user"))).toBe(1_000);
  });

  it.each([
    ["no default", z.string().optional()],
    ["the default null", z.string().nullable().default(null)],
  ])("makes no lookup wait for rows that lack a field with %s", async (_, role) => {
    const { run, restart, world } = await start(createRows(15_000), byRole);
    const canary = await restart(
      1,
      define(table(withId.extend({ role })).index("role", ["role"]), 2),
    );
    await world.runUntil(() => canary.isExecuting);
    const firstId = nextId;
    expect(await run(canary.queries.count("user"))).toBe(0);
    expect(nextId - firstId).toBeLessThan(5_000);
  });

  it("refuses a lookup that would miss a duplicate behind rows with null", async () => {
    const rows = createRows(22).map((row, key) => (key < 20 ? { ...row, role: null } : row));
    const { run, restart } = await start(rows as Row[]);
    const { queries } = await restart(1, define(table(nullable).unique("role", ["role"]), 2));
    await expect(run(queries.count("user"))).rejects.toThrow("lacks row 21");
    expect(await run(queries.count("admin"))).toBe(0);
  });

  it("refuses a lookup that would miss a duplicate", async () => {
    const { run, restart } = await start(createRows(2));
    const { queries } = await restart(1, define(table(withRole).unique("role", ["role"]), 2));
    await expect(run(queries.count("user"))).rejects.toThrow("lacks row 1");
    expect(await run(queries.count("admin"))).toBe(0);
  });

  it("keeps unique values for an old row that has yet to get its default", async () => {
    const rows = Array.from({ length: 5_000 }, (_, key) => ({ name: String(key) }));
    const fields = ["role", "name"] as unknown as ["role"];
    const { run, restart, world } = await start(rows, plain.unique("login", fields));
    const canary = await restart(1, define(table(withRole).unique("login", fields), 2));
    await world.runUntil(() => canary.isExecuting);
    const twin = canary.commands.put([[-1, { name: "4999" }]]);
    await expect(run(twin)).rejects.toMatchObject({ code: "UNIQUE_VIOLATION" });
  });
});

import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { hashRowSchema } from "../../src/data/tables/hash-schema.ts";
import { defineStore, type StandardSchema, table } from "../../src/index.ts";

type Row = { name: string; role?: string | null | undefined };

const define = (schema: StandardSchema | undefined, release: number, more: object = {}) =>
  defineStore({
    name: "users",
    release,
    tables: {
      users: (schema ? table<Row, number>(schema as never) : table<Row, number>()).index("role", [
        "role",
      ]),
    },
    commands: {
      put({ db }, rows: [number, Row][]) {
        for (const [key, row] of rows) db.users.set(key, row);
      },
    },
    queries: {
      get: ({ db }, key: number) => db.users.get(key),
      count: ({ db }, role: string) => db.users.by.role.count({ prefix: [role] }),
      revision: ({ revision }) => revision,
    },
    ...more,
  });

async function start(length: number, create: (key: number) => Row, first?: StandardSchema) {
  const passes: object[] = [];
  const log = (fields: object, message: string) =>
    void (message === "Backfill finished" && passes.push(fields));
  const cluster = await startCluster(define(first, 1), {
    size: 1,
    dependencies: () => ({ logger: { trace: log, debug: log, info: log, warn: log, error: log } }),
  });
  const { run, leader, restart, world } = cluster;
  const rows = Array.from({ length }, (_, key): [number, Row] => [key, create(key)]);
  for (let at = 0; at < length; at += 1_000)
    await run(leader().commands.put(rows.slice(at, at + 1_000)));
  async function deploy(...args: Parameters<typeof define>) {
    const node = await restart(1, define(...args));
    await world.runFor(2_000);
    return node;
  }
  return { ...cluster, passes, deploy };
}

const user = z.object({ name: z.string(), role: z.string().nullish() });
const keep = <Value>(value: Value) => value;
const addRole = (row: Row) => ({ ...row, role: row.role ?? row.name });

describe("a new release", () => {
  const ark = type({ name: "string > 2", role: "string = 'user'" });
  const valibot = v.object({ a: v.pipe(v.number(), v.integer()), b: v.optional(v.string(), "") });

  it.each<[boolean, StandardSchema]>([
    [false, z.object({ a: z.email().min(3).default("a"), b: z.map(z.int(), z.date()) })],
    [false, z3.object({ a: z3.string().min(3).default("a"), b: z3.array(z3.date()) })],
    [false, valibot],
    [false, ark],
    [true, user.transform(keep)],
    [true, z.object({ a: z.array(user.superRefine(() => undefined)) })],
    [true, z.map(z.string(), z.preprocess(keep, user))],
    [true, z.lazy(() => user)],
    [true, z3.object({}).transform(keep)],
    [true, v.pipe(valibot, v.transform(keep))],
    [true, v.pipe(valibot, v.rawTransform(keep))],
    [
      true,
      v.pipe(
        valibot,
        v.check(() => true),
      ),
    ],
    [true, ark.pipe(keep)],
    [true, { "~standard": { version: 1, validate: (value) => ({ value }) } }],
  ])("changes a schema's hash only if it has a function: %s (%#)", (hasFunction, schema) => {
    expect(hashRowSchema(schema, 1) !== hashRowSchema(schema, 2)).toBe(hasFunction);
  });

  it("starts no pass over a table whose schema is the same, even with a migration", async () => {
    const create = () => z.object({ name: z.string().min(1), role: z.string().default("user") });
    const { deploy, passes } = await start(20, () => ({ name: "a" }), create());
    await deploy(create(), 2);
    await deploy(create(), 3, { version: 2, migrations: { 2: { from: {}, rows: {} } } });
    expect(passes).toEqual([]);
  });

  it("gives old rows the field that an edited transform adds, in one pass", async () => {
    const { deploy, run, passes } = await start(20, () => ({ name: "a" }), user.transform(keep));
    const { queries } = await deploy(user.transform(addRole), 2);
    expect(await run(queries.count("a"))).toBe(20);
    await deploy(user.transform(addRole), 2);
    expect(passes).toHaveLength(1);
  });

  it.each([
    ["a refinement", 3_000, user.refine],
    ["a transform, and few rows without the field", 100, user.transform],
  ])("checks rows in short steps while lookups go on, with %s", async (_, lacking, add) => {
    let runs = 0;
    const count = (row: Row) => (++runs > 0 ? row : null);
    const schema = (add as (step: typeof count) => StandardSchema).call(user, count);
    const create = (key: number) => ({ name: "a", ...(key >= lacking && { role: "admin" }) });
    const { run, leader, restart, world, passes } = await start(6_000, create, schema);
    const revision = await run(leader().queries.revision());
    const node = await restart(1, define(schema, 2));
    await world.runUntil(() => node.isExecuting);
    expect(await run(node.queries.count("admin"))).toBe(6_000 - lacking);
    expect(passes).toEqual([]);
    let mostRuns = 0;
    runs = 0;
    await world.runUntil(() => {
      mostRuns = Math.max(mostRuns, runs);
      runs = 0;
      return passes.length > 0;
    });
    expect(mostRuns).toBe(500);
    // Any write of a row would take a revision.
    expect(await run(node.queries.revision())).toBe(revision);
  });
});

describe("an old row that fails a stricter rule", () => {
  const create = (key: number) => ({ name: key === 15 ? "Al" : "Ada" });
  const name = z.string().min(3);
  const role = z.string().default("user");
  const valibotName = v.pipe(v.string(), v.minLength(3));

  it.each<[string, StandardSchema]>([
    ["Zod", z.object({ name, role })],
    ["Zod with a required field", z.object({ name, role, age: z.coerce.number() })],
    ["Zod's refinement", z.object({ name: z.string(), role }).refine((row) => row.name !== "Al")],
    ["Zod 3", z3.object({ name: z3.string().min(3), role: z3.string().default("user") })],
    ["Valibot", v.object({ name: valibotName, role: v.optional(v.string(), "user") })],
    ["ArkType", type({ name: "string > 2", role: "string = 'user'" })],
  ])("gets its default with %s", async (_, schema) => {
    const { deploy, run } = await start(20, create);
    const { queries } = await deploy(schema, 2);
    expect(await run(queries.count("user"))).toBe(20);
    expect(await run(queries.get(15))).toEqual({ name: "Al", role: "user" });
  });

  it("fails a lookup of a field that a transform would add, until it is repaired", async () => {
    const { deploy, run } = await start(20, create);
    const { queries, commands } = await deploy(user.extend({ name }).transform(addRole), 2);
    await expect(run(queries.count("Al"))).rejects.toThrow("lacks row 15");
    await run(commands.put([[15, { name: "Ada" }]]));
    expect(await run(queries.count("Ada"))).toBe(20);
  });

  it("fails no lookup of a field without a default", async () => {
    const { deploy, run } = await start(20, create);
    const { queries } = await deploy(user.extend({ name }).refine(Boolean), 2);
    expect(await run(queries.count("admin"))).toBe(0);
  });
});

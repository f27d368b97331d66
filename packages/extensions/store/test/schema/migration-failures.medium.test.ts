import { inspect } from "node:util";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineStore, type Migration, type TableDefinition, table } from "../../src/index.ts";
import { type Convert, convert, createRows, define, inSteps, type Row, start } from "./users.ts";

const failed = { code: "OCTOPII_STORE_MIGRATION_FAILED" };
const dollars = z.object({ dollars: z.number(), plan: z.string().default("free") });
const cents = table(z.object({ cents: z.number() }));
const toCents: Convert = (row) => ({ cents: row.dollars * 100 });
const length = 1_200;
/** The last row is beyond the first slice of every pass. */
const endWith = (last: Row): Row[] =>
  createRows((key) => (key === length - 1 ? last : { dollars: key }), length);
const converted = createRows((key) => ({ cents: key * 100 }), length);
const stopAt =
  (last: number): Convert =>
  (row, context) =>
    row.dollars === last ? undefined : toCents(row, context);

const inPages = (users: TableDefinition, toRow: Convert): Migration =>
  inSteps({ users }, ({ db }, cursor) => {
    const page = db.users.page({ limit: 500, cursor });
    for (const { key, value } of page.entries) db.users.set(key, toRow(value, { key }));
    return page.cursor;
  });

describe("a row that does not fit from", () => {
  const cases: [string, TableDefinition, Row][] = [
    ["dollars: Invalid input", table(dollars), { dollars: "many" }],
    ["unique index dollars", table(dollars).unique("dollars", ["dollars"]), { dollars: 0 }],
  ];

  it.each(cases)("fails before anything is written: %s", async (message, from, last) => {
    const { deploy } = await start(endWith(last));
    await expect(deploy(define(cents, 2, convert(from, toCents)))).rejects.toThrow(message);
    expect(await deploy(define(table(), 1))).toEqual(endWith(last));
  });

  it.each(cases)("keeps the first new node unready: %s", async (_, from, last) => {
    const cluster = await start(endWith(last), table(), { size: 3 });
    const { restart, world, run, node, logs, deploy } = cluster;
    const next = define(cents, 2, convert(from, toCents));
    await restart(3, next);
    await world.runFor(5_000);
    expect(node(3).cluster.status().cannotUseState).toBe(true);
    expect(logs.join()).toContain("Migration failed at a row");
    await run(node(1).commands.put(["users", length - 1, [{ dollars: length - 1 }]]));
    await world.runFor(12_000);
    expect(node(3).cluster.status().cannotUseState).toBeUndefined();
    expect(await deploy(next)).toEqual(converted);
  });

  it("fails an earlier migration that does not read its table", async () => {
    const { deploy } = await start([{ dollars: "many" }]);
    const next = define(cents, 2, { from: {}, rows: {} }, convert(table(dollars), toCents));
    await expect(deploy(next)).rejects.toThrow("migrations[3].from.users");
    expect(await deploy(define(table(), 1))).toHaveLength(1);
  });
});

it("keeps the old code's indexes if the first step fails, unless one rejects a default", async () => {
  const first = table<Row>().unique("dollars", ["dollars"]).unique("plan", ["plan"]);
  const { deploy, connectAs, run } = await start([{ dollars: 1 }, { dollars: 2 }], first);
  const failing = define(cents, 2, convert(table(dollars), stopAt(2)));
  await expect(deploy(failing)).rejects.toThrow("returned undefined");
  const { tables } = await run(connectAs("admin").describe());
  expect(tables.at(-1)?.indexes).toMatchObject([{ name: "dollars", state: "ready" }]);
});

it("tries a converter on rows with the defaults of from, and writes none", async () => {
  const { restart, world, node, read } = await start(endWith({ dollars: 1 }), table(), { size: 3 });
  const sized = table(z.object({ size: z.number() }));
  const isReadyWith = async (toRow: Convert): Promise<boolean> => {
    await restart(3, define(sized, 2, convert(table(dollars), toRow)));
    await world.runFor(5_000);
    return !node(3).cluster.status().cannotUseState;
  };
  expect(await isReadyWith((row) => row.paln.length)).toBe(false);
  expect(await isReadyWith((row) => ({ ...row, size: row.plan.length }))).toBe(true);
  expect(await read()).toEqual(endWith({ dollars: 1 }));
});

describe("after a migration has failed", () => {
  const key = length - 1;

  it("an admin finds and repairs the row, whose key no caller gets", async () => {
    const cluster = await start(endWith({ dollars: "many" }), table(), { size: 3 });
    const { deploy, connectAs, run, world, read } = cluster;
    const next = define(cents, 2, convert(table(dollars), toCents));
    const error = await deploy(next).catch((cause: unknown) => cause);
    expect(error).toMatchObject(failed);
    expect(inspect(error, { depth: 9 }).replaceAll(/^ +at .*$/gm, "")).not.toContain(`${key}`);

    const admin = connectAs("admin");
    expect((await run(admin.describe())).failedRow).toEqual({ table: "users", key });
    expect((await run(admin.get("users", key)))?.value).toEqual({ dollars: "many" });
    const edit = (value: Row) => [{ table: "users", key, value }];
    await expect(run(connectAs("read-write").edit(edit({ dollars: 1 })))).rejects.toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
    });
    await expect(run(admin.command("put", ["users", 0, [1]]))).rejects.toMatchObject(failed);
    await expect(run(admin.edit(edit({ cents: 1 })))).rejects.toThrow("dollars");
    await run(admin.edit(edit({ dollars: key })));
    await world.runFor(15_000);
    expect(await read()).toEqual(converted);
  });

  it("an edit must have the format of its side of the cursor", async () => {
    const { deploy, connectAs, run, world, read } = await start(endWith({ dollars: key }));
    const next = define(cents, 2, convert(table(dollars), stopAt(key)));
    await expect(deploy(next)).rejects.toMatchObject(failed);
    const admin = connectAs("admin");
    const set = (at: number, value?: Row) => run(admin.edit([{ table: "users", key: at, value }]));
    await expect(set(0, { dollars: 7 })).rejects.toThrow("cents");
    await expect(set(key, { cents: 7 })).rejects.toThrow("dollars");
    await set(0, { cents: 7 });
    await set(key);
    await world.runFor(15_000);
    expect(await read()).toEqual([{ cents: 7 }, ...converted.slice(1, -1)]);
  });

  it("an edit in a step must fit from, unless the step has converted the row", async () => {
    const { deploy, connectAs, run, world, read } = await start(endWith({ dollars: key }));
    const next = define(cents, 2, inPages(table(dollars), stopAt(key)));
    await expect(deploy(next)).rejects.toMatchObject(failed);
    const admin = connectAs("admin");
    const set = (at: number, value: Row) => run(admin.edit([{ table: "users", key: at, value }]));
    await expect(set(0, { dollars: 7 })).rejects.toThrow("cents");
    await expect(set(key, { cents: 7 })).rejects.toThrow("dollars");
    await set(0, { cents: 7 });
    await set(key, { dollars: 1 });
    await world.runFor(15_000);
    expect(await read()).toEqual([{ cents: 7 }, ...converted.slice(1, -1), { cents: 100 }]);
  });

  it("a step does not continue without a default that its correction declares", async () => {
    const { deploy } = await start(endWith({ dollars: key }));
    const deployStep = (schema: z.ZodType, toRow: Convert) =>
      deploy(define(cents, 2, inPages(table(schema), toRow)));
    await expect(deployStep(dollars, stopAt(key))).rejects.toMatchObject(failed);
    const owed = dollars.extend({ isOwed: z.boolean().default(true) });
    const toOwed: Convert = (row) => ({ cents: row.isOwed ? row.dollars * 100 : 0 });
    await expect(deployStep(owed, toOwed)).rejects.toThrow("lacks the default of isOwed");
    const loosened = dollars.extend({ isOwed: z.boolean().optional() });
    expect(await deployStep(loosened, toCents)).toEqual(converted);
  });

  it("an admin repairs a row whose unique value a converted row has taken", async () => {
    const users = table<Row>().unique("name", ["name"]);
    const rows = createRows((at) => ({ name: at === key ? "n0" : `N${at}` }), length);
    const { deploy, connectAs, run, world } = await start(rows, users);
    const toLowerCase = convert(users, ({ name }) => ({ name: name.toLowerCase() }));
    await expect(deploy(define(users, 2, toLowerCase))).rejects.toThrow("unique index name");
    const admin = connectAs("admin");
    expect((await run(admin.describe())).failedRow).toEqual({ table: "users", key });
    await run(admin.edit([{ table: "users", key, value: { name: "A" } }]));
    await world.runFor(15_000);
    const { rows: first } = await run(admin.page({ table: "users", index: "name", limit: 2 }));
    expect(first).toMatchObject([{ key, value: { name: "a" } }, { key: 0 }]);
  });

  it("a corrected release converts each row once, in any order of its tables", async () => {
    const { deploy, run, leader, read } = await start(endWith({ dollars: key }));
    await run(leader().commands.put(["others", 0, [{ dollars: 1 }]]));
    const from = { users: table(), others: table() };
    const deployRows = (rows: Record<string, Convert>) => deploy(define(cents, 2, { from, rows }));
    await expect(deployRows({ others: toCents, users: stopAt(key) })).rejects.toMatchObject(failed);
    await expect(deployRows({ others: toCents })).rejects.toThrow("users is half converted");
    await expect(deployRows({ users: toCents })).rejects.toThrow("others is converted");
    const step = define(
      cents,
      2,
      inSteps(from, () => undefined),
    );
    await expect(deploy(step)).rejects.toThrow("has begun with rows");
    expect(await deployRows({ users: toCents, others: toCents })).toEqual(converted);
    expect(await read("others")).toEqual([{ cents: 100 }]);
  });

  it("an admin repairs a table that a module owns, or that is no longer declared", async () => {
    const { deploy, connectAs, run, world } = await start([{ dollars: "many" }]);
    const migration: Migration = { from: { users: table(dollars) }, rows: {} };
    const module = { ...define(table(), 1), ownedTables: ["users"] };
    const admin = connectAs("admin");
    const owned = defineStore({
      name: "app",
      version: 2,
      include: [module],
      migrations: { 2: migration },
    });
    await expect(deploy(owned as never)).rejects.toMatchObject(failed);
    await run(admin.edit([{ table: "users", key: 0, value: { dollars: "many".length } }]));
    const next = defineStore({
      name: "app",
      version: 3,
      migrations: { 2: migration, 3: { from: { users: cents }, rows: {} } },
      queries: { all: () => [] },
    });
    await expect(deploy(next as never)).rejects.toMatchObject(failed);
    await run(admin.edit([{ table: "users", key: 0, value: { cents: 1 } }]));
    await world.runFor(15_000);
    expect(await run(admin.describe())).toMatchObject({ version: 3 });
  });
});

it("brings the rows to from although each leader crashes in that pass", async () => {
  const { nodes, restart, world, crash, startNode, read } = await start(
    endWith({ dollars: length - 1 }),
    table(),
    { size: 3 },
  );
  let parses = 0;
  const plan = z.string().default("free");
  const counted = dollars.extend({ plan: plan.refine(() => ++parses > 0) });
  const from = table(counted).index("plan", ["plan"]);
  const count = inSteps({ users: from }, ({ db }) =>
    db.others.set(0, db.users.by.plan.count({ prefix: ["free"] })),
  );
  const next = define(table(), 2, count);
  crash(1, 2, 3);
  for (const id of [1, 2, 3]) await startNode(id, { application: next });
  // A check parses each row twice. The last crashes therefore interrupt the writes.
  for (const limit of [500, 1_500, 2_500, 3_000]) {
    parses = 0;
    await world.runUntil(() => parses >= limit);
    const { id } = nodes.find(({ cluster }) => cluster.isLeader)?.cluster ?? { id: 1 };
    expect(nodes.some(({ isExecuting }) => isExecuting)).toBe(false);
    crash(id);
    await startNode(id, { application: next });
  }
  await restart(1, next);
  expect(await read("others")).toEqual([length]);
  expect(await read()).toEqual(createRows((key) => ({ dollars: key, plan: "free" }), length));
});

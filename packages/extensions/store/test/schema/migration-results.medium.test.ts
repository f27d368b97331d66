import { randomUUID } from "node:crypto";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { defineStore, missing, type TableDefinition, table } from "../../src/index.ts";

// biome-ignore lint/suspicious/noExplicitAny: a migration reads rows of any shape
type Row = any;
type Convert = (row: Row, key: number, db: Row) => unknown;

/** Converts the users in pages of two. An undefined result leaves a row as it is. */
const inPages =
  (convert: Convert) =>
  ({ db }: Row, cursor?: number) => {
    const page = db.users.page({ limit: 2, cursor });
    for (const { key, value } of page.entries) {
      const row = convert(value, key, db);
      if (row === null) db.users.delete(key);
      else if (row !== undefined) db.users.set(key, row);
    }
    return page.cursor;
  };

const define = (users: TableDefinition, release: number, steps: Convert[] = []) =>
  defineStore({
    name: "app",
    release,
    version: 1 + steps.length,
    migrations: Object.fromEntries(steps.map((step, at) => [at + 2, inPages(step)])),
    tables: { users: users as TableDefinition<Row, number>, others: table<Row, number>() },
    commands: {
      put({ db }, rows: Row[]) {
        for (const [key, row] of rows.entries()) db.users.set(key, row);
      },
    },
    queries: {
      all: ({ db }, name: "users" | "others") => db[name].range().map(({ value }) => value),
    },
  });

/** Stores `rows`, and returns a function that deploys a release and reads a table. */
async function start(rows: Row[], first: TableDefinition = table()) {
  const { run, leader, restart, world } = await startCluster(define(first, 1), { size: 1 });
  await run(leader().commands.put(rows));
  return async (next: ReturnType<typeof define>, name: "users" | "others" = "users") => {
    const node = await restart(1, next);
    await world.runFor(2_000);
    return run(node.queries.all(name));
  };
}

const createRows = (create: (key: number) => Row): Row[] => [0, 1, 2, 3, 4].map(create);

describe("a migration after a skipped release", () => {
  const users = createRows((key) => ({ name: "a", dollars: key + 1 }));
  const active = { name: z.string(), isActive: z.boolean().default(true) };
  const second = table(z.object({ ...active, dollars: z.number() }));
  const dropInactive: Convert = (row) => (row.isActive ? undefined : null);
  const toCents: Convert = ({ dollars, ...row }) => ({ ...row, cents: row.cents ?? dollars * 100 });
  const both: Convert = (row, ...rest) => (row.isActive ? toCents(row, ...rest) : null);
  const inCents = createRows((key) => ({ name: "a", isActive: true, cents: 100 * (key + 1) }));
  const withDefault = table(z.object({ ...active, cents: z.number().default(0) }));
  const valibot = { name: v.string(), isActive: v.optional(v.boolean(), true), cents: v.number() };
  const zod3 = { name: z3.string(), isActive: z3.boolean().default(true), cents: z3.number() };
  const ark = { name: "string", isActive: "boolean = true" } as const;

  it.each<[string, TableDefinition, ...Convert[]]>([
    ["Zod rejects the old rows", table(z.object({ ...active, cents: z.number() })), both],
    ["Zod 3 rejects them", table(z3.object(zod3)), both],
    ["Valibot rejects them", table(v.object(valibot)), both],
    ["ArkType rejects them", table(type({ ...ark, cents: "number" })), both],
    ["it recognizes them by a field with a default", withDefault, both],
    ["ArkType keeps their old field", table(type({ ...ark, cents: "number = 0" })), both],
    ["another migration follows", withDefault, dropInactive, toCents],
    ["an earlier migration copies them", withDefault, (row) => ({ ...row }), both],
  ])("gives the same rows if %s", async (_, last, ...steps) => {
    for (const isSkipped of [false, true]) {
      const deploy = await start(users);
      if (!isSkipped) await deploy(define(second, 2));
      expect(await deploy(define(last, 3, steps))).toEqual(inCents);
    }
  });

  it("keeps a generated default that it has copied to another table", async () => {
    let nextId = 0;
    const withId = table(z.looseObject({ id: z.number().default(() => ++nextId) }));
    const next = define(withId, 3, [(row, key, db) => void db.others.set(key, row.id)]);
    const deploy = await start(users);
    const ids = (await deploy(next)).map(({ id }) => id);
    expect(new Set(ids).size).toBe(users.length);
    expect(await deploy(next, "others")).toEqual(ids);
  });

  const member = z.string().default("member");
  const dark = z.object({ isDark: z.boolean() }).default({ isDark: true });
  it.each<[string, z.ZodType, (value: Row, row: Row) => unknown]>([
    ["compares", member, (role) => (role === "member" ? "user" : "guest")],
    ["mostly keeps", member, (x, row) => (x === "member" && row.dollars > 4 ? "vip" : "member")],
    ["negates", z.boolean().default(true), (x, row) => x === true && row.dollars < 4],
    ["coerces", z.boolean().default(true), (x) => Boolean(x)],
    ["spreads", dark, (x) => ({ isDark: false, ...x })],
  ])("computes a field from its default if it %s that", async (_, field, compute) => {
    // These differ between any two runs of a step.
    const random = { id: z.string().default(() => randomUUID()), token: z.string() };
    const last = table(z.object({ name: z.string(), cents: z.number(), field, ...random }));
    const step: Convert = (row, ...rest) =>
      toCents({ ...row, token: randomUUID(), field: compute(row.field, row) }, ...rest);
    const rows = await (await start(users))(define(last, 3, [step]));
    const expected = users.map((row) => compute(field.parse(undefined), row));
    expect(rows.map((row) => row.field)).toEqual(expected);
  });

  // The first page has nothing to convert.
  const sparse = createRows((key) => (key < 2 ? {} : { old: `${key}` }));
  const renamed = z.object({ text: z.string().default("-"), format: z.number().default(2) });
  it.each<[string, Convert]>([
    ["??", (row) => ({ text: row.text ?? row.old })],
    ["||", (row) => ({ text: row.text || row.old })],
    ["typeof", (row) => ({ text: typeof row.text === "string" ? row.text : row.old })],
    ["a skip", (row) => (row.text ? undefined : { text: row.old })],
    ["a mark", (row) => (row.format === 2 ? undefined : { text: row.old, format: 2 })],
    ["both", (row) => (row.format ? undefined : { text: row.text ?? row.old, format: 2 })],
  ])("keeps the old values if it recognizes their rows by %s", async (_, step) => {
    const rows = await (await start(sparse))(define(table(renamed), 3, [step]));
    expect(rows.map(({ text }) => text)).toEqual(["-", "-", "2", "3", "4"]);
  });

  it("tells a Temporal default from the value that it converts", async () => {
    const day = z.instanceof(Temporal.PlainDate).default(() => new Temporal.PlainDate(2000, 1, 1));
    const step: Convert = (row) => ({ from: row.from ?? Temporal.PlainDate.from(row.text) });
    const deploy = await start([{ text: "2020-02-02" }]);
    const [row] = await deploy(define(table(z.object({ from: day, to: day })), 3, [step]));
    expect(`${row.from} ${row.to}`).toBe("2020-02-02 2000-01-01");
  });

  it("sees ArkType's computed and nested defaults in rows that it rejects", async () => {
    const tags = ["string[]", "=", () => ["a"]] as const;
    const home = type({ floor: "bigint = 1n" }).or("null");
    const last = table(type({ cents: "number", tags: tags as never, home }));
    const step: Convert = (row) => ({ ...row, cents: row.tags.length + Number(row.home.floor) });
    const rows = await (await start([{ home: {} }]))(define(last, 3, [step]));
    expect(rows).toEqual([{ cents: 2, tags: ["a"], home: { floor: 1n } }]);
  });

  it("fails if it looks in an index for the rows that lack a default", async () => {
    const deploy = await start(users, table<Row>().index("active", ["isActive"]));
    const step: Convert = (_row, _key, db) => void db.users.by.active.find([missing]);
    const next = define(second.index("active", ["isActive"]), 3, [step]);
    await expect(deploy(next)).rejects.toThrow("looks up `missing` for isActive");
    expect(await deploy(define(table(), 1))).toEqual(users);
  });

  // The defaults of the larger table take several transactions.
  it.each([5, 400])("finds %i rows under a default in an index", async (length) => {
    const rows = Array.from({ length }, () => ({ name: "a".repeat(1_000), dollars: 1 }));
    const deploy = await start(rows, table<Row>().index("active", ["isActive"]));
    const step: Convert = (_row, key, db) => {
      if (key === 0) db.others.set(0, db.users.by.active.count({ prefix: [true] }));
    };
    const next = define(second.index("active", ["isActive"]), 3, [step]);
    expect(await deploy(next, "others")).toEqual([length]);
  });
});

describe("the result of a migration", () => {
  // Only the last row has a phone, or lacks a bonus.
  const users = createRows((key) => ({
    mail: `${key}@example.com`,
    dollars: key + 1,
    ratio: Number.NaN,
    ...(key === 4 ? { phone: "1" } : { bonus: 1 }),
  }));
  const loose = table(z.looseObject({ email: z.string().default("") }));

  it.each<[string, Convert, TableDefinition?]>([
    ["stores NaN at users.cents", (row) => ({ ...row, cents: row.dolars * 100 })],
    [
      "stores NaN at others.0",
      (row, key, db) => void db.others.set(key, [row.dolars * 1, row.dolars * 2]),
    ],
    ['drops "mail", and adds "email"', ({ mail, ...row }) => ({ ...row, email: row.mial })],
    ['drops "mail", and adds "email"', ({ mail, ...row }) => ({ ...row, email: row.mial }), loose],
    ['drops "mail", and adds "to"', ({ mail, ...row }) => ({ ...row, to: `<${row.mial}>` })],
    [
      'drops "mail", and adds "email"',
      ({ mail, dollars, ...row }) => ({ ...row, email: row.mial, cents: dollars * 100, plan: "a" }),
    ],
    [
      'drops "mail", and adds "email"',
      (row, key, db) => void db.users.update(key, { email: row.mial, mail: missing }),
    ],
    [
      'drops "mail", and adds "email"',
      ({ mail, ...row }, key, db) => db.others.set(key, { ...row, email: row.mial }) ?? null,
    ],
  ])("is refused before any change if it %s (%#)", async (message, step, last = table()) => {
    const deploy = await start(users);
    await expect(deploy(define(last, 2, [step]))).rejects.toThrow(message);
    expect(await deploy(define(table(), 1))).toEqual(users);
  });

  it.each<[string, Convert]>([
    ["stores NaN at users.total", (row) => ({ ...row, total: row.dollars + row.bonus })],
    ['drops "phone", and adds "tel"', ({ phone, ...row }) => ({ ...row, tel: row.phnoe })],
  ])("is refused in the first step that %s", async (message, step) => {
    const deploy = await start(users);
    await expect(deploy(define(table(), 2, [step]))).rejects.toThrow(message);
    expect((await deploy(define(table(), 2, [() => undefined]))).at(-1)).toEqual(users.at(-1));
  });

  it.each<[string, (row: Row) => Row]>([
    ["moves a stored NaN", ({ ratio, ...row }) => ({ ...row, share: ratio })],
    ["renames what only the last row has", ({ mail, phone, ...row }) => ({ ...row, tel: phone })],
    ["renames what the last row lacks", ({ mail, bonus, ...row }) => ({ ...row, extra: bonus })],
    [
      "renames and converts fields beside one that no row has",
      ({ mail, dollars, ...row }) => ({ ...row, email: mail, cents: dollars * 100, b: row.a }),
    ],
    ["clears a field", (row) => ({ ...row, mail: undefined })],
  ])("is that of plain JavaScript if it %s", async (_, step) => {
    const deploy = await start(users);
    expect(await deploy(define(table(), 2, [step]))).toEqual(users.map(step));
  });
});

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

  it("fails instead of missing a row in an index", async () => {
    const deploy = await start(users, table<Row>().index("active", ["isActive"]));
    const last = second.index("active", ["isActive"]);
    const step: Convert = (_row, _key, db) => (db.users.by.active.find([true]) ? undefined : null);
    await expect(deploy(define(last, 3, [step]))).rejects.toThrow("read the table with page()");
    await deploy(define(last, 2));
    expect(await deploy(define(last, 3, [step]))).toHaveLength(users.length);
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

import { randomUUID } from "node:crypto";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { missing, type TableDefinition, table } from "../../src/index.ts";
import { type Convert, convert, createRows, define, inSteps, type Row, start } from "./users.ts";

const hourMs = 3_600_000;
const price = z.object({ price: z.number() });
const prices = createRows(() => ({ price: 10 }));

describe("a migration after a skipped release", () => {
  const status: Convert = (row) => ({ status: row.isActive ? "active" : "closed" });
  const closed = table(z.object({ status: z.string().default("closed") }));

  it.each<[string, TableDefinition, TableDefinition, Convert, Row]>([
    [
      "changes the unit of a default",
      table(price.extend({ shipping: z.number().default(5) })),
      table(price.extend({ shipping: z.number().default(500) })),
      (row) => ({ price: row.price * 100, shipping: row.shipping * 100 }),
      { price: 1_000, shipping: 500 },
    ],
    [
      "has a fallback for a field of the new version, beside a rename",
      table(price),
      table(z.object({ cents: z.number().default(0), bonus: z.number().default(100) })),
      (row) => ({ cents: row.cents ?? row.price * 100, bonus: row.bonus ?? 0 }),
      { cents: 1_000, bonus: 0 },
    ],
    [
      "renames an optional field that no row has",
      table(price.extend({ nick: z.string().optional() })),
      table(z.object({ nickname: z.string().optional(), note: z.string() })),
      (row) => ({ nickname: row.nick, note: "Avoid undefined behaviour" }),
      { note: "Avoid undefined behaviour" },
    ],
    [
      "keeps a field that no declaration has",
      table(z.object({ count: z.number().default(1) })),
      table(z.object({ total: z.number() })),
      ({ count, ...rest }) => ({ ...rest, total: count }),
      { price: 10, total: 1 },
    ],
    ...[
      table(price.extend({ isActive: z.boolean().default(true) })),
      table(z3.object({ isActive: z3.boolean().default(true) })),
      table(v.object({ isActive: v.optional(v.boolean(), true) })),
      table(type({ isActive: "boolean = true" })),
    ].map((from, at): [string, TableDefinition, TableDefinition, Convert, Row] => [
      `reads a dropped default of ${["Zod", "Zod 3", "Valibot", "ArkType"][at]}`,
      from,
      closed,
      status,
      { status: "active" },
    ]),
  ])("gives the same rows if it %s", async (_, from, last, toRow, expected) => {
    for (const isSkipped of [false, true]) {
      const { deploy } = await start(prices);
      if (!isSkipped) await deploy(define(from, 2));
      expect(await deploy(define(last, 3, convert(from, toRow)))).toEqual(
        prices.map(() => expected),
      );
    }
  });

  it("gives the next migration the default that was added between them", async () => {
    const second = table(z.object({ cents: z.number(), tax: z.number().default(7) }));
    const last = define(
      table(z.object({ total: z.number() })),
      2,
      convert(table(price), (row) => ({ cents: row.price * 100 })),
      convert(second, (row) => ({ total: row.cents + row.tax })),
    );
    expect(await (await start([{ price: 1 }])).deploy(last)).toEqual([{ total: 107 }]);
  });

  it("keeps a field that no declaration has in a renamed table", async () => {
    const move = inSteps({ others: table(price) }, ({ db }) => {
      for (const { key, value } of db.others.range()) db.users.set(key, value);
    });
    const { deploy, run, leader } = await start([]);
    const rows = [{ price: 1 }, { price: 2, fax: "removed" }];
    await run(leader().commands.put(["others", 0, rows]));
    expect(await deploy(define(table(price), 2, move))).toEqual(rows);
  });

  it("keeps a generated default that it has copied to another table", async () => {
    const users = table(price.extend({ id: z.string().default(() => randomUUID()) }));
    const copy = inSteps({ users }, ({ db }, cursor) => {
      const page = db.users.page({ limit: 2, cursor });
      for (const { key, value } of page.entries) db.others.set(key, value.id);
      return page.cursor;
    });
    const { deploy, read } = await start(prices);
    const ids = (await deploy(define(users, 3, copy))).map(({ id }) => id);
    expect(new Set(ids).size).toBe(prices.length);
    expect(await read("others")).toEqual(ids);
  });

  // The larger table takes several transactions in each phase.
  it.each([
    [5, "exists"],
    [5, "was skipped too"],
    [700, "exists"],
    [700, "was skipped too"],
  ])("finds %i rows under a default in an index that %s", async (length, index) => {
    const rows = createRows(() => ({ name: "a".repeat(500) }), length);
    const first = index === "exists" ? table<Row>().index("active", ["isActive"]) : table();
    const active = z.object({ name: z.string(), isActive: z.boolean().default(true) });
    const count = inSteps({ users: table(active).index("active", ["isActive"]) }, ({ db }) =>
      db.others.set(0, db.users.by.active.count({ prefix: [true] })),
    );
    const { deploy } = await start(rows, first, { size: 3 });
    expect(await deploy(define(table(), 3, count), "others")).toEqual([length]);
  });

  it("reads an index that the next version lacks, until one of its rows violates it", async () => {
    const users = table<Row>().unique("email", ["email"]).index("team", ["team"]);
    const erase = (index: string) =>
      inSteps({ users }, ({ db }) => {
        for (const key of db.users.by.email.keys()) db.users.update(key, { email: "" });
        db.others.set(0, db.users.by[index].count());
      });
    const { deploy } = await start([{ email: "0" }, { email: "1" }], users);
    await expect(deploy(define(table(), 2, erase("email")))).rejects.toThrow("by its keys");
    expect(await deploy(define(table(), 2, erase("team")))).toEqual([{ email: "" }, { email: "" }]);
  });

  it.each([false, true])("moves rows with the TTL of from (skipped: %s)", async (isSkipped) => {
    const users = table({ ttlMs: hourMs });
    const move = inSteps({ users }, ({ db, now }) => {
      for (const { key, value } of db.users.range())
        db.others.set(key, value, { ttlMs: db.users.getExpiry(key) - now });
    });
    const { deploy, run, leader } = await start([1]);
    if (!isSkipped) await deploy(define(users, 2));
    await deploy(define(table(), 3, move));
    expect(await run(leader().queries.ttls("others"))).toEqual([expect.closeTo(hourMs, -5)]);
  });

  it("gives the rows that it creates a TTL that a later version adds", async () => {
    const add = inSteps({}, ({ db }) => db.users.set(0, 1));
    const { deploy, run, leader } = await start([]);
    await deploy(define(table({ ttlMs: hourMs }), 2, add, { from: { users: table() }, rows: {} }));
    expect(await run(leader().queries.ttls("users"))).toEqual([expect.closeTo(hourMs, -5)]);
  });
});

describe("a migration with rows", () => {
  it.each([
    [1_200, 1],
    [30, 20_000],
  ])("converts each of %i rows of %i bytes once", async (length, bytes) => {
    const note = "a".repeat(bytes);
    const { deploy } = await start(createRows((key) => ({ dollars: key, note }), length));
    const keys: number[] = [];
    const toCents: Convert = (row, { key }) => {
      keys.push(key);
      return key % 3 === 0 ? missing : { cents: row.dollars * 100, note: row.note };
    };
    const last = table(z.object({ cents: z.number().default(0), note: z.string() }));
    const rows = await deploy(define(last, 2, convert(table(), toCents)));
    const all = createRows((key) => key, length);
    expect(rows.map(({ cents }) => cents / 100)).toEqual(all.filter((key) => key % 3 !== 0));
    expect(keys).toEqual(all);
  });

  it.each<[string, (rank: number) => number]>([
    ["shifts", (rank) => rank + 1],
    ["reverses", (rank) => 600 - rank],
  ])("%s the values of a unique index", async (_, toRank) => {
    const users = table<Row>().unique("rank", ["rank"]);
    const rows = createRows((rank) => ({ rank }), 601);
    const { deploy, run, connectAs, leader } = await start(rows, users);
    const toRow = ({ rank }: Row) => ({ rank: toRank(rank) });
    expect(await deploy(define(users, 2, convert(users, toRow)))).toEqual(rows.map(toRow));
    const page = await run(
      connectAs("admin").page({ table: "users", index: "rank", limit: 1_000 }),
    );
    const keys = [...rows.keys()].sort((a, b) => toRank(a) - toRank(b));
    expect(page.rows.map(({ key }) => key)).toEqual(keys);
    await expect(run(leader().commands.put(["users", -1, [{ rank: 7 }]]))).rejects.toMatchObject({
      code: "UNIQUE_VIOLATION",
    });
  });

  it("ends a page before the converters' reads reach the limit of a handler", async () => {
    const { deploy, run, leader } = await start(createRows(() => 0, 100));
    await run(leader().commands.put(["others", 0, createRows(() => ({}), 300)]));
    const others = table(z.object({ rate: z.number().default(2) }));
    const sum: Convert = (_, { db }) =>
      db.others.range().reduce((total: number, { value }: Row) => total + value.rate, 0);
    const rows = await deploy(define(table(), 2, convert(table(), sum, { others })));
    expect(rows).toEqual(createRows(() => 600, 100));
  });
});

describe("the result of a migration", () => {
  const users = createRows((key) => ({ mail: `${key}`, dollars: key + 1, ratio: Number.NaN }));
  const each = (write: (db: Row, key: number, row: Row) => void) =>
    inSteps({ users: table() }, ({ db }) => {
      for (const { key, value } of db.users.range()) write(db, key, value);
    });
  const rows = (toRow: Convert) => convert(table(), toRow, { others: table() });
  const email = table(z.object({ email: z.string().default("") }));

  it.each<[string, ReturnType<typeof rows>, TableDefinition?]>([
    ["stores NaN at users.cents", rows((row) => ({ ...row, cents: row.dolars * 100 }))],
    ["stores NaN at others.0", each((db, key, row) => db.others.set(key, [row.a * 1, row.b * 2]))],
    ["rows.users returned undefined", rows(() => undefined)],
    ["emial: Unknown field", rows((row) => ({ emial: row.mail })), email],
    ["db.users.get is not available. The table is in rows", rows((_, { db }) => db.users.get(0))],
    ["cannot write to db", rows((_, { db }) => db.others.set(0, 1))],
    ["Declare the table in migrations[2].from", each((db) => db.others.count())],
    ["Declare the table in migrations[2].from", each((db, key) => db.others.update(key, {}))],
    ["does not fit migrations[2].from.users: price", convert(table(price), () => 1)],
  ])("is refused before any change with: %s (%#)", async (message, migration, last = table()) => {
    const { deploy } = await start(users);
    await expect(deploy(define(last, 2, migration))).rejects.toThrow(message);
    expect(await deploy(define(table(), 1))).toEqual(users);
  });

  it.each<[string, (row: Row) => Row]>([
    ["moves a stored NaN", ({ ratio, ...row }) => ({ ...row, share: ratio })],
    ["renames a field that no row has", ({ mail, phone, ...row }) => ({ ...row, tel: phone })],
    ["clears a field", (row) => ({ ...row, mail: undefined })],
  ])("is that of plain JavaScript if it %s", async (_, toRow) => {
    for (const migration of [rows(toRow), each((db, key, row) => db.users.set(key, toRow(row)))]) {
      const { deploy } = await start(users);
      expect(await deploy(define(table(), 2, migration))).toEqual(users.map(toRow));
    }
  });
});

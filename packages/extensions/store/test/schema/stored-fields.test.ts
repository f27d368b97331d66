import type { StandardSchema } from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import * as v from "valibot";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { ForeignFields } from "../../src/data/tables/inspect-row.ts";
import { addTable, updateCatalog } from "../../src/data/tables/row-access.ts";
import { Overlay } from "../../src/execution/executor/overlay.ts";
import { Transaction } from "../../src/execution/executor/transaction.ts";
import { defineStore, missing, type Table, table } from "../../src/index.ts";
import { createManualLog } from "../support/manual-log.ts";

/** Returns a table with `schema` whose row "a" was written by other code. */
function open(schema: StandardSchema, stored: unknown) {
  const tx = new Transaction(new Overlay(createManualLog().machine), 0, 1, 2 ** 20);
  if (stored !== undefined) tx.table("t").set("a", stored);
  tx.foreignFields = new ForeignFields();
  return tx.table<unknown>("t", table(schema));
}

const item = z.object({ sku: z.string(), count: z.number() });
const items = z.object({ items: z.array(item) });
const tea = { sku: "tea", count: 1 };
const wrapped = { ...tea, isWrapped: true };
const mug = { sku: "mug", count: 1 };
const nested = z.object({ item: item.optional() });
const status = z.object({ state: z.enum(["open"]), count: z.number() });
const sorted = z.array(item).transform((all) => all.sort((a, b) => a.count - b.count));
const inCents = z.number().transform((euros) => euros * 100);
const more = { ...wrapped, count: 2 };
const omitted = undefined as string | undefined;
const held = { state: "held", count: 1 };

describe("set on a row that other code wrote", () => {
  it.each<[string, StandardSchema, stored: unknown, written: unknown, expected?: unknown]>([
    ["keeps a field that it passes back", item, wrapped, more],
    ["removes a field that it leaves out", item, wrapped, tea],
    ["removes a nested field that it leaves out", nested, { item: wrapped }, { item: tea }],
    ["keeps the field of a moved item", items, { items: [wrapped, mug] }, { items: [mug, more] }],
    ["removes the field of a rebuilt item", items, { items: [wrapped] }, { items: [tea] }],
    ["keeps a field in a map", z.map(z.any(), item), new Map([[1, wrapped]]), new Map([[1, more]])],
    ["keeps a field in a set", z.set(item), new Set([wrapped]), new Set([more])],
    ["keeps a field if the items are in order", sorted, [wrapped, mug], [mug, more]],
    [
      "lets the schema sort items",
      sorted,
      [],
      [{ ...tea, count: 2 }, mug],
      [mug, { ...tea, count: 2 }],
    ],
    [
      "keeps a field and applies the defaults",
      z.array(item.extend({ tax: z.number().default(7) })),
      [wrapped],
      [wrapped],
      [{ ...wrapped, tax: 7 }],
    ],
    [
      "keeps a field of another branch of a union",
      z.union([z.object({ card: z.string(), fee: z.number() }), z.object({ iban: z.string() })]),
      { iban: "A", fee: 1 },
      { iban: "B", fee: 1 },
    ],
    ["keeps a field in a repair", status, { ...held, by: 1 }, { state: "open", count: 1, by: 1 }],
    [
      "repairs a row on which the schema throws",
      z.object({ url: z.string().refine((text) => new URL(text)) }),
      { url: "none" },
      { url: "a:b" },
    ],
  ])("%s", (_, schema, stored, written, expected = written) => {
    const rows = open(schema, stored);
    const copy = structuredClone(written);
    rows.set("a", written);
    expect([rows.get("a"), written]).toEqual([expected, copy]);
  });

  it.each<[RegExp, StandardSchema, stored: unknown, written: unknown]>([
    [/typo: Unknown field/, item, wrapped, { ...wrapped, typo: 1 }],
    [/typo: Unknown field/, status, held, { state: "open", count: 1, typo: 1 }],
    [/state: .* Repair it in this write/, status, held, { ...held, count: 2 }],
    [/count: .* Repair it in this write/, item, { sku: "tea" }, { sku: "TEA" }],
    [/isWrapped.* Repair it in this write/, item.strict(), wrapped, more],
    [
      /isWrapped.* Repair it in this write/,
      v.strictObject({ sku: v.any(), count: v.any() }),
      wrapped,
      more,
    ],
    [/count: [^.]*$/, item, tea, { ...tea, count: "1" }],
    [/isWrapped: The schema changes or moves this item/, sorted, [wrapped, mug], [more, mug]],
    [
      /by: The schema changes or moves this item/,
      z
        .array(item.partial())
        .transform((all) => all.sort((a, b) => (b.count ?? 0) - (a.count ?? 0))),
      [{ by: 1 }],
      [{ by: 1 }, tea],
    ],
    [/count: Unknown field/, item.partial().transform(({ sku }) => ({ sku })), undefined, tea],
    [/mail: .*its own output/, item.extend({ mail: z.email().default("") }), undefined, tea],
    [/count: .*its own output/, item.extend({ count: z.number().transform(String) }), mug, tea],
    [/changes its own output/, item.extend({ count: inCents }), undefined, tea],
    [/Gift/, nested, undefined, { item: Object.assign(new (class Gift {})(), wrapped) }],
  ])("fails with %s, and changes nothing", (message, schema, stored, written) => {
    const rows = open(schema, stored);
    expect(() => rows.set("a", written)).toThrow(message);
    expect(rows.get("a")).toEqual(stored);
  });

  it("changes the TTL only of a row that the schema accepts", () => {
    expect(open(item, wrapped).expire("a", 1_000)).toBe(true);
    expect(() => open(status, held).expire("a", 1_000)).toThrow(/state: /);
  });

  it("deletes a row that the schema rejects", () => {
    expect(open(status, held).delete("a")).toBe(true);
  });
});

describe("update", () => {
  it("replaces top-level fields, and keeps those that are absent or undefined", () => {
    const schema = item.extend({ note: z.string().optional(), size: z.any() });
    const rows = open(schema, { ...wrapped, note: "gift", size: { width: 1 } });
    expect(rows.update("a", { count: 2, note: omitted, size: { height: 1 } })).toBe(true);
    expect(rows.get("a")).toStrictEqual({ ...more, note: "gift", size: { height: 1 } });
  });

  it("does not reset an undefined field to its default", () => {
    const rows = open(z.object({ isPublic: z.boolean().default(true) }), { isPublic: false });
    rows.update("a", { isPublic: omitted });
    expect(rows.get("a")).toEqual({ isPublic: false });
  });

  it("removes a top-level field that is missing, unless the schema requires it", () => {
    const rows = open(item.extend({ note: z.any().optional() }), { ...wrapped, note: "gift" });
    expect(() => rows.update("a", { count: missing })).toThrow("count:");
    expect(() => rows.update("a", { note: { text: missing } })).toThrow("cannot be encoded");
    expect(() => rows.set("a", { ...tea, note: missing })).toThrow("cannot be encoded");
    rows.update("a", { note: missing, isWrapped: missing });
    expect(rows.get("a")).toStrictEqual(tea);
  });

  it("does not compile with a field that can only be undefined, and names missing", () => {
    type User = { name: string; note?: string; role?: "admin" };
    const users = open(z.any(), {}) as Table<User>;
    type Checked<Given extends { note?: string | undefined }> = Parameters<
      typeof users.update<Given>
    >[1];
    expectTypeOf<keyof Checked<{ note: undefined }>>().toEqualTypeOf<
      "note" | "undefined keeps a field. To remove it, pass `missing`"
    >();
    expectTypeOf<{ name: typeof missing }>().not.toExtend<Checked<User>>();
    users.update("a", { note: omitted, role: "admin" });
    users.update("a", omitted ? { note: omitted } : { name: "Ada" });
    users.update("a", { note: JSON.parse('"any"') });
    users.update("a", { note: omitted ?? missing });
    expect(users.get("a")).toStrictEqual({ name: "Ada", role: "admin" });
  });

  it("validates and stores null", () => {
    const rows = open(item.extend({ note: z.string().nullable() }), { ...tea, note: "gift" });
    expect(() => rows.update("a", { count: null })).toThrow("count:");
    rows.update("a", { note: null });
    expect(rows.get("a")).toEqual({ ...tea, note: null });
  });

  it.each([500, 5_000, Infinity])("keeps a row's TTL of %d, and renews the table's", (ttlMs) => {
    const overlay = new Overlay(createManualLog().machine);
    const openAt = (now: number, definition = table({ ttlMs: 1_000 })) =>
      new Transaction(overlay, now, 1, 2 ** 20).table("t", definition);
    const earlier = openAt(0, table());
    earlier.set("earlier", tea, { ttlMs });
    earlier.update("earlier", mug);
    updateCatalog(new Transaction(overlay, 0, 1, 2 ** 20), (catalog) => {
      addTable(catalog, "t").ttlMs = 1_000;
    });
    const rows = openAt(0);
    for (const key of ["default", "expire", "update"]) rows.set(key, tea);
    rows.set("set", tea, { ttlMs });
    rows.expire("expire", ttlMs);
    rows.update("update", {}, { ttlMs });

    const later = openAt(100);
    for (const key of later.keys()) {
      later.update(key, { count: 2 });
      expect(later.getExpiry(key), key).toBe(key === "default" ? 1_100 : ttlMs);
      if (key === "default") later.set(key, tea);
      else {
        expect(() => later.set(key, tea), key).toThrow("Pass ttlMs");
        later.set(key, tea, { ttlMs: 1_000 });
      }
      expect(later.getExpiry(key), key).toBe(1_100);
    }
    expect(later.count()).toBe(5);
  });

  it("does not create a row", () => {
    const rows = open(item, tea);
    expect([rows.update("b", tea), rows.get("b")]).toEqual([false, undefined]);
  });

  it("takes a TTL, and otherwise keeps the row's", () => {
    const rows = open(item, tea);
    rows.update("a", {}, { ttlMs: 500 });
    const expiry = rows.getExpiry("a");
    rows.update("a", { count: 2 });
    expect([expiry, rows.getExpiry("a")]).not.toContain(Infinity);
  });

  it("validates the whole row", () => {
    const rows = open(status, held);
    expect(() => rows.update("a", { count: 2 })).toThrow(/state: .* Repair it/);
    expect(() => rows.update("a", { state: "open", count: "two" })).toThrow("count:");
    expect(rows.update("a", { state: "open" })).toBe(true);
  });

  it.each([[1], [[1]], [null], [new Map()]])("refuses %o as the row or the changes", (value) => {
    expect(() => open(z.any(), value).update("a", {})).toThrow("plain object as its row");
    expect(() => open(item, tea).update("a", value as never)).toThrow("as its changes");
  });

  it("accepts only the row's fields, each of which may be undefined", () => {
    type Changes<Value> = Parameters<Table<Value>["update"]>[1];
    type User = Changes<{ name: string; note?: string }>;
    expectTypeOf<keyof User>().toEqualTypeOf<"name" | "note">();
    expectTypeOf({ note: undefined }).toExtend<User>();
    expectTypeOf({ name: undefined }).toExtend<User>();
    expectTypeOf({ note: null }).not.toExtend<User>();
    expectTypeOf({ tea: undefined }).toExtend<Changes<Record<string, number>>>();
    expectTypeOf<Changes<number | string | string[]>>().toBeNever();
  });
});

it("keeps a newer release's field through a rollback and a move, until a migration", async () => {
  const define = (row: z.ZodType<typeof tea>) =>
    defineStore({
      name: "shop",
      tables: { cart: table(row), archive: table(row) },
      commands: {
        add: ({ db }, value: typeof tea) => db.cart.set("tea", value),
        archive({ db }) {
          const value = db.cart.get("tea") as typeof tea;
          db.cart.delete("tea");
          db.archive.set("tea", value);
        },
      },
      queries: { archived: ({ db }) => db.archive.get("tea") },
    });
  const next = define(item.extend({ isWrapped: z.boolean().default(true) }));
  const { run, leader, restart } = await startCluster(next, { size: 1 });
  await run(leader().commands.add(tea));
  const old = await restart(1, define(item));
  await run(old.commands.archive());
  expect(await run(old.queries.archived())).toEqual(wrapped);
  await expect(run(old.commands.add(wrapped))).rejects.toThrow("Unknown field");
  const migrated = defineStore({
    name: "shop",
    version: 2,
    include: [define(item)],
    migrations: { 2: { from: {}, step: ({ db }) => db.archive.set("tea", tea) } },
  });
  expect(await run((await restart(1, migrated)).queries.archived())).toEqual(tea);
});

it("lets a migration repair a row that other code wrote", async () => {
  const { run, leader, restart } = await startCluster(
    defineStore({
      name: "shop",
      tables: { cart: table<object>() },
      commands: { add: ({ db }, value: object) => db.cart.set("tea", value) },
    }),
    { size: 1 },
  );
  await run(leader().commands.add({ sku: "tea", count: "many", isWrapped: true, color: "red" }));
  const migrated = defineStore({
    name: "shop",
    version: 2,
    tables: { cart: table(item) },
    queries: { get: ({ db }) => db.cart.get("tea") },
    migrations: {
      2: {
        from: { cart: table<object>() },
        step({ db }) {
          const { color: _, ...rest } = Object(db.cart.get("tea"));
          db.cart.set("tea", { ...rest, sku: "TEA", count: 9 });
        },
      },
    },
  });
  const node = await restart(1, migrated as never);
  expect(await run(Reflect.get(node.queries, "get")())).toEqual({
    sku: "TEA",
    count: 9,
    isWrapped: true,
  });
});

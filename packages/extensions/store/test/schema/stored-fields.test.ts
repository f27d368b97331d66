import type { StandardSchema } from "@octopii/rpc";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { startCluster } from "../../../../../tools/suite/simulated-cluster.js";
import { StoredDeviations } from "../../src/data/tables/stored-deviations.js";
import { Overlay } from "../../src/execution/executor/overlay.js";
import { OverlayTransaction } from "../../src/execution/executor/transaction.js";
import { defineStore, table } from "../../src/index.js";
import { createManualLog } from "../support/manual-log.js";

/** Returns a table with `schema` whose row "a" was written by other code. */
function open(schema: StandardSchema, stored: unknown) {
  const tx = new OverlayTransaction(new Overlay(createManualLog().machine), 0, 1, 2 ** 20);
  tx.table("t").set("a", stored);
  tx.deviations = new StoredDeviations();
  return tx.table<unknown>("t", table(schema));
}

const item = z.object({ sku: z.string(), count: z.number() });
const items = z.object({ items: z.array(item) });
const tea = { sku: "tea", count: 1 };
const wrapped = { ...tea, isWrapped: true };
const mug = { sku: "mug", count: 1 };
const nested = z.object({ item: item.optional() });
const byName = z.map(z.string(), item);
const status = z.object({ state: z.enum(["open"]), count: z.number(), extra: z.any().optional() });

describe("an update of a row that other code wrote", () => {
  it.each<[string, StandardSchema, stored: unknown, written: unknown, expected?: unknown]>([
    ["a field that it passes back", item, wrapped, { ...wrapped, count: 2 }],
    ["a field that it leaves out", item, wrapped, { ...tea, count: 2 }, { ...wrapped, count: 2 }],
    ["a field that a strict schema rejects", item.strict(), wrapped, { ...wrapped, count: 2 }],
    ["such a field if it leaves it out", item.strict(), wrapped, tea, wrapped],
    [
      "each field that a strict schema of Valibot rejects",
      v.strictObject({ sku: v.string(), count: v.number() }),
      { ...wrapped, note: "gift" },
      tea,
      { ...wrapped, note: "gift" },
    ],
    [
      "such a field, and applies the defaults",
      item.extend({ tax: z.number().default(7) }).strict(),
      wrapped,
      wrapped,
      { ...wrapped, tax: 7 },
    ],
    [
      "the fields of an object that has no known one",
      z.object({ count: z.number(), address: z.object({ zip: z.string().optional() }) }),
      { address: { city: "Oslo" } },
      { address: {} },
      { address: { city: "Oslo" } },
    ],
    [
      "no field of a value of any type",
      status,
      { count: 1, extra: { a: 1 } },
      { count: 1, extra: {} },
    ],
    ["a nested field", nested, { item: wrapped }, { item: tea }, { item: wrapped }],
    ["no field of an object that it removes", nested, { item: wrapped }, {}],
    [
      "a field in a map",
      byName,
      new Map([["k", wrapped]]),
      new Map([["k", tea]]),
      new Map([["k", wrapped]]),
    ],
    ["the field of a moved item", items, { items: [wrapped, mug] }, { items: [mug, wrapped] }],
    [
      "the field of a rebuilt item",
      items,
      { items: [mug, wrapped] },
      { items: [{ ...tea, count: 2 }] },
      { items: [{ ...wrapped, count: 2 }] },
    ],
    [
      "the field of an unchanged item that shares its ID",
      items,
      { items: [wrapped, { ...wrapped, count: 5, note: "gift" }] },
      { items: [tea, { ...tea, count: 6 }] },
      { items: [wrapped, { ...tea, count: 6 }] },
    ],
    [
      "a field with its own item when the first field changes",
      z.array(z.object({ rank: z.number(), name: z.string() })),
      [
        { rank: 1, name: "ann", iban: "A" },
        { rank: 2, name: "bob" },
      ],
      [
        { rank: 1, name: "bob" },
        { rank: 2, name: "ann" },
      ],
      [
        { rank: 1, name: "bob" },
        { rank: 2, name: "ann", iban: "A" },
      ],
    ],
    [
      "no field of a replaced item that has no ID",
      z.array(z.object({ role: z.string(), person: z.string() })),
      [{ role: "owner", person: "ann", iban: "A" }],
      [{ role: "owner", person: "carl" }],
    ],
    [
      "a field that another branch of a union reads",
      z.union([z.object({ card: z.string(), fee: z.number() }), z.object({ iban: z.string() })]),
      { iban: "A", fee: 1 },
      { iban: "B" },
      { iban: "B", fee: 1 },
    ],
    [
      "a field that its schema copies",
      z.preprocess((row) => structuredClone(row), item),
      wrapped,
      { ...wrapped, count: 2 },
    ],
    [
      "no field that its schema converts",
      z.preprocess(({ name, ...row }: { name?: string }) => ({ sku: name, ...row }), item),
      { name: "tea", count: 1 },
      { name: "tea", count: 1 },
      tea,
    ],
    [
      "its own value if the schema throws on the stored one",
      z.object({ url: z.string().refine((text) => new URL(text)) }),
      { url: "none", note: 1 },
      { url: "a:b" },
    ],
    [
      "a field with its item when the schema sorts them",
      z.array(item).transform((all) => all.sort((a, b) => a.count - b.count)),
      [wrapped, mug],
      [{ ...wrapped, count: 2 }, mug],
      [mug, { ...wrapped, count: 2 }],
    ],
    [
      "each field with its item in a capped list whose items share an ID",
      z.array(item),
      [wrapped, { ...tea, count: 2 }],
      [
        { ...tea, count: 2 },
        { ...tea, count: 3 },
      ],
    ],
    [
      "no field of a removed item that another one extends",
      z.array(z.object({ scopes: z.array(z.string()) })),
      [{ scopes: [], isAdmin: true }, { scopes: ["read"] }],
      [{ scopes: ["read"] }],
    ],
    [
      "no field of an item that shares only a foreign key",
      z.array(z.object({ bankId: z.string(), name: z.string() })),
      [{ bankId: "ing", name: "ann", iban: "A" }],
      [{ bankId: "ing", name: "carl" }],
    ],
    [
      "the field of an unchanged item that gets a default",
      z.array(z.object({ text: z.string(), isDone: z.boolean().default(false) })),
      [{ text: "a", color: "red" }],
      [{ text: "a" }],
      [{ text: "a", isDone: false, color: "red" }],
    ],
    [
      "no entry that its schema prunes",
      z
        .record(z.string(), z.number())
        .transform((all) =>
          Object.fromEntries(Object.entries(all).filter(([, count]) => count > 0)),
        ),
      { tea: 0 },
      { tea: 0, mug: 0, pot: 1 },
      { pot: 1 },
    ],
    ["no field of a replaced item", items, { items: [wrapped] }, { items: [mug] }],
    [
      "a value that its schema lacks",
      status,
      { state: "held", count: 1 },
      { state: "held", count: 2 },
    ],
    ["a required field missing", status, { count: 1 }, { count: 2, extra: { any: 1 } }],
  ])("keeps %s", (_, schema, stored, written, expected = written) => {
    const rows = open(schema, stored);
    const copy = structuredClone(written);
    rows.set("a", written);
    expect([rows.get("a"), written]).toEqual([expected, copy]);
  });

  it.each<[string, z.ZodType, unknown, unknown]>([
    ["typo: Unknown field", item, wrapped, { ...wrapped, typo: 1 }],
    ["typo", item.strict(), wrapped, { ...wrapped, typo: 1 }],
    ["state:", status, { state: "held", count: 1 }, { state: "other", count: 1 }],
    ["count:", status, { state: "held", count: 1 }, { state: "held", count: "1" }],
    ["typo: Unknown field", status, { count: 1 }, { count: 1, typo: 1 }],
  ])("still fails for a new mistake: %s", (message, schema, stored, written) => {
    expect(() => open(schema, stored).set("a", written)).toThrow(message);
  });

  it("keeps a field that a union reads beside a generated default", () => {
    let ids = 0;
    const bank = z.object({ iban: z.string(), id: z.number().default(() => ++ids) });
    const rows = open(z.union([z.object({ card: z.string(), fee: z.number() }), bank]), {
      iban: "A",
      fee: 1,
    });
    rows.set("a", { iban: "B", fee: 1 });
    expect(rows.get("a")).toMatchObject({ iban: "B", fee: 1 });
  });

  it("drops unknown fields after a deletion", () => {
    const rows = open(item, wrapped);
    rows.delete("a");
    rows.set("a", tea);
    expect(rows.get("a")).toEqual(tea);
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
    migrations: { 2: ({ db }) => db.archive.set("tea", tea) },
  });
  expect(await run((await restart(1, migrated)).queries.archived())).toEqual(tea);
});

it("lets a migration rewrite a row that other code wrote", async () => {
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
    tables: { cart: table(item.strict()) },
    queries: { get: ({ db }) => db.cart.get("tea") },
    migrations: {
      2({ db }) {
        const { color: _, ...rest } = Object(db.cart.get("tea"));
        db.cart.set("tea", { ...rest, sku: "TEA" });
      },
    },
  });
  const node = await restart(1, migrated as never);
  expect(await run(Reflect.get(node.queries, "get")())).toEqual({
    sku: "TEA",
    count: "many",
    isWrapped: true,
  });
});

import { type } from "arktype";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineStore, missing, table } from "../../src/index.ts";
import { testStore } from "../../src/testing.ts";

const profile = z.object({
  name: z.string(),
  isPublic: z.boolean().default(true),
  style: z.object({ theme: z.string().default("light"), size: z.number() }).optional(),
  token: z.string().optional(),
});
const ada = { name: "Ada", isPublic: false, style: { theme: "dark", size: 1 }, token: "link" };

const definition = defineStore({
  name: "profiles",
  tables: { profiles: table(profile) },
  commands: {
    seed({ db }) {
      db.profiles.set("ada", ada);
      db.profiles.set("bob", { name: "Bob", isPublic: true });
    },
    redeem({ db }, style: "delete" | "undefined" | "missing" | "copy") {
      const row = db.profiles.range()[0]?.value as typeof ada | z.output<typeof profile>;
      if (style === "delete") delete row.token;
      if (style === "undefined") row.token = undefined;
      if (style === "missing") return db.profiles.update("ada", { ...row, token: missing });
      return db.profiles.update("ada", style === "copy" ? (db.profiles.get("bob") ?? {}) : row);
    },
  },
  queries: { get: ({ db }, id: string) => db.profiles.get(id) },
});

it("refuses the partial() of a schema with a default when the command is defined", async () => {
  const define = (input: z.ZodType<{ name?: string | undefined }>) =>
    defineStore({
      name: "patches",
      tables: { profiles: table(profile) },
      commands: {
        seed: ({ db }) => db.profiles.set("ada", ada),
        patch: { input, run: ({ db }, changes) => db.profiles.update("ada", changes) },
      },
      queries: { get: ({ db }) => db.profiles.get("ada") },
    });
  expect(() => define(profile.partial())).toThrow(/commands.patch.input .*: isPublic\. /);
  const remedy = profile.partial().extend({ isPublic: z.boolean().optional() });
  await using store = await testStore(define(remedy));
  await store.commands.seed();
  await store.commands.patch({ name: "Ada L." });
  expect(await store.queries.get()).toEqual({ ...ada, name: "Ada L." });
});

it("refuses ArkType's partial() of a table's schema, but no plain default", () => {
  const row = type({ name: "string", isPublic: "boolean = true" });
  const define = (input: type.Any) => () =>
    defineStore({
      name: "patches",
      tables: { profiles: table(row) },
      commands: { write: { input, run: () => undefined } },
    });
  const patch = row.partial().merge({ id: "string" });
  for (const input of [patch, patch.array(), type({ changes: row.partial() })])
    expect(define(input)).toThrow("keeps the default of isPublic");
  const remedy = patch.merge({ "isPublic?": "boolean" });
  for (const input of [remedy, row.merge({ id: "string", "note?": "string" })])
    expect(define(input)).not.toThrow();
});

it("refuses ArkType's partial() of another command's input, if the table has no schema", () => {
  const input = type({ name: "string", isPublic: "boolean = true" });
  const run = (): void => undefined;
  const commands = { create: { input, run }, patch: { input: input.partial(), run } };
  expect(() => defineStore({ name: "patches", tables: { profiles: table() }, commands })).toThrow(
    "keeps the default of isPublic",
  );
});

it("stores a computed value that equals a default of the input", async () => {
  const shop = defineStore({
    name: "shop",
    tables: { stock: table(z.object({ quantity: z.number() })) },
    commands: {
      restock: ({ db }) => db.stock.set("tea", { quantity: 3 }),
      sell: {
        input: z.object({ quantity: z.number().default(1) }),
        run({ db }, input) {
          const quantity = (db.stock.get("tea")?.quantity ?? 0) - input.quantity;
          db.stock.update("tea", { quantity });
          return quantity;
        },
      },
    },
  });
  await using store = await testStore(shop);
  await store.commands.restock();
  for (const left of [2, 1, 0]) expect(await store.commands.sell({})).toBe(left);
});

it("refuses a row that the command has read and then removed a field from", async () => {
  await using store = await testStore(definition);
  const { commands, queries } = store;
  await commands.seed();
  for (const style of ["delete", "undefined"] as const)
    await expect(commands.redeem(style)).rejects.toThrow("has removed token");
  await commands.redeem("copy");
  expect(await queries.get("ada")).toMatchObject({ name: "Bob", token: "link" });
  await commands.redeem("missing");
  expect(await queries.get("ada")).not.toHaveProperty("token");
});

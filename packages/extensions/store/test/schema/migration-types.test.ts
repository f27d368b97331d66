import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { defineModule, defineStore, type Migration, missing, table } from "../../src/index.ts";

// `pnpm -C tools check:types` checks this file. It fails if a line that expects an error has none.
// oxlint-disable typescript/ban-ts-comment -- the expected errors are the assertions

const v1 = {
  accounts: table(z.object({ credits: z.number(), note: z.string().optional() })).index("credits", [
    "credits",
  ]),
  rates: table<number, number>(),
};
const v2 = { accounts: table(z.object({ dollars: z.number() })) };
const tables = {
  accounts: table(z.object({ cents: z.number(), text: z.string().optional() })),
  totals: table<{ sum: number }, number>(),
};
const bank = { name: "bank", version: 2, tables };

it("types a converter's row by from, and its result by the first later declaration", () => {
  defineStore({
    name: "bank",
    version: 11,
    tables,
    migrations: {
      9: {
        from: v1,
        rows: {
          accounts(old, { key, db }) {
            expectTypeOf(old).toEqualTypeOf<{ credits: number; note?: string | undefined }>();
            expectTypeOf(key).toEqualTypeOf<string>();
            if (old.credits === 0) return missing;
            return { ...old, dollars: old.credits * (db.rates.get(1) ?? 1) };
          },
        },
      },
      10: { from: {}, step: ({ db }) => db.accounts.set("ada", { dollars: 1 }) },
      11: { from: v2, rows: { accounts: (old) => ({ cents: old.dollars * 100 }) } },
    },
  });
  // @ts-expect-error Version 2 has dollars.
  defineStore({
    name: "bank",
    version: 3,
    tables,
    migrations: {
      2: { from: v1, rows: { accounts: (old) => ({ cents: old.credits }) } },
      3: { from: v2, rows: { accounts: (old) => ({ cents: old.dollars * 100 }) } },
    },
  });
});

it("finds a misspelled field in a converter", () => {
  defineStore({
    ...bank,
    // @ts-expect-error Before a fallback.
    migrations: { 2: { from: v1, rows: { accounts: (old) => ({ cents: old.credit ?? 0 }) } } },
  });
  defineStore({
    ...bank,
    migrations: {
      // @ts-expect-error In a copy.
      2: { from: v1, rows: { accounts: ({ ...copy }) => ({ cents: 1, text: copy.notes }) } },
    },
  });
  defineStore({
    ...bank,
    // @ts-expect-error A result without a required field.
    migrations: { 2: { from: v1, rows: { accounts: (old) => ({ text: old.note }) } } },
  });
  // @ts-expect-error An optional field of the result.
  defineStore({
    ...bank,
    migrations: { 2: { from: v1, rows: { accounts: (old) => ({ cents: 1, txet: old.note }) } } },
  });
  defineStore({
    ...bank,
    // @ts-expect-error A forgotten return.
    migrations: { 2: { from: v1, rows: { accounts: (old) => void old } } },
  });
});

it("finds a misspelled table, which the definition also refuses", () => {
  const define = () =>
    // @ts-expect-error The only table.
    defineStore({
      ...bank,
      migrations: { 2: { from: v1, rows: { acounts: () => ({ cents: 1 }) } } },
    });
  expect(define).toThrow("migrations.2.rows.acounts is not a table of migrations.2.from");
  const defineTwo = () =>
    // @ts-expect-error Beside a correct one.
    defineStore({
      ...bank,
      migrations: { 2: { from: v1, rows: { rates: (old) => old, acounts: () => ({}) } } },
    });
  expect(defineTwo).toThrow("migrations.2.rows.acounts is not a table");
});

it("types a step's reads by from, and its writes by the next declaration", () => {
  defineStore({
    ...bank,
    include: [defineModule({ tables: { flags: table<boolean>() } })],
    commands: { remind: { input: z.string(), run: () => undefined } },
    migrations: {
      2: {
        from: v1,
        step({ db, schedule }, cursor?: string) {
          const page = db.accounts.by.credits.page({ cursor });
          for (const { key, value } of page.entries) {
            db.accounts.set(key, { cents: value.credits * 100 });
            db.accounts.update(key, { text: value.note });
            // @ts-expect-error A misspelled field that it reads.
            void (value.credit ?? 0);
            // @ts-expect-error One that it writes.
            db.accounts.set(key, { cents: 1, txet: "" });
          }
          db.totals.set(1, { sum: 1 });
          db.flags.set("isMigrated", true);
          db.rates.delete(1);
          schedule({ key: "a", afterMs: 1 }, "remind", "ada");
          // @ts-expect-error A misspelled field of a new table.
          db.totals.set(1, { summ: 1 });
          // @ts-expect-error A table that is not in from.
          db.totals.get(1);
          // @ts-expect-error A misspelled table.
          db.acounts.get("ada");
          return page.cursor;
        },
      },
    },
  });
});

it("types a migration that is written outside of its definition", () => {
  const toCents: Migration<typeof v2, typeof tables> = {
    from: v2,
    rows: { accounts: (old) => ({ cents: old.dollars * 100 }) },
  };
  expect(defineStore({ ...bank, migrations: { 2: toCents } }).migrations[2]).toBe(toCents);
});

it.each<[string, unknown]>([
  ["Write { from: { items: table(oldSchema) }, rows:", () => undefined],
  ["migrations.2.from must be an object", { rows: {} }],
  ["migrations.2.from.accounts must be created by table()", { from: { accounts: {} }, rows: {} }],
  ["must be the name of a table", { from: { $jobs: table() }, rows: {} }],
  ["either rows or step", { from: v1 }],
  ["either rows or step", { from: v1, rows: {}, step: () => null }],
  ["migrations.2.run is not one of", { from: v1, run: () => null }],
  ["migrations.2.rows.rates must be synchronous", { from: v1, rows: { rates: async () => 1 } }],
])("refuses a migration with: %s", (message, migration) => {
  expect(() => defineStore({ ...bank, migrations: { 2: migration as never } })).toThrow(message);
});

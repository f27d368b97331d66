import type { StandardSchema } from "@octopii/rpc";
import { type } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { expect, it } from "vitest";
import { z } from "zod";
import { ForeignFields } from "../../src/data/tables/inspect-row.ts";
import { Overlay } from "../../src/execution/executor/overlay.ts";
import { Transaction } from "../../src/execution/executor/transaction.ts";
import { table } from "../../src/index.ts";
import { createManualLog } from "../support/manual-log.ts";

// One schema writes a row, and an edited one changes it, as after a deploy or a rollback.

const base = { plans: ["free", "team"], overdraft: 0, maxCount: 5, hasTop: false, hasInner: false };
type Spec = typeof base;
const edits: Partial<Spec>[] = [
  { plans: ["free", "team", "pro"] },
  { overdraft: 50 },
  { maxCount: 9 },
  { hasTop: true },
  { hasInner: true },
];

const only = <Fields>(isOn: boolean, fields: Fields) => (isOn ? fields : {}) as Fields;
const isSolvent = (spec: Spec, row: { balance: number }) => row.balance >= -spec.overdraft;

function createArkType(spec: Spec, undeclared: "ignore" | "delete"): StandardSchema {
  const item = { "+": undeclared, count: `number <= ${spec.maxCount}` };
  return type
    .raw({
      "+": undeclared,
      email: "string.lower",
      plan: type.enumerated(...spec.plans),
      balance: "number",
      "note?": "string",
      items: type.raw({ ...item, ...only(spec.hasInner, { inner: "string" }) }).array(),
      ...only(spec.hasTop, { top: "string" }),
    })
    .narrow((row) => isSolvent(spec, row as Row));
}

const libraries: Record<string, (spec: Spec) => StandardSchema> = {
  zod: (spec) =>
    z
      .object({
        email: z.string().toLowerCase(),
        plan: z.enum(spec.plans),
        balance: z.number(),
        note: z.string().optional(),
        items: z.array(
          z.object({
            count: z.number().max(spec.maxCount),
            ...only(spec.hasInner, { inner: z.string() }),
          }),
        ),
        ...only(spec.hasTop, { top: z.string() }),
      })
      .refine((row) => isSolvent(spec, row)),
  Valibot: (spec) =>
    v.pipe(
      v.object({
        email: v.pipe(v.string(), v.toLowerCase()),
        plan: v.picklist(spec.plans),
        balance: v.number(),
        note: v.optional(v.string()),
        items: v.array(
          v.object({
            count: v.pipe(v.number(), v.maxValue(spec.maxCount)),
            ...only(spec.hasInner, { inner: v.string() }),
          }),
        ),
        ...only(spec.hasTop, { top: v.string() }),
      }),
      v.check((row) => isSolvent(spec, row)),
    ),
  ArkType: (spec) => createArkType(spec, "ignore"),
  "ArkType that deletes unknown fields": (spec) => createArkType(spec, "delete"),
};

/** @param isPlain - Whether the row avoids the values that only an edited schema allows. */
const createRow = (spec: Spec, isPlain: boolean) => ({
  email: "a@example.com",
  plan: isPlain ? "free" : (spec.plans.at(-1) as string),
  balance: isPlain ? 100 : 10 - spec.overdraft,
  note: "old" as string | undefined,
  items: [1, 2, isPlain ? 3 : spec.maxCount].map((count) => ({
    count,
    ...only(spec.hasInner, { inner: `inner ${count}` }),
  })),
  ...only(spec.hasTop, { top: "top" }),
});
type Row = ReturnType<typeof createRow>;

/** The model of all the schemas. */
const isValid = (spec: Spec, row: Row): boolean =>
  spec.plans.includes(row.plan) &&
  isSolvent(spec, row) &&
  (!spec.hasTop || "top" in row) &&
  row.items.every((item) => item.count <= spec.maxCount && (!spec.hasInner || "inner" in item));

/** Copies the fields that `spec` knows, as a handler does that builds a row field by field. */
const rebuild = (spec: Spec, { top, items, ...row }: Row) =>
  ({
    ...row,
    items: items.map((item) => (spec.hasInner ? item : { count: item.count })),
    ...only(spec.hasTop && top !== undefined, { top }),
  }) as Row;

const changes: ((row: Row) => Partial<Row>)[] = [
  () => ({ note: "new" }),
  () => ({ note: undefined }),
  () => ({ email: "B@Example.com" }),
  () => ({ plan: "free" }),
  () => ({ balance: -1_000_000 }),
  ({ balance }) => ({ balance: balance + 100 }),
  ({ items }) => ({ items: items.slice(1) }),
  ({ items }) => ({ items: items.slice(0, -1).reverse() }),
];

const aRun = fc.record({
  edited: fc.subarray(edits, { minLength: 1, maxLength: 2 }),
  isRollback: fc.boolean(),
  isPlain: fc.boolean(),
  readsOther: fc.boolean(),
  change: fc.constantFrom(...changes),
  style: fc.constantFrom("update", "spread", "rebuild"),
});

it.each(Object.entries(libraries))(
  "a write commits exactly if it is valid: %s",
  async (_, create) => {
    const { machine } = createManualLog();
    const schemas = new Map<string, StandardSchema>();
    const define = (spec: Spec) => {
      const schema = schemas.get(JSON.stringify(spec)) ?? create(spec);
      schemas.set(JSON.stringify(spec), schema);
      return table(schema);
    };
    const property = fc.property(
      aRun,
      ({ edited, isRollback, isPlain, readsOther, change, style }) => {
        const next: Spec = Object.assign({}, base, ...edited);
        const [writer, updater] = isRollback ? [next, base] : [base, next];
        const tx = new Transaction(new Overlay(machine), 0, 1, 2 ** 20);
        const stored = createRow(writer, isPlain);
        tx.table("t", define(writer)).set("a", stored);
        tx.table("t", define(writer)).set("b", createRow(writer, false));

        tx.foreignFields = new ForeignFields();
        const rows = tx.table("t", define(updater));
        if (readsOther) rows.get("b");
        const passed = style === "rebuild" ? rebuild(updater, stored) : stored;
        const value = { ...passed, ...change(passed) };
        if (style === "update") value.note ??= stored.note;
        if (value.note === undefined) Reflect.deleteProperty(value, "note");
        const expected = structuredClone({ ...value, email: value.email.toLowerCase() });
        const write = () =>
          style === "update" ? rows.update("a", change(passed)) : rows.set("a", value);
        const commits = isValid(updater, value);
        if (commits) write();
        else expect(write).toThrow("got an invalid value");
        expect(rows.get("a")).toEqual(commits ? expected : createRow(writer, isPlain));
      },
    );
    await fc.assert(property, { numRuns: 600 });
  },
);

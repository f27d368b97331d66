import * as fc from "fast-check";
import { expect, it } from "vitest";
import { updateCatalog } from "../../src/data/tables/row-access.ts";
import { deleteExpiredRows } from "../../src/data/tables/write-row.ts";
import { isIndexBuilding } from "../../src/definition/errors.ts";
import type { Transaction } from "../../src/execution/executor/transaction.ts";
import { defineStore, missing, type Table, table } from "../../src/index.ts";
import { buildIndexes } from "../../src/schema/build-indexes.ts";
import { applyIndexes, deriveSchema } from "../../src/schema/derive-schema.ts";
import { createManifest } from "../../src/schema/manifest.ts";
import { createManualLog } from "../support/manual-log.ts";

type Row = { email?: string | null; at?: Date; flags?: { isOn: boolean } };
type Value = string | number | boolean | Date | null;
type Model = Map<number, { value: Row; expiresAt: number }>;

const definition = table<Row, number>()
  .unique("email", ["email"])
  .index("state", ["flags.isOn", "at"]);
const indexed = {
  email: (row: Row): Value[] => [row.email ?? null],
  state: (row: Row): Value[] => [row.flags?.isOn ?? null, row.at ?? null],
};
function declareIndexes(tx: Transaction): void {
  const manifest = createManifest(defineStore({ name: "model", tables: { t: definition } }));
  updateCatalog(tx, (catalog) =>
    applyIndexes(catalog, deriveSchema(new Map([[1, [manifest]]]), 1)),
  );
}

const open = (tx: Transaction) =>
  tx.table("t", definition) as Table<Row, number, Record<"email" | "state", { values: never }>>;

const aKey = fc.integer({ min: 0, max: 7 });
const aTtl = fc.constantFrom(1, 2, 5, Infinity);
const aRow: fc.Arbitrary<Row> = fc.record(
  {
    email: fc.constantFrom(null, "", "a", "a\0", "ab", "é"),
    at: fc.constantFrom(new Date(-1), new Date(0), new Date(1)),
    flags: fc.record({ isOn: fc.boolean() }, { noNullPrototype: true }),
  },
  { requiredKeys: [], noNullPrototype: true },
);
type Step =
  | ["set", key: number, row: Row, ttlMs: number | null]
  | ["expire", key: number, ttlMs: number]
  | ["delete" | "rollBack", key: number]
  | ["wait" | "sweep" | "declare" | "build" | "apply"];
const aStep = fc.oneof(
  { weight: 6, arbitrary: fc.tuple(fc.constant("set"), aKey, aRow, fc.option(aTtl)) },
  fc.tuple(fc.constant("expire"), aKey, aTtl),
  fc.tuple(fc.constantFrom("delete", "rollBack"), aKey),
  { weight: 5, arbitrary: fc.tuple(fc.constantFrom("wait", "sweep", "declare", "build", "apply")) },
) as fc.Arbitrary<Step>;

function compare(a: readonly Value[], b: readonly Value[]): number {
  for (const [position, right] of b.entries()) {
    const left = a[position] as Value;
    if (left === null || right === null) {
      if (left !== right) return left === null ? -1 : 1;
    } else if (left < right || left > right) return left < right ? -1 : 1;
  }
  return 0;
}

const getLive = (model: Model, now: number) =>
  [...model]
    .filter(([, { expiresAt }]) => expiresAt > now)
    .map(([key, { value }]) => ({ key, value }))
    .sort((a, b) => a.key - b.key);

function set(tx: Transaction, model: Model, key: number, value: Row, ttlMs: number | null): void {
  const rows = open(tx);
  const isDuplicate = getLive(model, tx.now).some(
    (row) => row.key !== key && typeof value.email === "string" && row.value.email === value.email,
  );
  const isReady = rows.by.email.status().state === "ready";
  const isBuilding = tx.catalog.tables
    .get("t")
    ?.indexes.some(({ isUnique, state }) => isUnique && state === "building");
  const isClaim = typeof value.email === "string" && value.email !== rows.get(key)?.email;
  const mustWait = isBuilding === true && isClaim;
  if (ttlMs === null && (rows.getExpiry(key) ?? Infinity) < Infinity) {
    expect(() => rows.set(key, value)).toThrow("Pass ttlMs");
    return set(tx, model, key, value, Infinity);
  }
  try {
    rows.set(key, value, { ttlMs: ttlMs ?? undefined });
  } catch (error) {
    if (mustWait && isIndexBuilding(error)) return;
    expect([error, isDuplicate]).toMatchObject([{ code: "UNIQUE_VIOLATION" }, true]);
    return;
  }
  expect(mustWait).toBe(false);
  expect(isReady && isDuplicate).toBe(false);
  model.set(key, { value, expiresAt: tx.now + (ttlMs ?? Infinity) });
}

function runStep(tx: Transaction, model: Model, step: Step): void {
  const rows = open(tx);
  const live = (key: number) => getLive(model, tx.now).find((row) => row.key === key);
  if (step[0] === "set") set(tx, model, step[1], step[2], step[3]);
  else if (step[0] === "expire") {
    const row = live(step[1]);
    expect(rows.expire(step[1], step[2])).toBe(row !== undefined);
    if (row) model.set(row.key, { value: row.value, expiresAt: tx.now + step[2] });
  } else if (step[0] === "delete") {
    expect(rows.delete(step[1])).toBe(live(step[1]) !== undefined);
    model.delete(step[1]);
  } else if (step[0] === "rollBack") {
    tx.mayWait = false;
    const work = () => {
      rows.set(step[1], { email: "unused" }, { ttlMs: 1 });
      throw new Error("undo");
    };
    expect(() => tx.attempt(work)).toThrow("undo");
  } else if (step[0] === "sweep") deleteExpiredRows(tx, 2, () => false);
  else if (step[0] === "declare") declareIndexes(tx);
  else if (step[0] === "build") {
    // The step ends after a few rows, as it does on a large table.
    const limit = tx.writes.length + 3;
    Object.defineProperty(tx, "isLarge", { get: () => tx.writes.length >= limit });
    buildIndexes(tx);
  }
}

function check(tx: Transaction, model: Model): void {
  const rows = open(tx);
  const live = getLive(model, tx.now);
  expect([rows.range(), [...rows.iterate()], rows.count()]).toEqual([live, live, live.length]);
  for (const [key, { value, expiresAt }] of model)
    expect([rows.get(key), rows.getExpiry(key)]).toEqual(
      expiresAt > tx.now ? [value, expiresAt] : [undefined, undefined],
    );
  for (const name of ["email", "state"] as const) {
    const [index, getValues] = [rows.by[name], indexed[name]];
    if (index.status().state !== "ready") {
      expect(() => index.count()).toThrow(`Index ${name} of table t`);
      continue;
    }
    const sorted = live.toSorted((a, b) => compare(getValues(a.value), getValues(b.value)));
    expect([index.range(), index.count()]).toEqual([sorted, sorted.length]);
    const paged: unknown[] = [];
    let cursor: string | undefined;
    do {
      const page = index.page({ reverse: true, limit: 3, cursor });
      paged.unshift(...page.entries.reverse());
      cursor = page.cursor;
    } while (cursor !== undefined);
    expect(paged).toEqual(sorted);
    for (const { value } of sorted.slice(1, 3)) {
      const values = getValues(value);
      const select = (bound: Value[], accepts: (order: number) => boolean) =>
        sorted.filter((row) => accepts(compare(getValues(row.value), bound)));
      const first = values.slice(0, 1);
      const named = values.map((one) => one ?? missing);
      expect(index.find(named as never)).toEqual(select(values, (order) => order === 0)[0]);
      expect(index.range({ prefix: [], gt: named } as never)).toEqual(
        select(values, (order) => order > 0),
      );
      const upToFirst = { gte: [missing], lte: named.slice(0, 1) };
      expect(index.range(upToFirst as never)).toEqual(select(first, (order) => order <= 0));
    }
  }
}

it("keeps a table, its indexes and its expiries equal to a model", async () => {
  const states = new Set<string>();
  const someSteps = fc.array(aStep, { maxLength: 50, size: "max" });
  const property = fc.property(someSteps, async (steps) => {
    const log = createManualLog();
    const model: Model = new Map();
    const results: Promise<unknown>[] = [];
    const submit = (work: (tx: Transaction) => void): void => {
      results.push(log.executor.submit(work));
      log.turn();
    };
    for (const step of steps) {
      if (step[0] === "wait") log.time.wall++;
      if (step[0] === "apply" || log.proposals.length > 8) log.apply();
      submit((tx) => {
        runStep(tx, model, step);
        check(tx, model);
        states.add(open(tx).by.email.status().state);
      });
    }
    // Without rows, every index becomes ready, and no entry, problem or expiry is left.
    submit((tx) => {
      for (const key of model.keys()) open(tx).delete(key);
      declareIndexes(tx);
      buildIndexes(tx);
    });
    await Promise.all([...results, log.drain()]);
    const keys = [...log.machine.rows.range("", "\xff", false)].map(([key]) => key);
    expect(keys.filter((key) => !/^\$(settings|structures)/.test(key))).toEqual([]);
  });
  await fc.assert(property, { numRuns: 200 });
  expect([...states].sort()).toEqual(["building", "failed", "ready"]);
}, 120_000);

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeKey, encodeKey } from "../../src/data/encoding/keys.ts";
import type { RangeOptions } from "../../src/definition/table.ts";
import type { Key, ReadonlyTable } from "../../src/index.ts";
import { createManualLog } from "../support/manual-log.ts";

type Part = string | number;

function compareParts(a: Part, b: Part): number {
  if (typeof a !== typeof b) return typeof a === "number" ? -1 : 1;
  if (typeof a === "string") return Buffer.compare(Buffer.from(a), Buffer.from(b as string));
  return a < (b as number) ? -1 : Number(a !== b);
}

function compareTuples(a: readonly Part[], b: readonly Part[]): number {
  const orders = a.slice(0, b.length).map((part, i) => compareParts(part, b[i] as Part));
  return orders.find((order) => order !== 0) ?? Math.sign(a.length - b.length);
}

const aPart = fc.oneof(
  fc.double({ noNaN: true }).map((value) => value + 0),
  fc.integer({ min: -2, max: 2 }),
  fc.string({ unit: "binary", maxLength: 3 }),
  fc.string({
    unit: fc.constantFrom("\0", "\x01", "a", "\xff", "\ufeff", "\uffff", "😀"),
    maxLength: 3,
  }),
);

describe("keys", () => {
  it("keep their order and value when encoded", async () => {
    const check = (a: Key, b: Key, order: number): void => {
      const [left, right] = [encodeKey("t", a), encodeKey("t", b)];
      expect(left < right ? -1 : Number(left !== right)).toBe(order);
      expect(decodeKey(left)).toEqual(a);
      expect(Buffer.from(left, "latin1").toString("latin1")).toBe(left);
    };
    const aTuple = fc.array(aPart, { maxLength: 3 });
    await fc.assert(
      fc.property(aPart, aPart, (a, b) => check(a, b, compareParts(a, b))),
      { numRuns: 1_000 },
    );
    await fc.assert(
      fc.property(aTuple, aTuple, (a, b) => check(a, b, compareTuples(a, b))),
      { numRuns: 1_000 },
    );
  });

  it("treat negative zero as zero", () => expect(encodeKey("t", -0)).toBe(encodeKey("t", 0)));

  it.each([[Number.NaN], ["\ud800"], [null], [undefined], [{}], [[["a"]]], [1n]])(
    "reject %o",
    (key) => {
      expect(() => encodeKey("t", key as never)).toThrow(
        expect.objectContaining({ code: "OCTOPII_STORE_INVALID_VALUE" }),
      );
    },
  );
});

function readAll<K extends Key>(table: ReadonlyTable<unknown, K>, options: RangeOptions<K>) {
  let page = table.page(options);
  const entries = [...page.entries];
  expect(table.keyPage(options)).toEqual({
    keys: entries.map(({ key }) => key),
    cursor: page.cursor,
  });
  while (page.cursor !== undefined) {
    page = table.page({ ...options, cursor: page.cursor });
    entries.push(...page.entries);
  }
  return entries;
}

describe("range", () => {
  it("pages through committed, in-flight and own writes like a sorted list", async () => {
    const aKey = fc.tuple(fc.constantFrom("", "a", "ab"), fc.integer({ min: -1, max: 2 }));
    const someWrites = fc.array(fc.tuple(aKey, fc.option(fc.nat())));
    const someOptions = fc
      .record(
        {
          prefix: aKey.map(([first]): [string] => [first]),
          gt: aKey,
          gte: aKey,
          lt: aKey,
          lte: aKey,
          reverse: fc.boolean(),
          limit: fc.integer({ min: 1, max: 3 }),
        },
        { requiredKeys: [] },
      )
      .map((options) => {
        // A bound must start with the prefix.
        const valid = { ...options };
        for (const name of ["gt", "gte", "lt", "lte"] as const) {
          const bound = options[name];
          if (bound && options.prefix)
            valid[name] = [options.prefix[0] as (typeof bound)[0], bound[1]];
        }
        return valid;
      });
    const property = fc.property(
      fc.tuple(someWrites, someWrites, someWrites),
      fc.array(someOptions, { minLength: 10 }),
      async (layers, scans) => {
        const log = createManualLog();
        const results = layers.map((writes, layer) => {
          const result = log.executor.submit((tx) => {
            for (const neighbour of ["s", "t2"]) tx.table(neighbour).set("a", 0);
            const table = tx.table<number, [string, number]>("t");
            for (const [key, value] of writes)
              value === null ? table.delete(key) : table.set(key, value);
            return scans.map((options) => readAll(table, { prefix: [], ...options }));
          });
          log.turn();
          if (layer === 0) log.apply();
          return result;
        });
        await log.drain();
        const rows = [
          ...new Map(layers.flat().map(([key, value]) => [String(key), { key, value }])).values(),
        ]
          .filter(({ value }) => value !== null)
          .sort((a, b) => compareTuples(a.key, b.key));
        const expected = scans.map(({ prefix, gt, gte, lt, lte, reverse }) => {
          const selected = rows.filter(
            ({ key }) =>
              (!prefix || key[0] === prefix[0]) &&
              (!gt || compareTuples(key, gt) > 0) &&
              (!gte || compareTuples(key, gte) >= 0) &&
              (!lt || compareTuples(key, lt) < 0) &&
              (!lte || compareTuples(key, lte) <= 0),
          );
          return reverse ? selected.reverse() : selected;
        });
        expect(await results[2]).toEqual(expected);
      },
    );
    await fc.assert(property);
  });

  it("selects strings by prefix, and bounds a page by rows and bytes", async () => {
    const log = createManualLog(1 << 24);
    const result = log.executor.submit((tx) => {
      const table = tx.table("t");
      for (let i = 0; i < 150; i++) table.set(`a${i}`, i);
      for (const key of ["b", "b\0", "b😀", "c"]) table.set(key, new Uint8Array(600_000));
      expect(table.range({ prefix: "a" })).toHaveLength(150);
      expect(table.page().entries).toHaveLength(100);
      expect(table.page({ prefix: "b" }).entries).toHaveLength(2);
      expect(() => table.page({ limit: 1_001 })).toThrow("limit");
      return readAll(table, { prefix: "b" }).map(({ key }) => key);
    });
    await log.drain();
    expect(await result).toEqual(["b", "b\0", "b😀"]);
  });
});

describe("values", () => {
  it("are isolated from later mutation", async () => {
    const log = createManualLog();
    const create = () => ({ list: [1], bytes: Uint8Array.of(1), buffer: Buffer.of(1) });
    const mutate = (value: ReturnType<typeof create> | undefined): void => {
      for (const part of Object.values(value ?? {})) part.fill(9);
    };
    void log.executor.submit((tx) => {
      const [table, value] = [tx.table<ReturnType<typeof create>>("t"), create()];
      table.set("a", value);
      for (const one of [value, table.get("a"), table.range()[0]?.value]) mutate(one);
    });
    await log.drain();
    const read = () => log.reads.read((tx) => tx.table<ReturnType<typeof create>>("t").get("a"));
    mutate(read());
    expect(read()).toEqual(create());
  });
});

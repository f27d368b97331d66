import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { EngineReader } from "../src/data/engine/engine.ts";
import { memoryEngine } from "../src/data/engine/memory-engine.ts";

const aStep = fc.record({
  action: fc.constantFrom("put", "put", "delete"),
  key: fc.constantFrom("a", "b", "c"),
  bytes: fc.constantFrom(1, 4_096, 4_097, 4_200, 8_000, 20_000),
});

const describeValue = (value: Uint8Array | undefined): string | undefined =>
  value && `${value.length} bytes of ${value[0]} to ${value.at(-1)}`;

it("reuses buffers without changing values that were read", async () => {
  await fc.assert(
    fc.property(fc.array(aStep, { minLength: 30, maxLength: 60 }), (steps) => {
      const engine = memoryEngine();
      const model = new Map<string, Uint8Array>();
      const reads: [Uint8Array | undefined, Uint8Array | undefined][] = [];
      for (const [index, { action, key, bytes }] of steps.entries()) {
        if (action === "put") {
          model.set(key, new Uint8Array(bytes).fill(index));
          engine.put(key, new Uint8Array(bytes).fill(index));
        } else if (action === "delete") {
          model.delete(key);
          engine.delete(key);
        }
        for (const one of "abc") reads.push([engine.get(one), model.get(one)]);
        for (const one of "abc")
          expect(describeValue(engine.get(one, true))).toBe(describeValue(model.get(one)));
      }
      expect(reads.map(([read]) => describeValue(read))).toEqual(
        reads.map(([, written]) => describeValue(written)),
      );
    }),
  );
});

/** Writes or deletes `count` keys, from `start` in steps of `stride`. */
const aRun = fc.record({
  action: fc.constantFrom("put", "put", "put", "delete", "delete"),
  start: fc.nat(399),
  stride: fc.constantFrom(1, 1, 399, 2, 37),
  count: fc.constantFrom(1, 20, 150, 400),
  bytes: fc.constantFrom(1, 60, 333, 2_000, 4_096, 4_097),
});

const toKey = (id: number): string =>
  `${String(id).padStart(3, "0")}${"\xff".repeat(id % 7 === 0 ? 1_000 : id % 3)}`;

it("agrees with a sorted map while pages split, merge and move", async () => {
  const check = (reader: EngineReader, rows: Map<string, string>, from: string, to: string) => {
    const expected = [...rows]
      .filter(([key]) => from <= key && key < to)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const read = (reverse: boolean) =>
      Array.from(reader.range(from, to, reverse, true), ([key, value]) => [
        key,
        describeValue(value),
      ]);
    expect(JSON.stringify([read(false), read(true).reverse()])).toBe(
      JSON.stringify([expected, expected]),
    );
    expect(expected.filter(([key, value]) => describeValue(reader.get(key)) !== value)).toEqual([]);
    if (reader.count) expect(reader.count(from, to, 300)).toBe(Math.min(expected.length, 300));
  };
  const property = fc.property(fc.array(aRun, { minLength: 10, maxLength: 20 }), (runs) => {
    const engine = memoryEngine();
    const model = new Map<string, string>();
    for (const [index, { action, start, stride, count, bytes }] of runs.entries()) {
      for (let i = 0; i < count; i++) {
        const key = toKey((start + i * stride) % 400);
        const value = new Uint8Array(bytes).fill(index + i);
        if (action === "put") engine.put(key, value);
        else engine.delete(key);
        if (action === "put") model.set(key, describeValue(value) as string);
        else model.delete(key);
      }
      check(engine, model, toKey(start), toKey(start + count));
    }
    check(engine, model, "", "\xff");
  });
  await fc.assert(property, { numRuns: 60 });
});

it("never reads a row from the place where it used to be", async () => {
  const engine = memoryEngine();
  const keys = Array.from({ length: 3_000 }, (_, i) => String(i).padStart(6, "0"));
  const toRow = (key: string): [string, Uint8Array] => [key, Buffer.from(key.repeat(20))];
  const expectRows = (isKept: (i: number) => boolean) =>
    expect(keys.map((key) => engine.get(key)?.join())).toEqual(
      keys.map((key, i) => (isKept(i) ? toRow(key)[1].join() : undefined)),
    );
  for (const key of keys.filter((_, i) => i % 2 === 0)) engine.put(...toRow(key));
  expectRows((i) => i % 2 === 0);
  for (const key of keys) engine.put(...toRow(key));
  expectRows(() => true);
  // Deleting from the end leaves the slots and records of the deleted rows in their pages.
  for (const key of keys.slice(1_001).reverse()) engine.delete(key);
  expectRows((i) => i <= 1_000);
  for (const key of keys.filter((_, i) => i % 10 !== 0)) engine.delete(key);
  expectRows((i) => i <= 1_000 && i % 10 === 0);
  await engine.restore(Readable.from([keys.slice(0, 1).map(toRow)]));
  expectRows((i) => i === 0);
});

it.each([1_000, 10_000])(
  "drops most buffers once 9 of 10 rows of %d bytes are deleted",
  (bytes) => {
    const engine = memoryEngine();
    const keys = Array.from({ length: 16_000_000 / bytes }, (_, i) => String(i).padStart(6, "0"));
    const measure = (): number => {
      const buffers = Array.from(engine.range("", "\xff", false, true), ([, { buffer }]) => buffer);
      return [...new Set(buffers)].reduce((sum, { byteLength }) => sum + byteLength, 0);
    };
    for (const key of keys) engine.put(key, new Uint8Array(bytes));
    const before = measure();
    for (const [i, key] of keys.entries()) if (i % 10 !== 0) engine.delete(key);
    expect(measure()).toBeLessThanOrEqual(before / 2);
  },
);

it("restores into the memory of the old rows", async () => {
  const engine = memoryEngine();
  const rows = Array.from({ length: 2_000 }, (_, i): [string, Uint8Array] => [
    String(i).padStart(6, "0"),
    new Uint8Array(i % 2 === 0 ? 1_000 : 10_000),
  ]);
  const listBuffers = () => Array.from(rows, ([key]) => engine.get(key, true)?.buffer);
  for (const [key, value] of rows) engine.put(key, value);
  const before = new Set(listBuffers());
  await engine.restore(Readable.from([rows]));
  expect(listBuffers().filter((buffer) => !before.has(buffer))).toEqual([]);
});

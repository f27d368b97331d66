import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Entry } from "../../src/index.ts";
import { EntryCache } from "../../src/log/entry-cache.ts";
import { entryMemoryBytes } from "../../src/types.ts";
import { entries } from "./entries.ts";

function createCache(first: number, count: number, size = 0): EntryCache {
  const cache = new EntryCache(first);
  for (const entry of entries(
    first,
    Array.from({ length: count }, () => 1),
    size,
  ))
    cache.push([entry]);
  return cache;
}

const indexes = (
  cache: EntryCache,
  from: number,
  to: number,
  maxBytes = Number.POSITIVE_INFINITY,
): number[] => cache.slice(from, to, maxBytes).map(({ index }) => index);

describe("EntryCache", () => {
  it("evicts large entries one at a time, so that the newest stay cached", () => {
    const size = 64 * 1024;
    const cache = createCache(1, 32, size);
    cache.shrink(8 * (size + entryMemoryBytes), 32);
    expect(cache.firstIndex).toBe(25);
  });

  it("starts empty at the next index", () => {
    const cache = new EntryCache(5);
    expect([cache.firstIndex, cache.bytes]).toEqual([5, 0]);
  });

  it("returns slices that include both bounds", () => {
    const cache = createCache(5, 4);
    expect(indexes(cache, 7, 7)).toEqual([7]);
    expect(indexes(cache, 6, 8)).toEqual([6, 7, 8]);
  });

  it.each([
    [1, [1]],
    [51, [1]],
    [52, [1, 2]],
    [78, [1, 2, 3]],
    [1_000, [1, 2, 3, 4]],
  ])(
    "limits a slice of 26-byte entries to %i bytes, but at least one entry: %j",
    (maxBytes, expected) => {
      expect(indexes(createCache(1, 4, 10), 1, 4, maxBytes)).toEqual(expected);
    },
  );

  it("drops truncated entries and their byte count", () => {
    const cache = createCache(1, 5, 10);
    cache.truncate(4);
    expect(indexes(cache, 1, 3)).toEqual([1, 2, 3]);
    expect(cache.bytes).toBe(3 * (10 + entryMemoryBytes));
  });

  it("restarts empty when truncated at or before its first entry", () => {
    for (const at of [3, 2]) {
      const cache = createCache(3, 2);
      cache.truncate(at);
      expect([cache.firstIndex, cache.bytes]).toEqual([at, 0]);
      for (const entry of entries(at, [2])) cache.push([entry]);
      expect(indexes(cache, at, at)).toEqual([at]);
    }
  });

  it("evicts the oldest entries first, and none beyond the given index", () => {
    const cache = createCache(1, 10);
    cache.shrink(4 * entryMemoryBytes, 3);
    expect([cache.firstIndex, cache.bytes]).toEqual([4, 7 * entryMemoryBytes]);
    cache.shrink(4 * entryMemoryBytes, 10);
    expect([cache.firstIndex, cache.bytes]).toEqual([7, 4 * entryMemoryBytes]);
    cache.shrink(0, 10);
    expect([cache.firstIndex, cache.bytes]).toEqual([11, 0]);
    cache.shrink(0, 50);
    expect(cache.firstIndex).toBe(11);
  });

  it("drops compacted entries and keeps the rest", () => {
    const cache = createCache(5, 4);
    cache.dropThrough(6);
    expect(indexes(cache, 7, 8)).toEqual([7, 8]);
    cache.dropThrough(2);
    expect(cache.firstIndex).toBe(7);
  });

  it("stays within its limit after many evictions", () => {
    const cache = new EntryCache(1);
    for (let index = 1; index <= 5_000; index++) {
      for (const entry of entries(index, [1])) cache.push([entry]);
      cache.shrink(10 * entryMemoryBytes, index);
      expect(cache.bytes).toBeLessThanOrEqual(10 * entryMemoryBytes);
    }
    expect(cache.firstIndex).toBeGreaterThan(4_990);
    for (let index = cache.firstIndex; index <= 5_000; index++)
      expect(indexes(cache, index, index)).toEqual([index]);
  });

  it("matches a plain list under random operations", async () => {
    const change = fc.record({
      kind: fc.constantFrom("push", "push", "push", "truncate", "drop", "shrink"),
      count: fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 80 })),
      size: fc.integer({ min: 0, max: 50 }),
      place: fc.integer({ min: 0, max: 99 }),
    });
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 150 }), (changes) => {
        const cache = new EntryCache(1);
        let all: Entry[] = [];
        for (const { kind, count, size, place } of changes) {
          const next = all.length + 1;
          const at = cache.firstIndex + Math.floor(((next - cache.firstIndex) * place) / 100);
          if (kind === "push") {
            const added = entries(next, new Array<number>(count).fill(1), size);
            all = all.concat(added);
            cache.push(added);
          } else if (kind === "truncate") {
            all = all.slice(0, at - 1);
            cache.truncate(at);
          } else if (kind === "drop") cache.dropThrough(at);
          else cache.shrink(count * entryMemoryBytes, at);
          const held = all.slice(cache.firstIndex - 1);
          expect(cache.bytes).toBeGreaterThanOrEqual(held.length * entryMemoryBytes);
          if (held.length === 0) continue;
          const from = cache.firstIndex + (place % held.length);
          expect(cache.slice(from, all.length, Number.POSITIVE_INFINITY)).toEqual(
            all.slice(from - 1),
          );
          expect(cache.dataBytes(from, all.length)).toBe(
            all.slice(from - 1).reduce((sum, { data }) => sum + data.length, 0),
          );
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });
});

import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { keyValueClient, keyValueStore, Rejection } from "../../src/index.ts";
import {
  decodeKeyValueRequest,
  encodeKeyValueRequest,
  type KeyValueRequest,
} from "../../src/machines/key-value/key-value-codec.ts";

const key = fc.string({ unit: "grapheme", maxLength: 20 });
const request: fc.Arbitrary<KeyValueRequest> = fc.oneof(
  fc.record({
    operation: fc.constant("put" as const),
    key,
    value: fc.uint8Array({ maxLength: 100 }),
  }),
  fc.record({
    operation: fc.constantFrom("delete" as const, "get" as const),
    key,
  }),
  fc.record({
    operation: fc.constant("keys" as const),
    key,
    after: fc.option(key),
    limit: fc.integer({ min: 1 }),
  }),
);
const context = { index: 1, term: 1 };

/** Creates a store and a client that calls it directly, without Raft. */
const createLocalStore = () => {
  const store = keyValueStore();
  const run = (work: () => Uint8Array): Promise<Uint8Array> =>
    new Promise((resolve) => resolve(work()));
  const kv = keyValueClient({
    propose: (command) => run(() => store.apply(command, context)),
    query: (bytes) => run(() => store.query(bytes)),
  });
  return { store, kv };
};

describe("key-value codec", () => {
  it("round-trips every request", async () => {
    await fc.assert(
      fc.property(request, (one) => {
        expect(decodeKeyValueRequest(encodeKeyValueRequest(one))).toEqual(one);
      }),
    );
  });

  it("returns an error message for invalid bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        const decoded = decodeKeyValueRequest(bytes);
        if (typeof decoded === "string") expect(decoded).toMatch(/^[A-Z].*\.$/);
        else expect(decodeKeyValueRequest(encodeKeyValueRequest(decoded))).toEqual(decoded);
      }),
      { numRuns: 2_000 },
    );
    const futureFormat = encodeKeyValueRequest({ operation: "get", key: "k" });
    futureFormat[0] = 7;
    expect(decodeKeyValueRequest(futureFormat)).toMatch(/has format 7, but/);
  });
});

describe("key-value store", () => {
  it("puts, gets, deletes and lists", async () => {
    const { kv, store } = createLocalStore();
    expect(await kv.put("a/1", new Uint8Array([1, 2]))).toBe(false);
    expect(await kv.put("a/1", new Uint8Array([3]))).toBe(true);
    expect(await kv.put("b", new Uint8Array())).toBe(false);
    expect(await kv.get("a/1")).toEqual(new Uint8Array([3]));
    expect(await kv.get("b")).toEqual(new Uint8Array());
    expect(await kv.get("c")).toBeNull();
    expect(await kv.keys("a/")).toEqual(["a/1"]);
    expect(await kv.keys()).toEqual(["a/1", "b"]);
    expect(await kv.delete("a/1")).toBe(true);
    expect(await kv.delete("a/1")).toBe(false);
    expect(store.size).toBe(1);
    expect(store.entries()).toEqual([["b", new Uint8Array()]]);
  });

  it("distinguishes keys that differ only in a byte order mark, also after a restore", async () => {
    const { kv, store } = createLocalStore();
    const keys = ["a", "\uFEFFa", "\uFEFF\uFEFFa"];
    for (const one of keys) expect(await kv.put(one, new TextEncoder().encode(one))).toBe(false);
    expect(await kv.keys()).toEqual(keys);
    const other = keyValueStore();
    const { chunks } = store.snapshot();
    await other.restore?.(
      (async function* () {
        yield* chunks;
      })(),
    );
    expect(other.entries()).toEqual(store.entries());
    expect(other.size).toBe(3);
  });

  it("rejects a key with a lone surrogate, which could collide with another key", async () => {
    const { kv, store } = createLocalStore();
    await expect(kv.put("\uD83D", new Uint8Array(1))).rejects.toThrow(/lone surrogate/);
    expect(await kv.put("\uD83D\uDC19", new Uint8Array(1))).toBe(false);
    expect(store.size).toBe(1);
  });

  it("rejects a malformed or misdirected request without changing state", () => {
    const { store } = createLocalStore();
    expect(() => store.apply(new Uint8Array([1]), context)).toThrow(Rejection);
    expect(() =>
      store.apply(encodeKeyValueRequest({ operation: "get", key: "k" }), context),
    ).toThrow(/Send it as a query/);
    expect(() => store.query(encodeKeyValueRequest({ operation: "delete", key: "k" }))).toThrow(
      /Send it with propose/,
    );
    expect(store.size).toBe(0);
  });

  it("copies values out of the command buffer", async () => {
    const { store, kv } = createLocalStore();
    const command = encodeKeyValueRequest({
      operation: "put",
      key: "k",
      value: new Uint8Array([1]),
    });
    store.apply(command, context);
    command.fill(9);
    expect(await kv.get("k")).toEqual(new Uint8Array([1]));
  });
});

describe("key listing", () => {
  const value = new Uint8Array(1);

  it("returns each matching key once and in order, for any prefix, cursor and limit", async () => {
    const short = fc.string({ unit: fc.constantFrom("a", "b", "\uFFFF", "🐙"), maxLength: 3 });
    const limits = fc.integer({ min: 1, max: 5 });
    await fc.assert(
      fc.property(
        fc.uniqueArray(short, { size: "medium" }),
        short,
        fc.option(short),
        limits,
        async (keys, prefix, start, limit) => {
          const { kv } = createLocalStore();
          for (const one of keys) await kv.put(one, value);
          let rest = keys
            .filter((one) => one.startsWith(prefix) && (start === null || one > start))
            .sort();
          let cursor: string | null | undefined = start;
          do {
            const page = await kv.keyPage(prefix, { cursor, limit });
            expect(page.keys).toEqual(rest.slice(0, limit));
            rest = rest.slice(limit);
            cursor = page.cursor;
            expect(cursor === undefined).toBe(rest.length === 0);
          } while (cursor !== undefined);
        },
      ),
    );
  });

  it("limits a page by size and visits no key beyond it", async () => {
    const { kv } = createLocalStore();
    const keys = Array.from({ length: 5_000 }, (_, i) => String(i).padStart(96, "0"));
    for (const one of keys) await kv.put(one, value);
    const visits = vi.spyOn(String.prototype, "startsWith");
    const page = await kv.keyPage("0", { cursor: keys[2_000] as string, limit: 1e9 });
    const visited = visits.mock.calls.length;
    visits.mockRestore();
    expect(page).toEqual({ keys: keys.slice(2_001, 2_309), cursor: keys[2_308] });
    expect(visited).toBe(310);
    expect(await kv.keys()).toEqual(keys);
  });

  it("lists keys that are larger than a page", async () => {
    const { kv } = createLocalStore();
    const keys = ["a", "b"].map((letter) => letter.repeat(100_000));
    for (const one of keys) await kv.put(one, value);
    expect(await kv.keys()).toEqual(keys);
  });

  it("rejects an invalid limit or cursor", async () => {
    const { kv } = createLocalStore();
    await expect(kv.keyPage("", { limit: 0 })).rejects.toThrow(/limit must be an integer/);
    await expect(kv.keyPage("", { cursor: 1 as never })).rejects.toThrow(/cursor option must be/);
    await expect(kv.keyPage("", { after: "a" } as never)).rejects.toThrow(/unknown.*cursor, limit/);
  });
});

it("has a digest that depends only on the contents", async () => {
  const build = async (...writes: [key: string, value: string | null][]) => {
    const store = keyValueStore();
    const kv = keyValueClient({
      propose: async (command) => store.apply(command, { index: 1, term: 1 }),
      query: async (request) => store.query(request),
    });
    for (const [key, value] of writes)
      await (value === null ? kv.delete(key) : kv.put(key, new TextEncoder().encode(value)));
    return store;
  };
  const store = await build(["a", "1"], ["b", "2"]);
  const same = await build(["b", "0"], ["c", "3"], ["a", "1"], ["c", null], ["b", "2"]);
  expect(same.digest?.()).toBe(store.digest?.());
  const swapped = await build(["a", "2"], ["b", "1"]);
  expect(swapped.digest?.()).not.toBe(store.digest?.());
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* store.snapshot().chunks;
  }
  await swapped.restore(chunks());
  expect(swapped.digest?.()).toBe(store.digest?.());
});

import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { type ListKeysOptions, listKeys } from "../../src/machines/typed/list-keys.ts";
import { copySnapshot, ScriptedReplica } from "../support/typed-replica.ts";

type Key = string | number | bigint | boolean;
type Collection = Map<Key, number> | Set<Key>;
type Replica = ScriptedReplica<Collection>;
type Random = ReturnType<typeof createRandom>;

const createText = (random: Random, length: number): string =>
  Array.from({ length }, () => random.pick(["a", "b", "c", "\0", "\uffff", "😀"])).join("");

function createKey(random: Random): Key {
  if (random.chance(1, 10)) return random.pick([Number.NaN, -0, Infinity, true, false, 2n, 10n]);
  return random.chance(1, 3) ? random.below(2_000) / 2 - 50 : createText(random, random.below(7));
}

const rank = (key: Key) =>
  Number.isNaN(key) ? 4 : ["bigint", "boolean", "number", "string"].indexOf(typeof key);

function compare(a: Key, b: Key): number {
  return rank(a) - rank(b) || Number(a > b) - Number(a < b);
}

function listByFiltering(collection: Collection, options: ListKeysOptions<Key>): Key[] {
  const { prefix, cursor = null, reverse, limit } = options;
  const ranks = new Set([...collection.keys()].map(rank));
  if (cursor !== null && ranks.size > 0 && !ranks.has(rank(cursor)))
    throw new TypeError("The cursor has a type, but no key is of it.");
  const sign = reverse ? -1 : 1;
  return [...collection.keys()]
    .filter((key) => prefix === undefined || (typeof key === "string" && key.startsWith(prefix)))
    .filter((key) => cursor === null || sign * compare(key, cursor) > 0)
    .sort((a, b) => sign * compare(a, b))
    .slice(0, limit);
}

const add = (collection: Collection, key: Key) =>
  collection instanceof Map ? collection.set(key, 1) : collection.add(key);

/** Returns random pages, and then the order of iteration. */
function run(collection: Collection, list: typeof listByFiltering, seed: string, writes: number) {
  const random = createRandom(seed);
  const pages: Key[][] = [];
  const pickKey = () => random.pick([createKey(random), ...(pages.at(-1)?.slice(-1) ?? [])]);
  while (pages.length < 25) {
    for (let count = 0; count < writes; count++) {
      if (random.chance(1, 500)) collection.clear();
      else if (random.chance(1, 2)) collection.delete(pickKey());
      else add(collection, pickKey());
    }
    const prefix = random.pick([undefined, createText(random, random.below(3))]);
    const cursor = random.pick([undefined, null, pickKey(), `${prefix}b`, prefix]);
    const limit = random.pick([undefined, 1, random.below(50)]);
    const options = { prefix, cursor, reverse: random.chance(1, 2), limit };
    try {
      pages.push(list(collection, options));
    } catch (error) {
      expect(String(error)).toContain("but no key is");
      pages.push(["refused"]);
    }
  }
  return [...pages, [...collection.keys()]].map((keys) =>
    keys.map((key) => `${typeof key} ${Object.is(key, -0) ? "-0" : key}`).join(),
  );
}

it.each([0, 5, 64, 65, 200, 1_500])(
  "lists what sorting and filtering %i keys does",
  async (size) => {
    const random = createRandom(size);
    for (const model of [new Map(), new Set()] as Collection[]) {
      while (model.size < size) add(model, createKey(random));
      const [replica, follower, restored] = [0, 1, 2].map(
        () => new ScriptedReplica(structuredClone(model)),
      ) as [Replica, Replica, Replica];
      for (let round = 0; round < 4; round++) {
        const seed = `${random.below(1e9)}`;
        const pages = run(model, listByFiltering, seed, 0);
        expect(run(model, listKeys, seed, 0)).toEqual(pages);
        // A command that is never committed must leave the stored keys as they are.
        await replica.execute((state) => run(state, listKeys, `${seed}/lost`, 4));
        replica.dropPending();
        await copySnapshot(replica.machine, restored.machine);
        for (const one of [replica, follower, restored])
          expect(await one.read((state) => run(state, listKeys, seed, 0))).toEqual(pages);
        const changed = await replica.write((state) => run(state, listKeys, seed, 4));
        expect(changed).toEqual(run(model, listByFiltering, seed, 4));
        await follower.apply(replica.entry);
      }
    }
  },
);

it.each([null, undefined])("refuses the key %s until it is deleted", async (key) => {
  const replica = new ScriptedReplica(new Set([...Array(100).keys(), key as never]));
  await expect(replica.read((ids) => listKeys(ids))).rejects.toThrow("null and undefined");
  const listLast = (ids: Set<number>) =>
    ids.delete(key as never) && listKeys(ids, { reverse: true, limit: 1 });
  expect(await replica.write(listLast)).toEqual([99]);
});

it.each([
  [{}, {}, "must be a Map or a Set"],
  [new Set(), { after: 1 }, "options.after is unknown"],
  [new Set(), { limit: "5" }, "options.limit must be"],
  [new Set(), { cursor: { id: 1 } }, "options.cursor must be a key"],
  [new Set([1]), { cursor: "0" }, /is a string, but no key is.*Number\(cursor\)/],
  [new Set(["1"]), { cursor: 0 }, /is a number, but no key is.*String\(cursor\)/],
  [new Set([1]), { cursor: Number.NaN }, "is NaN, but no key is. Pass null for the first page"],
])("refuses the arguments %o and %o", (collection, options, message) => {
  expect(() => listKeys(collection as never, options as never)).toThrow(message);
});

import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { minPosition, type Placed, PositionTrie } from "../src/state/position-trie.ts";

type Random = ReturnType<typeof createRandom>;
type Version = readonly [trie: PositionTrie<Placed>, model: Map<number, Placed>];

const patterns: Record<string, (random: Random) => number> = {
  dense: (random) => random.below(3_000),
  scattered: (random) => minPosition + random.uint32(),
  "around zero": (random) => random.below(80) - 40,
  "at the borders of nodes": (random) =>
    minPosition + random.pick([2, 31]) * 32 ** random.below(10) - random.below(3),
};

function expectSame([trie, model]: Version, probes: readonly number[]): void {
  const sorted = [...model.values()].sort((a, b) => a.position - b.position);
  expect(trie.read(minPosition, 1, Infinity)).toEqual(sorted);
  expect(trie.last).toBe(sorted.at(-1));
  for (const from of probes) {
    const [upward, downward] = [
      sorted.filter(({ position }) => position >= from),
      sorted.filter(({ position }) => position <= from).reverse(),
    ];
    expect(trie.get(from)).toBe(model.get(from));
    expect(trie.read(from, 1, 3)).toEqual(upward.slice(0, 3));
    expect(trie.read(from, -1, 3)).toEqual(downward.slice(0, 3));
  }
}

it.each(Object.entries(patterns))(
  "agrees with a sorted list in every version, for %s positions",
  (name, pick) => {
    const random = createRandom(name);
    const versions: Version[] = [[new PositionTrie(), new Map()]];
    for (let round = 0; round < 60; round++) {
      const source = random.pick(versions.slice(-3));
      const [trie, model] = [new PositionTrie(source[0]), new Map(source[1])];
      const keptPercent = random.pick([0, 10, 90, 100]);
      for (const position of [...model.keys()].filter(() => !random.chance(keptPercent, 100))) {
        trie.set(position, undefined);
        model.delete(position);
      }
      for (let writes = random.pick([0, 1, 2, 300]); writes > 0; writes--) {
        const item = { position: pick(random), round };
        trie.set(item.position, item);
        model.set(item.position, item);
      }
      versions.push([trie, model]);
    }
    // The versions are checked last, so a write that has reached a shared node is detected.
    for (const version of versions) {
      const used = [...version[1].keys()].slice(0, 8);
      const others = Array.from({ length: 8 }, () => pick(random));
      expectSame(version, [-Infinity, Infinity, ...used, ...others]);
    }
  },
);

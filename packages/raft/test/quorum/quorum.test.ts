import { describe, expect, it } from "vitest";
import {
  jointCommittedIndex,
  jointVoteResult,
  majorityCommittedIndex,
  majorityVoteResult,
  unboundedIndex,
} from "../../src/quorum/index.js";
import { Seeded } from "../property/seeded.js";
import { slowCommittedIndex, slowVoteResult } from "./slow-quorum.js";

/** Up to so many of twelve nodes, in order. */
function someIds(random: Seeded, maxLength: number): number[] {
  const ids = new Set<number>();
  for (let left = random.below(maxLength + 1); left > 0; left--) ids.add(1 + random.below(12));
  return [...ids].sort((a, b) => a - b);
}

/** By id; few distinct small indexes, so that ties are common, and some at the edge of the safe integers. */
const someIndexes = (random: Seeded): number[] =>
  Array.from({ length: 13 }, () =>
    random.chance(0.12) ? Number.MAX_SAFE_INTEGER - random.below(3) * 2 ** 31 : random.below(9),
  );
const someVotes = (random: Seeded): (boolean | undefined)[] =>
  Array.from({ length: 13 }, () => random.pick([true, false, undefined]));

describe("majority", () => {
  it("commits everything and wins every vote without voters", () => {
    expect(majorityCommittedIndex([], () => 7)).toBe(unboundedIndex);
    expect(majorityVoteResult([], () => false)).toBe("won");
  });

  it.each([
    [[5], 5],
    [[5, 9], 5],
    [[9, 5, 7], 7],
    [[1, 2, 3, 4], 2],
    [[4, 3, 2, 1, 5], 3],
    [[0, 0, 8, 8, 8], 8],
  ])("of %j commits %i", (matches, committed) => {
    const voters = matches.map((_, at) => at + 1);
    expect(majorityCommittedIndex(voters, (id) => matches[id - 1] ?? 0)).toBe(committed);
  });

  it("takes more voters than fit the scratch, and few again afterwards", () => {
    const voters = Array.from({ length: 101 }, (_, at) => at + 1);
    expect(majorityCommittedIndex(voters, (id) => 1000 - id)).toBe(949);
    expect(majorityCommittedIndex([1, 2, 3], (id) => id)).toBe(2);
  });

  it("asks each voter once and changes nothing", () => {
    const voters = Object.freeze([3, 5, 9]);
    const asked: number[] = [];
    majorityCommittedIndex(voters, (id) => asked.push(id));
    expect(asked).toEqual([3, 5, 9]);
  });
});

describe("against the slow definition", () => {
  it("commits the same index in 50,000 cases", () => {
    const random = new Seeded(4);
    for (let left = 50_000; left > 0; left--) {
      const [voters, outgoing, known] = [
        someIds(random, 9),
        someIds(random, 9),
        someIndexes(random),
      ];
      const matchIndexOf = (id: number): number => known[id] ?? 0;
      const joint = jointCommittedIndex(voters, outgoing, matchIndexOf);
      const isRight =
        majorityCommittedIndex(voters, matchIndexOf) ===
          slowCommittedIndex([voters], matchIndexOf) &&
        joint === slowCommittedIndex([voters, outgoing], matchIndexOf) &&
        joint === jointCommittedIndex(outgoing, voters, matchIndexOf);
      if (!isRight)
        expect.fail(`voters ${voters}, outgoing ${outgoing}, matches ${known}: ${joint}`);
    }
  });

  it("sees votes the same way in 50,000 cases", () => {
    const random = new Seeded(4);
    for (let left = 50_000; left > 0; left--) {
      const [voters, outgoing, cast] = [someIds(random, 5), someIds(random, 5), someVotes(random)];
      const voteOf = (id: number): boolean | undefined => cast[id];
      const joint = jointVoteResult(voters, outgoing, voteOf);
      const isRight =
        majorityVoteResult(voters, voteOf) === slowVoteResult([voters], voteOf) &&
        joint === slowVoteResult([voters, outgoing], voteOf) &&
        joint === jointVoteResult(outgoing, voters, voteOf);
      if (!isRight) expect.fail(`voters ${voters}, outgoing ${outgoing}, votes ${cast}: ${joint}`);
    }
  });

  it("never lets an index sink when a match rises, in 5,000 cases", () => {
    const random = new Seeded(4);
    for (let left = 5_000; left > 0; left--) {
      const [voters, outgoing, known, raised] = [
        someIds(random, 7),
        someIds(random, 7),
        someIndexes(random),
        1 + random.below(12),
      ];
      const before = jointCommittedIndex(voters, outgoing, (id) => known[id] ?? 0);
      const after = jointCommittedIndex(
        voters,
        outgoing,
        (id) => (known[id] ?? 0) + (id === raised ? 1 : 0),
      );
      if (after < before)
        expect.fail(
          `voters ${voters}, outgoing ${outgoing}, matches ${known}, that of ${raised} rises: ${after}`,
        );
    }
  });
});

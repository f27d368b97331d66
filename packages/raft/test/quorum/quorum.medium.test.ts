import { describe, expect, it } from "vitest";
import {
  jointCommittedIndex,
  jointVoteResult,
  majorityCommittedIndex,
  majorityVoteResult,
  unboundedIndex,
} from "../../src/quorum.ts";
import { SeededRandom } from "../property/seeded-random.ts";
import { slowCommittedIndex, slowVoteResult } from "./reference-quorum.ts";

/** Picks up to `maxLength` of the ids 1 to 12, in ascending order. */
function someIds(random: SeededRandom, maxLength: number): number[] {
  const ids = new Set<number>();
  for (let left = random.below(maxLength + 1); left > 0; left--) ids.add(1 + random.below(12));
  return [...ids].sort((a, b) => a - b);
}

/**
 * Picks a match index for each id: mostly small, so that ties are common, and some near the largest
 * safe integer.
 */
const someIndexes = (random: SeededRandom): number[] =>
  Array.from({ length: 13 }, () =>
    random.chance(0.12) ? Number.MAX_SAFE_INTEGER - random.below(3) * 2 ** 31 : random.below(9),
  );
const someVotes = (random: SeededRandom): (boolean | undefined)[] =>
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
  ])("with match indexes %j commits %i", (matches, committed) => {
    const voters = matches.map((_, at) => at + 1);
    expect(majorityCommittedIndex(voters, (id) => matches[id - 1] ?? 0)).toBe(committed);
  });

  it("handles more voters than fit the scratch buffer, and fewer afterwards", () => {
    const voters = Array.from({ length: 101 }, (_, at) => at + 1);
    expect(majorityCommittedIndex(voters, (id) => 1000 - id)).toBe(949);
    expect(majorityCommittedIndex([1, 2, 3], (id) => id)).toBe(2);
  });

  it("queries each voter once and does not mutate the list", () => {
    const voters = Object.freeze([3, 5, 9]);
    const queried: number[] = [];
    majorityCommittedIndex(voters, (id) => queried.push(id));
    expect(queried).toEqual([3, 5, 9]);
  });
});

describe("compared with the reference implementation", () => {
  it("commits the same index in 50,000 cases", () => {
    const random = new SeededRandom(4);
    for (let left = 50_000; left > 0; left--) {
      const [voters, outgoing, known] = [
        someIds(random, 9),
        someIds(random, 9),
        someIndexes(random),
      ];
      const getMatchIndex = (id: number): number => known[id] ?? 0;
      const joint = jointCommittedIndex(voters, outgoing, getMatchIndex);
      const isRight =
        majorityCommittedIndex(voters, getMatchIndex) ===
          slowCommittedIndex([voters], getMatchIndex) &&
        joint === slowCommittedIndex([voters, outgoing], getMatchIndex) &&
        joint === jointCommittedIndex(outgoing, voters, getMatchIndex);
      if (!isRight)
        expect.fail(`voters ${voters}, outgoing ${outgoing}, matches ${known}: ${joint}`);
    }
  });

  it("gives the same vote result in 50,000 cases", () => {
    const random = new SeededRandom(4);
    for (let left = 50_000; left > 0; left--) {
      const [voters, outgoing, cast] = [someIds(random, 5), someIds(random, 5), someVotes(random)];
      const getVote = (id: number): boolean | undefined => cast[id];
      const joint = jointVoteResult(voters, outgoing, getVote);
      const isRight =
        majorityVoteResult(voters, getVote) === slowVoteResult([voters], getVote) &&
        joint === slowVoteResult([voters, outgoing], getVote) &&
        joint === jointVoteResult(outgoing, voters, getVote);
      if (!isRight) expect.fail(`voters ${voters}, outgoing ${outgoing}, votes ${cast}: ${joint}`);
    }
  });

  it("never lowers the commit index when a match index rises, in 5,000 cases", () => {
    const random = new SeededRandom(4);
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
          `voters ${voters}, outgoing ${outgoing}, matches ${known}, node ${raised} raised: ${after}`,
        );
    }
  });
});

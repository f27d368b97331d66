import { expect, test } from "vitest";
import { effort } from "./explore.ts";
import { type Outcomes, RandomCalls } from "./random-calls.ts";

const seeds = 20 * effort;

test("ends every call in time with a correct outcome under crashes and partitions", {
  timeout: 60_000 * effort,
}, async () => {
  const outcomes: Outcomes = new Map();
  for (let seed = 1; seed <= seeds; seed++) {
    await RandomCalls.run(seed, outcomes).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
  }
  for (const call of [
    "propose",
    "readIndex",
    "transferLeadership",
    "addVoter",
    "addLearner",
    "removeMember",
    "replaceMember",
    "snapshot",
  ]) {
    expect(outcomes.get(`${call}: done`) ?? 0, call).toBeGreaterThan(seeds / 4);
  }
});

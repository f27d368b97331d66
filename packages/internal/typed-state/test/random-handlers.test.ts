// A short run of the generator. core's plain-collections test runs it longer, on whole replicas.
import { expect, it } from "vitest";
import { compareWithPlain } from "./support/compare-with-plain.ts";
import { RandomHandler } from "./support/random-handler.ts";
import { ScanningHandler } from "./support/scanning-handler.ts";

/** To try other seeds, set this variable to a range such as `100-2000`. */
const [first = 1, last = 0] = process.env.OCTOPII_TEST_SEEDS?.split("-").map(Number) ?? [];
const otherSeeds = Array.from({ length: last - first + 1 }, (_, at) => `${first + at}/`);
const seeds = ["a", "b", "c", "d", ...otherSeeds];

it.each(seeds)("behaves as plain data does, with seed %s", (seed) => {
  expect(compareWithPlain(RandomHandler, seed, 40)).toBeGreaterThan(10);
});

it.each(seeds)("scans, moves and aliases as plain data does, with seed %s", (seed) => {
  let accepted = 0;
  for (let run = 0; run < 8; run++)
    accepted += compareWithPlain(ScanningHandler, `${seed}/${run}/`, 10);
  expect(accepted).toBeGreaterThan(10);
});

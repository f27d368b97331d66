// A short run of the generator. core's plain-collections test runs it longer, on whole replicas.
import { it } from "vitest";
import { compareWithPlain } from "./support/compare-with-plain.js";
import { RandomHandler } from "./support/random-handler.js";
import { ScanningHandler } from "./support/scanning-handler.js";

/** To try other seeds, set this variable to a range such as `100-2000`. */
const [first = 1, last = 0] = process.env.OCTOPII_TEST_SEEDS?.split("-").map(Number) ?? [];
const otherSeeds = Array.from({ length: last - first + 1 }, (_, at) => `${first + at}/`);
const seeds = ["a", "b", "c", "d", ...otherSeeds];

it.each(seeds)("behaves as plain data does, with seed %s", (seed) => {
  compareWithPlain(RandomHandler, seed, 25);
});

it.each(seeds)("scans, moves and aliases as plain data does, with seed %s", (seed) => {
  for (let run = 0; run < 5; run++) compareWithPlain(ScanningHandler, `${seed}/${run}/`, 10);
});

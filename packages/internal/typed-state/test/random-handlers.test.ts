// A short run of the generator. core's plain-collections test runs it longer, on whole replicas.
import { it } from "vitest";
import { compareWithPlain } from "./support/compare-with-plain.js";
import { RandomHandler } from "./support/random-handler.js";
import { ScanningHandler } from "./support/scanning-handler.js";

const seeds = ["a", "b", "c", "d"];

it.each(seeds)("behaves as plain data does, with seed %s", (seed) => {
  compareWithPlain(RandomHandler, seed, 25);
});

it.each(seeds)("scans, moves and aliases as plain data does, with seed %s", (seed) => {
  for (let run = 0; run < 5; run++) compareWithPlain(ScanningHandler, `${seed}/${run}/`, 10);
});

/** `pnpm bench:page`: generates the table of all benchmarks from the committed results. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { readRuns, renderResults } from "./render-results.js";

parseCommandLine(
  `Usage: pnpm bench:page

Generates bench/RESULTS.md from bench/results/*.json. Each of those files is the output of one
"pnpm bench --json FILE".`,
  {},
);

writeFileSync(join(repositoryRoot, "bench/RESULTS.md"), renderResults(readRuns()));
console.log("wrote bench/RESULTS.md");

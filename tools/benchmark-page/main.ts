/** `pnpm bench:page`: generates the benchmark pages from the committed results. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { readRuns } from "./files.js";
import { renderFiles } from "./page.js";

parseCommandLine(
  `Usage: pnpm bench:page

Generates docs/benchmarks.md, bench/RESULTS.md and the README's chart from bench/results/*.json.
Each of those files is the output of one "pnpm bench --json FILE".`,
  {},
);

const files = await renderFiles(readRuns(repositoryRoot));
for (const [path, text] of files) {
  writeFileSync(join(repositoryRoot, path), text);
  console.log(`wrote ${path}`);
}

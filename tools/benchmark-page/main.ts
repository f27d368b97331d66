/** `pnpm bench:page`: generates the benchmark page from the committed results. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { listCharts, readRuns } from "./files.js";
import { renderPage } from "./page.js";

parseCommandLine(
  `Usage: pnpm bench:page

Generates docs/benchmarks.md and docs/images/benchmark-*.svg from bench/results/*.json.
Each of those files is the output of one "pnpm bench --json FILE".`,
  {},
);

const files = await renderPage(readRuns(repositoryRoot));
for (const path of listCharts(repositoryRoot)) rmSync(join(repositoryRoot, path));
for (const [path, text] of files) {
  mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true });
  writeFileSync(join(repositoryRoot, path), text);
  console.log(`wrote ${path}`);
}

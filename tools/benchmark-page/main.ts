/** `pnpm -C tools bench:page`: generates the tables and the chart from the committed results. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { listUnrecorded, readRuns, renderFiles } from "./render-results.ts";

parseCommandLine(
  `Usage: pnpm -C tools bench:page

Generates bench/RESULTS.md, and the tables and the chart of docs/benchmarks.md and README.md, from
the files that "pnpm bench --record" wrote to bench/results.`,
  {},
);

const runs = readRuns();
for (const [path, text] of Object.entries(renderFiles(runs))) {
  writeFileSync(join(repositoryRoot, path), text);
  console.log(`wrote ${path}`);
}
for (const name of listUnrecorded(runs))
  console.error(`docs/benchmarks.md lacks ${name}, because it is not recorded.`);

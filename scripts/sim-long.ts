/** `pnpm sim:long`: one more chunk of simulated clusters, where the last one ended, and a line about it in docs/EVIDENCE.md. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandLine } from "./lib/command-line.js";
import { nextSeed, simulationRows, withSimulationRow } from "./lib/evidence.js";
import { repositoryRoot } from "./lib/root.js";
import { run, script } from "./lib/run.js";

const { values } = commandLine(
  `pnpm sim:long [--minutes M] [--seeds N] [--profile P]: simulated clusters, from the first seed that docs/EVIDENCE.md has not covered yet.

  --minutes M   begin no further seed after this long (default 28)
  --seeds N     not more than so many (default 100,000)
  --profile P   default nightly

Adds a line to docs/EVIDENCE.md, whatever the verdict, with the seeds that failed; their reports are written to .cache/sim-failures. Exit code: as pnpm sim.`,
  { minutes: { type: "string" }, seeds: { type: "string" }, profile: { type: "string" } },
);

const evidence = join(repositoryRoot, "docs/EVIDENCE.md");
const profile = String(values.profile ?? "nightly");
const minutes = String(values.minutes ?? 28);
const first = nextSeed(simulationRows(readFileSync(evidence, "utf8")));
const workplace = mkdtempSync(join(tmpdir(), "octopii-sim-"));
process.once("exit", () => rmSync(workplace, { recursive: true, force: true }));
const json = join(workplace, "verdict.json");

const head = await run("git", ["rev-parse", "--short", "HEAD"], {
  output: "capture",
  timeLimitMs: 10_000,
});
const changed = await run("git", ["diff", "--quiet", "HEAD", "--", "packages"], {
  output: "capture",
  timeLimitMs: 10_000,
});
const range = [
  "--seeds",
  String(values.seeds ?? 100_000),
  "--start",
  String(first),
  "--minutes",
  minutes,
];
const [command, args] = script(
  "scripts/sim.ts",
  ...range,
  "--profile",
  profile,
  "--report",
  ".cache/sim-failures",
  "--json",
  json,
);
const { code } = await run(command, args, {
  output: "stderr",
  timeLimitMs: (Number(minutes) + 30) * 60_000,
});
// Nothing was run, and it has said why.
if (!existsSync(json)) process.exit(code || 1);

const verdict = JSON.parse(readFileSync(json, "utf8")) as {
  readonly passed: number;
  readonly failed: number;
  readonly operations: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly failures: readonly { readonly seed: number }[];
  readonly hash: string;
};
const row = {
  date: new Date().toISOString().slice(0, 10),
  commit: `${head.output.trim()}${changed.code === 0 ? "" : "-dirty"}`,
  profile,
  first,
  last: first + verdict.passed + verdict.failed - 1,
  operations: verdict.operations,
  faults: Object.values(verdict.faults).reduce((sum, count) => sum + count, 0),
  // A chunk that has missed a mark has failed, though no seed has.
  failures: Math.max(verdict.failed, code === 0 ? 0 : 1),
  failedSeeds: verdict.failures.map(({ seed }) => seed),
  hash: verdict.hash,
  took: `${(process.uptime() / 60).toFixed(1)} min, Node.js ${Number.parseInt(process.versions.node, 10)}`,
};
writeFileSync(evidence, withSimulationRow(readFileSync(evidence, "utf8"), row));
process.exit(code ?? 1);

/** `pnpm sim:long`: simulates the next range of seeds and records it in docs/evidence.md. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { run, scriptCommand } from "../shared/run.js";
import { appendSimulationRow, nextSeed, parseSimulationRows } from "./evidence.js";

const { values } = parseCommandLine(
  `Usage: pnpm sim:long [--minutes M] [--seeds N] [--profile P]

Runs the simulator, starting at the first seed that docs/evidence.md does not cover yet.

  --minutes M   start no new seed after M minutes (default: 28)
  --seeds N     run at most N seeds (default: 100,000)
  --profile P   the simulator profile (default: nightly)

Appends a row to docs/evidence.md that lists any failed seeds, and writes their reports to
.cache/sim-failures. The exit code is that of "pnpm sim".`,
  { minutes: { type: "string" }, seeds: { type: "string" }, profile: { type: "string" } },
);

const evidence = join(repositoryRoot, "docs/evidence.md");
const profile = String(values.profile ?? "nightly");
const minutes = String(values.minutes ?? 28);
const first = nextSeed(parseSimulationRows(readFileSync(evidence, "utf8")));
const tempDirectory = mkdtempSync(join(tmpdir(), "octopii-sim-"));
process.once("exit", () => rmSync(tempDirectory, { recursive: true, force: true }));
const json = join(tempDirectory, "summary.json");

const head = await run("git", ["rev-parse", "--short", "HEAD"], {
  output: "capture",
  timeoutMs: 10_000,
});
const changed = await run("git", ["diff", "--quiet", "HEAD", "--", "packages"], {
  output: "capture",
  timeoutMs: 10_000,
});
const range = [
  "--seeds",
  String(values.seeds ?? 100_000),
  "--start",
  String(first),
  "--minutes",
  minutes,
];
const [command, args] = scriptCommand(
  "tools/launch/sim.ts",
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
  timeoutMs: (Number(minutes) + 30) * 60_000,
});
// The simulator did not start, and has already printed the reason.
if (!existsSync(json)) process.exit(code || 1);

const summary = JSON.parse(readFileSync(json, "utf8")) as {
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
  last: first + summary.passed + summary.failed - 1,
  operations: summary.operations,
  faults: Object.values(summary.faults).reduce((sum, count) => sum + count, 0),
  // A run can also fail with no failed seed, for example if it misses a coverage mark.
  failures: Math.max(summary.failed, code === 0 ? 0 : 1),
  failedSeeds: summary.failures.map(({ seed }) => seed),
  hash: summary.hash,
  took: `${(process.uptime() / 60).toFixed(1)} min, Node.js ${Number.parseInt(process.versions.node, 10)}`,
};
writeFileSync(evidence, appendSimulationRow(readFileSync(evidence, "utf8"), row));
process.exit(code ?? 1);

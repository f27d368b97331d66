/** `pnpm bench`: builds the packages and runs the benchmarks in bench/, each in its own process. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { benchmarks, missedExitCode } from "../../bench/src/benchmarks.ts";
import { buildJavaScript } from "../build/build-javascript.ts";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";

const timeoutMinutes = 15;
const getTimeoutMinutes = (name: string): number =>
  timeoutMinutes + (benchmarks[name]?.extraMinutes ?? 0);
const variables =
  "ROUNDS ROUND_MS WARM_UP_MS ROWS JOBS FILE_MIB WORKLOADS CONTENDERS DIRECTORY PROFILES ETCD BASELINE"
    .split(" ")
    .map((name) => `OCTOPII_BENCH_${name}`);
const summaries = Object.entries(benchmarks).map(
  ([name, { summary }]) => `  ${name.padEnd(15)}${summary}`,
);

const { values, positionals } = parseCommandLine(
  `Usage: pnpm bench [NAME...] [--record | --json FILE]

Compares Octopii with similar software. Use an otherwise idle Linux machine; see bench/README.md.

Benchmarks (default: all, which takes 60 to 90 minutes):
${summaries.join("\n")}

Options:
  --record       also write the results to bench/results, for "pnpm -C tools bench:page"
  --json FILE    also write the results and samples of one benchmark to FILE

A benchmark is stopped after ${timeoutMinutes} minutes, and busy after ${getTimeoutMinutes("busy")}.
The others run even if one fails.
The exit code is 1 if one failed, missed a goal or lacked a peer, and 2 for invalid arguments.`,
  { record: { type: "boolean" }, json: { type: "string" } },
  true,
);

function checkKnown(given: readonly string[], known: readonly string[]): void {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown !== undefined)
    exitWithUsageError(`"${unknown}" is unknown. Choose from: ${known.join(", ")}.`);
}

/** The process group of the running benchmark, which includes its servers. */
let group: number | undefined;

function killGroup(): void {
  try {
    if (group !== undefined) process.kill(-group, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
  group = undefined;
}

/** Returns how the benchmark ended. */
async function run(name: string): Promise<string> {
  const recorded = values.record ? [`results/${name}.json`] : [];
  const file = typeof values.json === "string" ? [resolve(values.json)] : recorded;
  const flags = benchmarks[name]?.needsGc ? ["--expose-gc"] : [];
  const args = [...flags, "src/main.ts", name, ...file];
  const child = spawn(process.execPath, args, {
    cwd: resolve(repositoryRoot, "bench"),
    stdio: ["ignore", "inherit", "inherit"],
    detached: true,
    timeout: getTimeoutMinutes(name) * 60_000,
    killSignal: "SIGKILL",
  });
  group = child.pid;
  const [code] = await once(child, "exit");
  killGroup();
  if (code === 0) return "done";
  if (code === missedExitCode) return "done, but missed a goal or lacked a peer";
  return child.killed ? "FAILED: timed out" : "FAILED";
}

checkKnown(positionals, Object.keys(benchmarks));
checkKnown(
  Object.keys(process.env).filter((name) => name.startsWith("OCTOPII_BENCH_")),
  variables,
);
if (values.json !== undefined && (positionals.length !== 1 || values.record))
  exitWithUsageError("--json takes the results of one benchmark. Name one, and omit --record.");
await buildJavaScript();
process.once("exit", killGroup);
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));
const lines: string[] = [];
let goodCount = 0;
for (const name of positionals.length > 0 ? positionals : Object.keys(benchmarks)) {
  const startedAt = performance.now();
  const outcome = await run(name);
  if (outcome === "done") goodCount++;
  else process.exitCode = 1;
  lines.push(`${name}: ${Math.round((performance.now() - startedAt) / 1_000)} s, ${outcome}`);
  console.log(`${lines.at(-1)}\n`);
}
if (lines.length > 1) console.log(lines.join("\n"));
console.log(`${goodCount} of ${lines.length} benchmarks met all of their goals`);

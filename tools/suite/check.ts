/** `pnpm check`: runs the static checks. turbo.json defines their order and caching. */
import { readFileSync, rmSync } from "node:fs";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { describeFailure, run, toolPath } from "../shared/run.js";
import { formatSeconds, reportTally } from "../shared/tally.js";
import { checkSteps, summarizeSteps, type TurboSummary, toTurboTask } from "./check-steps.js";

const names = Object.keys(checkSteps);
const { values, positionals } = parseCommandLine(
  `Usage: pnpm check [STEP...] [--force] [--json FILE]

Runs the named steps and the steps they depend on, or all steps. A step that has passed is not run
again until one of its inputs changes.

Steps:
${names.map((name) => `  ${name.padEnd(14)}${checkSteps[name]}`).join("\n")}

Options:
  --force       ignore cached results
  --json FILE   write the counts and the duration of each step to FILE

The last line is "N passed, N failed". The exit code is 0 if no step failed.`,
  { force: { type: "boolean" }, json: { type: "string" } },
  true,
);

const unknown = positionals.filter((name) => !names.includes(name));
if (unknown.length > 0)
  exitWithUsageError(`Unknown step: ${unknown.join(", ")}. The steps are ${names.join(", ")}.`);

const selected = positionals.length === 0 ? names : positionals;
// turbo.json includes this in the cache key of the step that imports the packed packages.
process.env.OCTOPII_NODE_VERSION = process.version;
const result = await run(
  toolPath("turbo"),
  [
    "run",
    ...selected.map(toTurboTask),
    "--concurrency=100%",
    "--continue=always",
    "--log-order=grouped",
    "--output-logs=errors-only",
    "--summarize",
    ...(values.force === true ? ["--force"] : []),
  ],
  { output: "capture", timeoutMs: 10 * 60_000 },
);

// There is no summary if turbo rejects its configuration or is killed.
const summaryFile = /^\s*Summary:\s+(.+\.json)$/m.exec(result.output)?.[1];
const summary: TurboSummary =
  summaryFile === undefined ? { tasks: [] } : JSON.parse(readFileSync(summaryFile, "utf8"));
if (summaryFile !== undefined) rmSync(summaryFile);

const turboFailure = describeFailure(result);
if (turboFailure !== null) process.stderr.write(`${result.output}turbo: ${turboFailure}\n\n`);
const steps = summarizeSteps(selected, summary);
for (const { name, reason, cached, elapsedMs } of steps) {
  const time = cached ? "cached" : formatSeconds(elapsedMs);
  process.stderr.write(
    `${reason === null ? "ok    " : "FAILED"} ${name.padEnd(14)} ${time.padStart(7)}\n`,
  );
}
process.stderr.write(`\nchecked in ${formatSeconds(result.elapsedMs)}\n`);

const passed = steps.filter(({ reason }) => reason === null).length;
const failed = Math.max(steps.length - passed, turboFailure === null ? 0 : 1);
reportTally({ passed, failed }, typeof values.json === "string" ? values.json : undefined, {
  steps,
});

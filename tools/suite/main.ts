/** `pnpm test`: runs everything that CI requires. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { formatSeconds, formatTally, reportTally } from "../shared/tally.js";
import { getConformanceDirectory, listParts } from "./parts.js";
import { type PartResult, runPart } from "./run-part.js";

const parts = listParts(getConformanceDirectory(repositoryRoot, process.env), Date.now());
const names = parts.map(({ name }) => name);
const { values, positionals } = parseCommandLine(
  `Usage: pnpm test [PART...] [--json FILE]

Runs the named parts, or all of them: ${names.join(", ")}.

The conformance parts read test data from $OCTOPII_CONFORMANCE_DIR (default: .cache/conformance) and
are skipped if it is missing. "pnpm conformance:fetch" downloads it.

  --json FILE   write the counts and the duration of each part to FILE

The last line is "N passed, N failed", summed over the parts. The exit code is 0 if tests ran and
none failed.`,
  { json: { type: "string" } },
  true,
);

const unknown = positionals.filter((name) => !names.includes(name));
if (unknown.length > 0)
  exitWithUsageError(`Unknown part: ${unknown.join(", ")}. The parts are ${names.join(", ")}.`);

const tempDirectory = mkdtempSync(join(tmpdir(), "octopii-test-"));
process.once("exit", () => rmSync(tempDirectory, { recursive: true, force: true }));
const selected = parts.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const skipped = selected.filter(({ skipReason }) => skipReason !== undefined);
const results: PartResult[] = [];
for (const part of selected) {
  if (skipped.includes(part)) continue;
  process.stderr.write(`\n════ ${part.name}\n`);
  results.push(await runPart(part, join(tempDirectory, `${results.length}.json`)));
}

process.stderr.write("\n");
for (const { name, passed, failed, problem, elapsedMs } of results) {
  const status = failed === 0 ? "ok     " : "FAILED ";
  const time = formatSeconds(elapsedMs).padStart(8);
  const note = problem === null ? "" : ` (${problem})`;
  process.stderr.write(
    `${status} ${name.padEnd(22)} ${time}   ${formatTally({ passed, failed })}${note}\n`,
  );
}
for (const { name, skipReason } of skipped)
  process.stderr.write(`skipped ${name}: ${skipReason}\n`);
// Repeat the failures, so that they appear in the last lines of a CI log.
for (const failure of results.flatMap(({ failures }) => failures))
  process.stderr.write(`FAILED ${failure}\n`);

const sum = (key: "passed" | "failed") => results.reduce((total, result) => total + result[key], 0);
reportTally(
  { passed: sum("passed"), failed: sum("failed") },
  typeof values.json === "string" ? values.json : undefined,
  { parts: results, skipped: skipped.map(({ name }) => name) },
);

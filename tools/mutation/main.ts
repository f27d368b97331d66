/** `pnpm -C tools mutation`: checks that the tests and the simulator detect deliberate bugs. */
import { writeFileSync } from "node:fs";
import { selectShard } from "@octopii/test-helpers/select-shard";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { formatSeconds } from "../shared/tally.ts";
import { getPackage, type Mutant, validateMutant } from "./mutant.ts";
import { mutants } from "./mutants/index.ts";
import { type MutantResult, runMutants } from "./run-mutants.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm -C tools mutation [FILTER...] [OPTIONS]

Applies each mutant (a deliberate bug) to a copy of the packages. The mutant is killed if a unit
test or a simulator seed fails that passes without it. Otherwise it survived.

A FILTER is a package, such as "walrus", or part of a mutant's name. The default is all mutants.
OCTOPII_TEST_SHARD=2/3 runs only the second of every three.

  --by tests|simulator  use only this method, on the mutants that declare it
                        (default: unit tests first, then the simulator)
  --seeds N             simulate at most N seeds per mutant (default: 300)
  --start S             the first seed (default: 1)
  --min-score PERCENT   the share of mutants that must be killed (default: 100)
  --json FILE           also write the results to FILE
  --list                only list the mutants
  --check               only report stale mutants, whose patches or tests no longer match

The last line is "N killed, N survived, N invalid". Invalid mutants are stale or failed to run. The
exit code is 0 if the score is reached and none is invalid, 1 otherwise, and 2 if the arguments are
wrong or the control run without a mutant cannot start.`,
  {
    by: { type: "string" },
    seeds: { type: "string" },
    start: { type: "string" },
    "min-score": { type: "string" },
    json: { type: "string" },
    list: { type: "boolean" },
    check: { type: "boolean" },
  },
  true,
);

function parseInteger(option: string, fallback: number): number {
  const value = Number(values[option] ?? fallback);
  if (!Number.isSafeInteger(value) || value < 0)
    exitWithUsageError(`--${option} must be a non-negative integer, but is "${values[option]}".`);
  return value;
}

function matchesFilters(mutant: Mutant): boolean {
  return (
    positionals.length === 0 ||
    positionals.some((filter) => filter === getPackage(mutant) || mutant.name.includes(filter))
  );
}

/** Applies `--by`: removes the other method, and drops the mutant if no method remains. */
function restrictMethod(mutant: Mutant): Mutant[] {
  const { tests, profile, ...rest } = mutant;
  if (values.by === undefined) return [mutant];
  if (values.by === "tests") return tests === undefined ? [] : [{ ...rest, tests }];
  if (values.by === "simulator") return profile === undefined ? [] : [{ ...rest, profile }];
  exitWithUsageError(`--by must be "tests" or "simulator", but is "${values.by}".`);
}

function printResult({ status, name, detail, elapsedMs }: MutantResult): void {
  const label = status === "killed" ? status : status.toUpperCase();
  console.log(`${label.padEnd(9)} ${name} (${formatSeconds(elapsedMs)})`);
  if (detail !== "") console.log(detail.replace(/^/gm, " ".repeat(12)));
}

const range = { start: parseInteger("start", 1), seeds: parseInteger("seeds", 300) };
const minScore = parseInteger("min-score", 100);
const selected = selectShard(mutants.filter(matchesFilters).flatMap(restrictMethod));
if (selected.length === 0) exitWithUsageError("No mutant matches. Use --list to see them all.");
if (values.list === true) {
  for (const mutant of selected) console.log(`${getPackage(mutant).padEnd(14)} ${mutant.name}`);
  process.exit(0);
}

const valid = selected.filter((mutant) => {
  const problems = validateMutant(repositoryRoot, mutant);
  for (const problem of problems) console.log(`STALE     ${mutant.name}: ${problem}`);
  return problems.length === 0;
});
if (values.check === true) {
  console.log(`${valid.length} valid, ${selected.length - valid.length} stale`);
  process.exit(valid.length === selected.length ? 0 : 1);
}

// Property tests need not shrink the counterexamples that a mutant causes.
process.env.OCTOPII_TEST_SHRINK = "0";
const results = await runMutants(valid, range, printResult).catch((error: unknown) => {
  console.error(String(error));
  process.exit(2);
});

const killed = results.filter(({ status }) => status === "killed").length;
const survived = results.filter(({ status }) => status === "survived").length;
const invalid = selected.length - killed - survived;
const seedCounts = results.flatMap(({ seeds }) => seeds ?? []).sort((a, b) => a - b);
const medianSeeds = seedCounts[Math.floor((seedCounts.length - 1) / 2)];
if (typeof values.json === "string") {
  const report = { killed, survived, invalid, medianSeeds, mutants: results };
  writeFileSync(values.json, `${JSON.stringify(report, null, 2)}\n`);
}
if (medianSeeds !== undefined) console.log(`median seeds per simulator kill: ${medianSeeds}`);
console.log(`${killed} killed, ${survived} survived, ${invalid} invalid`);
process.exitCode = invalid === 0 && killed * 100 >= selected.length * minScore ? 0 : 1;

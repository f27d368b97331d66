import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { createScratch } from "../shared/files.ts";
import { formatSeconds, formatTally, reportTally } from "../shared/tally.ts";
import { tiers } from "./parts.ts";
import { runPart } from "./run-part.ts";

const directory = createScratch("test");
// The scripts in package.json pass the tier first. The help text below depends on it.
const tier = process.argv[2] === "--tier" ? (process.argv[3] ?? "") : "fast";
const parts = tiers[tier]?.(directory) ?? exitWithUsageError(`Unknown tier "${tier}".`);
const names = parts.map(({ name }) => name);

const { positionals } = parseCommandLine(
  `Usage: pnpm test [PART...]        the fast tests and checks
       pnpm test:full [PART...]   the slow remainder; needs the npm registry
       pnpm test:long [PART...]   long fuzz tests, mutants, simulations and containers
       pnpm check                 all static checks

Runs the named parts, or all of them: ${names.join(", ")}.

The last line is "N passed, N failed". The exit code is 0 if tests ran and none failed.`,
  { tier: { type: "string" } },
  true,
);
for (const name of positionals)
  if (!names.includes(name))
    exitWithUsageError(`Unknown part "${name}". Choose from ${names.join(", ")}.`);

const total = { passed: 0, failed: 0 };
const summary: string[] = [];
for (const part of parts) {
  if (positionals.length > 0 && !positionals.includes(part.name)) continue;
  const name = part.name.padEnd(13);
  if (part.skipReason !== undefined) {
    summary.push(`skipped ${name} ${part.skipReason}`);
    continue;
  }
  console.error(`\n════ ${part.name}`);
  const startedAt = performance.now();
  const counts = await runPart(part);
  const time = formatSeconds(performance.now() - startedAt).padStart(8);
  total.passed += counts.passed;
  total.failed += counts.failed;
  summary.push(
    `${counts.failed === 0 ? "ok     " : "FAILED "} ${name} ${time}   ${formatTally(counts)}`,
  );
  for (const [reason, count] of Object.entries(counts.skipReasons ?? {}))
    summary.push(`  skipped ${count}: ${reason}`);
  // Repeat the failures, so that they appear in the last lines of a CI log.
  for (const failure of counts.failures)
    summary.push(
      `  ${typeof failure === "string" ? failure : JSON.stringify(failure).slice(0, 300)}`,
    );
}
console.error(`\n${summary.join("\n")}`);
reportTally(total, undefined, {});

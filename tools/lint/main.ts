/** `pnpm lint`: checks the rules that are specific to this repository. */
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { formatFinding } from "./finding.js";
import { inspectRepository } from "./inspect.js";

parseCommandLine(
  `Usage: pnpm lint

Checks the rules that are specific to this repository:

  - Library code outside adapters/ uses no clock, timer, randomness, file, socket or console.
  - Files have at most 500 lines, and functions outside tests at most 70.
  - Comments and Markdown prose are at most 100 columns wide.
  - Limits start with max or min, and constants are camelCase.
  - There are no unfinished-work markers, suppressed type errors or disabled tests.
  - Packages have the required manifest fields and files.
  - Markdown links resolve, and docs/dependencies.md explains every dependency.

Prints one line per finding. The exit code is 0 if there are none, and 1 otherwise.`,
  {},
);

const findings = inspectRepository(repositoryRoot);
for (const finding of findings) console.error(formatFinding(finding));
process.stdout.write(`${findings.length} findings\n`);
process.exitCode = findings.length === 0 ? 0 : 1;

/** `pnpm -C tools fixtures:record`: records the disk and wire formats of a release. */
import { execFileSync } from "node:child_process";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { recordRelease } from "./fixture.ts";
import { formats } from "./formats.ts";

parseCommandLine(
  `Usage: pnpm -C tools fixtures:record

Records what the current commit stores and sends in tools/compatibility/fixtures/COMMIT. The tests
read every recorded commit. An existing folder is never overwritten.`,
  {},
);

const runGit = (...args: string[]): string =>
  execFileSync("git", args, { cwd: repositoryRoot, encoding: "utf8" }).trim();

if (runGit("status", "--porcelain", "--", "packages") !== "")
  exitWithUsageError("The fixtures are named after their commit. Commit packages/ first.");
const commit = runGit("rev-parse", "HEAD").slice(0, 8);
await recordRelease(commit, formats);
console.log(`Recorded ${Object.keys(formats).length} formats for ${commit}.`);

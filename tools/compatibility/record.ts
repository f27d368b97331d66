/** `pnpm fixtures:record`: records the disk and wire formats of a release. */
import { join } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { fixturesDirectory, recordVersion } from "./fixture.js";
import { formats } from "./formats.js";

const { positionals } = parseCommandLine(
  `Usage: pnpm fixtures:record VERSION

Records what the current code stores and sends in tools/compatibility/fixtures/VERSION. The tests
read every recorded version. An existing version is never overwritten.`,
  {},
  true,
);

const [version = ""] = positionals;
if (positionals.length !== 1 || !/^\d+\.\d+\.\d+$/.test(version))
  exitWithUsageError(`Expected one version such as 0.2.0, got "${positionals.join(" ")}".`);
await recordVersion(join(fixturesDirectory, version), formats);
console.log(`Recorded ${Object.keys(formats).length} formats for ${version}.`);

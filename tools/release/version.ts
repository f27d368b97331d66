/** `pnpm -C tools release:version`: turns the changesets into one version for all packages. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { runStep } from "../shared/run.ts";
import { type Manifest, readJson } from "../shared/workspace.ts";
import { hasChangesets } from "./pack-release.ts";

parseCommandLine(
  `Usage: pnpm -C tools release:version

Turns the pending changesets, if there are any, into one version for all packages. Commits nothing.`,
  {},
);

if (hasChangesets(repositoryRoot)) await runStep({}, "changeset", "version");
const { version } = readJson<Manifest>(join(repositoryRoot, "packages/core/package.json"));
// A git URL and the prebuilt tarball install the root as a package, but Changesets skips the root.
const root = join(repositoryRoot, "package.json");
writeFileSync(root, `${JSON.stringify({ ...readJson<Manifest>(root), version }, null, 2)}\n`);
console.log(`The version is ${version}. Commit the changes, and tag that commit v${version}.`);

/** `pnpm release:version`: turns the changesets into a version and a changelog section. */
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { versionPackages } from "./version-packages.js";

parseCommandLine(
  `Usage: pnpm release:version

Sets the next version in every published package, moves the text of the changesets to CHANGELOG.md,
and prints the version. Commits and publishes nothing.`,
  {},
);

console.log(await versionPackages(repositoryRoot));

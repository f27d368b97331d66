/** `pnpm release:version`: turns the changesets into a version and changelogs. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { isDocument, listFiles, readText } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { runStep, scriptCommand } from "../shared/run.ts";
import { type Manifest, readJson } from "../shared/workspace.ts";
import { removeUnpublishedNote } from "./remove-unpublished-note.ts";

parseCommandLine(
  `Usage: pnpm release:version

Turns the changesets into a version and changelogs, and removes the notes that the packages are
unpublished. Commits nothing.`,
  {},
);

for (const path of listFiles(repositoryRoot, ".", isDocument)) {
  const page = readText(path);
  const updated = removeUnpublishedNote(path, page);
  if (updated !== page) writeFileSync(join(repositoryRoot, path), updated);
}
await runStep({}, "changeset", "version");
const [node, format] = scriptCommand("tools/lint/format-markdown.ts");
await runStep({}, node, ...format);
const { version } = readJson<Manifest>(join(repositoryRoot, "packages/core/package.json"));
console.log(`The version is ${version}. Commit the changes, and tag that commit v${version}.`);

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDocument, listFiles, readText } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";

/** Each note and its replacement. A space in a pattern also matches a line break. */
const notes: readonly (readonly [RegExp, string])[] = [
  // A package's README already shows `npm install`, and the linked page installs from the source.
  [/\[Not on npm yet\]\(\S+\)\. /, ""],
  [/use yet, is not on npm, and/, "use yet, and"],
  [
    /To \[install the packages\]/,
    "Install a package with `npm install @octopii/NAME`. To [install from the source]",
  ],
  [
    /\*\*The packages are not published to npm yet\.\*\* Install them/,
    "Install the packages with `npm install @octopii/NAME`, or, as this page describes,",
  ],
  [/Use this command wherever the documentation says/, "This command takes the place of"],
  [
    /Run `install-into` again from/,
    "With packages from npm, update all of them in one command, such as " +
      "`npm install @octopii/core@latest @octopii/cli@latest`. Otherwise, run `install-into` again from",
  ],
];

/**
 * Rewrites a page's note that the packages are not on npm, which is false once they are.
 * @throws if the page has a note with another wording.
 */
export function removeUnpublishedNote(path: string, page: string): string {
  let text = page;
  for (const [{ source }, replacement] of notes)
    text = text.replace(new RegExp(source.replaceAll(" ", "\\s+")), replacement);
  if (/not (yet )?(on|published to) npm/i.test(text.replace(/\s+/g, " ")))
    throw new Error(`${path} says that a package is not on npm. Use the wording of other pages.`);
  return text;
}

if (import.meta.main) {
  for (const path of listFiles(repositoryRoot, ".", isDocument)) {
    const page = readText(path);
    const updated = removeUnpublishedNote(path, page);
    if (updated !== page) writeFileSync(join(repositoryRoot, path), updated);
  }
  console.log('The notes are removed. Run "pnpm -C tools format", and commit the changes.');
}

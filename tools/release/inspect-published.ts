import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { findLinks } from "../lint/documents.ts";
import { checkRanges } from "../lint/tarball-contents.ts";
import { repositoryRoot } from "../shared/root.ts";
import { type Manifest, readJson } from "../shared/workspace.ts";

/** The URL with which `pnpm release:check` publishes. It is never requested. */
export const placeholderUrl = "https://github.com/example/release-check";

/** Checks the manifest and README in `directory`, which were published from the folder `path`. */
export function inspectPublished(directory: string, path: string): string[] {
  const manifest = readJson<Manifest>(join(directory, "package.json"));
  const readme = readFileSync(join(directory, "README.md"), "utf8");
  const problems = checkRanges(manifest);
  const repository = { type: "git", url: `git+${placeholderUrl}.git`, directory: path };
  if (!isDeepStrictEqual(manifest.repository, repository))
    problems.push(`"repository" is ${JSON.stringify(manifest.repository)}`);
  if (/not\s+on\s+npm/i.test(readme)) problems.push("the README says that it is not on npm");
  for (const { target } of findLinks(readme))
    if (!target.startsWith("#")) problems.push(`the README has the relative link ${target}`);
  const ownLink = new RegExp(`${placeholderUrl}/\\w+/([^/]+)/([^)#]*)`, "g");
  for (const [link, tag, file = ""] of readme.matchAll(ownLink))
    if (tag !== `v${manifest.version}` || !existsSync(join(repositoryRoot, file)))
      problems.push(`the README links to ${link}, which is not in this release`);
  return problems;
}

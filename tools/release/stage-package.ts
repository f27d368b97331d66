import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { findReachableFiles } from "../lint/tarball-contents.ts";
import { readText } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { type Manifest, sourceCondition, type WorkspacePackage } from "../shared/workspace.ts";
import { removeUnpublishedNote } from "./remove-unpublished-note.ts";

/** The folder of a package that pnpm packs: its `publishConfig.directory`. */
export const stagingFolder = ".cache/package";

/** Matches a relative link's label, file and anchor. Also matches code, in order to skip it. */
const codeOrLink = /(`+)[\s\S]*?\1|!?\[([^\]]*)\]\((?![a-z]+:)([^)#\s]+)(#[^)]*)?\)/g;

/**
 * Writes the files that users install to `target`: the build without its source maps and internal
 * declarations, and the README.
 * @param repositoryUrl - For npm: the README links to the version's tag there. Without it, as in
 *   `install-into`, the package includes the pages that the README links to.
 */
export function stagePackage(
  { directory, path: packagePath }: Pick<WorkspacePackage, "directory" | "path">,
  target: string,
  manifest: Manifest,
  repositoryUrl?: string,
): void {
  const write = (path: string, text: string, mode?: number) => {
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), text, { mode });
  };
  const built = findReachableFiles(manifest, (path) => readFileSync(join(directory, path), "utf8"));
  for (const path of ["LICENSE", ...built]) {
    const source = join(directory, path);
    const text = readFileSync(source, "utf8").replace(/^\/\/# sourceMappingURL=.*\n?/gm, "");
    write(path, text, statSync(source).mode);
  }
  const readme = `${packagePath}/README.md`;
  if (repositoryUrl === undefined) {
    const pages = selectPages(readme);
    for (const [source, path] of pages) write(path, rewriteLinks(source, path, pages));
  } else {
    const tag = `v${manifest.version}`;
    const page = removeUnpublishedNote(readme, readText(readme));
    write("README.md", linkToRepository(page, packagePath, repositoryUrl, tag));
  }
  const fields = {
    files: ["dist", "docs"],
    scripts: undefined,
    publishConfig: { access: "public" },
    dependencies: pinOwnRanges(manifest.dependencies, manifest.version),
    optionalDependencies: pinOwnRanges(manifest.optionalDependencies, manifest.version),
    peerDependencies: pinOwnRanges(manifest.peerDependencies, manifest.version),
    ...(repositoryUrl !== undefined && {
      repository: { type: "git", url: `git+${repositoryUrl}.git`, directory: packagePath },
      gitHead: readGitHead(),
    }),
  };
  // The package has no sources, so no export may point to them.
  const omitSources = (key: string, value: unknown) =>
    key === sourceCondition ? undefined : value;
  write("package.json", JSON.stringify({ ...manifest, ...fields }, omitSources, 2));
}

/** Returns the hash of the commit that is checked out. */
export function readGitHead(): string {
  return execFileSync("git", ["rev-parse", "HEAD"], { cwd: repositoryRoot }).toString().trim();
}

/** Any release may change the `/internal` entry points that the packages share. */
function pinOwnRanges(ranges: Manifest["dependencies"], version: string): Manifest["dependencies"] {
  if (ranges === undefined) return undefined;
  return Object.fromEntries(
    Object.entries(ranges).map(([name, range]) => [
      name,
      range.startsWith("workspace:") ? version : range,
    ]),
  );
}

/** Points the relative links and images of a page in `folder` at a tag on GitHub. */
export function linkToRepository(page: string, folder: string, url: string, tag: string): string {
  return page.replace(codeOrLink, (match, code, label, file, anchor = "") => {
    if (code !== undefined) return match;
    const path = `${tag}/${posix.join(folder, file)}${anchor}`;
    // For a folder, GitHub redirects from `blob` to `tree`.
    return match.startsWith("!")
      ? `![${label}](${url}/raw/${path})`
      : `[${label}](${url}/blob/${path})`;
  });
}

/** Maps the repository paths of a README and its linked pages to their paths in the package. */
function selectPages(readme: string): Map<string, string> {
  const pages = new Map<string, string>();
  for (const [, , , file] of readText(readme).matchAll(codeOrLink)) {
    if (!file?.endsWith(".md")) continue;
    const source = posix.join(posix.dirname(readme), file);
    pages.set(source, source.startsWith("docs/") ? source : `docs/${source}`);
  }
  return pages.set(readme, "README.md");
}

/** Points a page's links at the packaged pages. A link to any other file becomes plain text. */
function rewriteLinks(source: string, path: string, pages: ReadonlyMap<string, string>): string {
  return readText(source).replace(codeOrLink, (match, code, label, file, anchor = "") => {
    if (code !== undefined) return match;
    const linked = posix.join(posix.dirname(source), file);
    const packaged = pages.get(linked);
    return packaged === undefined
      ? `${label} (\`${linked}\` in the source)`
      : `[${label}](${posix.relative(posix.dirname(path), packaged)}${anchor})`;
  });
}

import { join } from "node:path";
import { expect, it } from "vitest";
import { isDocument, listFiles, readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listPublicPackages } from "../../shared/workspace.ts";
import { sortByDependencies } from "../pack-release.ts";
import { removeUnpublishedNote } from "../remove-unpublished-note.ts";
import { parseRepositoryUrl } from "../repository-url.ts";
import { linkToRepository } from "../stage-package.ts";

const url = "https://github.com/some-owner/name.js";

it.each(["", "/", ".git", ".git/"])("accepts a repository URL with the suffix %j", (suffix) => {
  expect(parseRepositoryUrl(url + suffix)).toBe(url);
});

it.each([
  "",
  "owner/name",
  "git@github.com:owner/name.git",
  "http://github.com/owner/name",
  "https://user:secret@github.com/owner/name",
  "https://github.com.example.com/owner/name",
  "https://github.com/owner",
  "https://github.com/owner/..",
  `${url}/tree/main`,
  `${url}?token=secret`,
  `${url}#readme`,
  `${url}\n`,
])("refuses the repository URL %j, and prints no secret", (text) => {
  expect(() => parseRepositoryUrl(text)).toThrow(/^(?!.*secret).*missing or invalid/);
});

it.each(["OWNER/NAME", "OWNER/name", "owner/NAME.git"])("refuses the placeholder in %s", (path) => {
  expect(() => parseRepositoryUrl(`https://github.com/${path}`)).toThrow("has a placeholder");
});

it("points relative links and images at the tag, and leaves the rest", () => {
  const rest = "[c](#c) [d](https://example.com/d) `[e](e.md)`\n```ts\nf[0](g);\n```";
  const page = `[\`a\`](../../docs/a.md#a) ![b](b.png) ${rest}`;
  expect(linkToRepository(page, "packages/core", url, "v1.2.3")).toBe(
    `[\`a\`](${url}/blob/v1.2.3/docs/a.md#a) ![b](${url}/raw/v1.2.3/packages/core/b.png) ${rest}`,
  );
});

it("removes every page's note that the packages are not on npm", () => {
  for (const path of listFiles(repositoryRoot, ".", isDocument)) {
    const page = readText(path);
    expect(removeUnpublishedNote(path, page), path).not.toMatch(/npm\s+yet/);
  }
  expect(() => removeUnpublishedNote("a.md", "It is not yet\non npm.")).toThrow("a.md says");
});

it("leaves no link to installing from the source in a package's README", () => {
  for (const { directory } of listPublicPackages(repositoryRoot)) {
    const path = join(directory, "README.md");
    const page = removeUnpublishedNote(path, readText(path));
    expect(page, path).not.toMatch(/install\.md(?!#use-)|install-into/);
  }
});

it("publishes each package after its dependencies", () => {
  const packages = listPublicPackages(repositoryRoot);
  const pending = new Set(packages.map(({ manifest }) => manifest.name));
  for (const { manifest } of sortByDependencies(packages)) {
    expect(Object.keys(manifest.dependencies ?? {}).filter((name) => pending.has(name))).toEqual(
      [],
    );
    pending.delete(manifest.name);
  }
  expect(pending.size).toBe(0);
});

import { join } from "node:path";
import { expect, it } from "vitest";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listEntries, listPublicPackages, type WorkspacePackage } from "../../shared/workspace.ts";

const packages = listPublicPackages(repositoryRoot);

/** Reads the built files that a package's entry points load, without chunks of earlier builds. */
function readChunks({ directory, manifest }: WorkspacePackage): string[] {
  const paths = new Set(listEntries(manifest).map(({ file }) => join(directory, file)));
  const chunks: string[] = [];
  for (const path of paths) {
    const chunk = readText(path);
    chunks.push(chunk);
    for (const match of chunk.matchAll(/(?<=(?:from |import[ (])")\.[^"]+\.js(?=")/g))
      paths.add(join(path, "..", match[0]));
  }
  return chunks;
}

/**
 * Lists the declarations from private packages that a chunk neither uses nor exports. esbuild keeps
 * a declaration whose initializer may have a side effect, with everything that it refers to. It
 * also keeps arithmetic such as `2 ** 32`, which is a few bytes and is ignored here.
 */
function listUnused(chunk: string): string[] {
  const code = chunk.replace(/^\s*(\/\/|\/?\*).*/gm, "");
  const counts = new Map<string, number>();
  for (const [word] of code.matchAll(/[\w$]+/g)) counts.set(word, (counts.get(word) ?? 0) + 1);
  // esbuild starts the code of each module with its path.
  return chunk
    .split(/^\/\/ /m)
    .filter((section) => /^[./]+(internal|dashboard)\//.test(section))
    .flatMap((section) => section.match(/(?<=^var )[\w$]+(?= = \D)/gm) ?? [])
    .filter((name) => counts.get(name) === 1);
}

it.each(packages)("bundles no unused private code into $folder", (pkg) => {
  const remedy = "Mark the initializer with /* @__PURE__ */, or move it to its own file";
  expect(readChunks(pkg).flatMap(listUnused), remedy).toEqual([]);
});

it("bundles the directory lock into walrus, but not into raft", () => {
  const withLock = packages
    .filter((pkg) => readChunks(pkg).some((chunk) => chunk.includes("function lockDirectory(")))
    .map(({ folder }) => folder);
  expect(withLock).toContain("walrus");
  expect(withLock).not.toContain("raft");
});

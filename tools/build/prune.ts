import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import ts from "typescript";
import { listEntries, toSourcePath, type WorkspacePackage } from "../shared/workspace.js";

/**
 * Removes stale files from a package's `dist`: chunks that no entry imports, and declarations whose
 * source was deleted. tsup and tsc leave them behind, so they would be published.
 * @returns the removed paths, relative to the package.
 */
export function prune({
  directory,
  manifest,
}: Pick<WorkspacePackage, "directory" | "manifest">): string[] {
  const dist = join(directory, "dist");
  if (!existsSync(dist)) return [];
  const reached = findReachable(
    directory,
    listEntries(manifest).map(({ file }) => normalize(file)),
  );
  const stale = readdirSync(dist, { recursive: true, encoding: "utf8" })
    .map((path) => join("dist", path))
    .filter((path) => {
      if (/\.d\.ts(\.map)?$/.test(path))
        return !existsSync(join(directory, toSourcePath(`./${path.replaceAll("\\", "/")}`)));
      return /\.js(\.map)?$/.test(path) && !reached.has(path.replace(/\.map$/, ""));
    });
  for (const path of stale) rmSync(join(directory, path));
  return stale;
}

/** Returns the files that `entries` import, or reference by URL (worker threads), transitively. */
function findReachable(directory: string, entries: readonly string[]): Set<string> {
  const reached = new Set<string>();
  const visit = (path: string) => {
    if (reached.has(path) || !existsSync(join(directory, path))) return;
    reached.add(path);
    const text = readFileSync(join(directory, path), "utf8");
    const named = text.match(/(?<=new URL\(")[^"]+\.js(?=", import\.meta\.url\))/g) ?? [];
    for (const specifier of [...listImports(text), ...named]) {
      if (specifier.startsWith(".")) visit(normalize(join(dirname(path), specifier)));
    }
  };
  entries.forEach(visit);
  return reached;
}

/** Lists the modules that a source text imports, statically or with `import()`. */
export function listImports(text: string): string[] {
  return ts.preProcessFile(text, true, true).importedFiles.map(({ fileName }) => fileName);
}

/** Rules for the files in a packed package. */
import { mkdirSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { join, posix } from "node:path";
import { extractSync, listSync } from "tar";
import ts from "typescript";
import { listEntries, type Manifest } from "../shared/workspace.ts";

/** The allowed paths. Sources and source maps would triple the installed size. */
const shipped = /^(package\.json|README\.md|LICENSE|docs\/.+\.md|dist\/.+\.(js|d\.ts))$/;

/** Matches the script of a worker thread or child process. */
const scriptUrl = /(?<=new URL\(")[^"]+\.js(?=", import\.meta\.url\))/g;

/**
 * Extracts an npm tarball into `directory` and returns its files by package-relative path.
 * @throws if the tarball is truncated or contains anything but regular files.
 */
export function extractTarball(file: string, directory: string): Map<string, Buffer> {
  const entries: { path: string; type: string }[] = [];
  // List first, because a failed extraction leaves a file open, which Windows cannot delete.
  listSync({
    file,
    strict: true,
    onReadEntry: ({ path, type }) => entries.push({ path: path.replace(/^package\//, ""), type }),
  });
  mkdirSync(directory, { recursive: true });
  extractSync({ file, cwd: directory, strip: 1, strict: true });
  return new Map(
    entries.map(({ path, type }) => {
      if (type !== "File")
        throw new Error(`${path} in ${file} is a ${type}; only files are expected`);
      return [path, readFileSync(join(directory, path))];
    }),
  );
}

/** Returns one message for each problem with the files of a tarball. */
export function inspectContents(files: ReadonlyMap<string, Uint8Array>): string[] {
  const text = (path: string) => Buffer.from(files.get(path) ?? []).toString("utf8");
  const manifest = JSON.parse(text("package.json")) as Manifest;
  const reachable = findReachableFiles(manifest, text);
  // No user's compiler loads an unreachable declaration, so it may refer to a bundled package.
  const isExempt = (path: string, specifier: string) =>
    path.endsWith(".d.ts") && !reachable.has(path) && specifier in (manifest.devDependencies ?? {});
  return [
    ...["README.md", "LICENSE", ...listEntryFiles(manifest)]
      .filter((path) => !files.has(path))
      .map((path) => `${path} is missing`),
    ...[...files.keys()]
      .filter((path) => !shipped.test(path))
      .map((path) => `${path} must not be published`),
    ...[...files.keys()]
      .filter((path) => /^\/\/# sourceMappingURL=/m.test(text(path)))
      .map((path) => `${path} refers to a source map`),
    ...Object.values(manifest.exports ?? {})
      .flatMap((target) => (typeof target === "string" ? [] : Object.entries(target)))
      .filter(([condition]) => condition !== "types" && condition !== "default")
      .map(([condition]) => `the packed package.json has the export condition ${condition}`),
    ...checkRanges(manifest),
    ...[...files.keys()]
      .filter((path) => /^dist\/.+\.(js|d\.ts)$/.test(path))
      .flatMap((path) =>
        listImports(text(path))
          .filter((specifier) => !isExempt(path, specifier))
          .flatMap((specifier) => checkImport(path, specifier, files, manifest) ?? []),
      ),
  ];
}

/**
 * Returns the entry points, and the scripts and declarations that they use, directly or indirectly.
 * `dist` has more: tsup and tsc leave the output of earlier builds there.
 */
export function findReachableFiles(
  manifest: Manifest,
  text: (path: string) => string,
): Set<string> {
  const reachable = new Set(listEntryFiles(manifest));
  for (const path of reachable) {
    const source = text(path);
    const imported = listImports(source);
    const specifiers = path.endsWith(".d.ts")
      ? imported.map((specifier) => specifier.replace(/\.[jt]s$/, ".d.ts"))
      : [...imported, ...(source.match(scriptUrl) ?? [])];
    for (const specifier of specifiers)
      if (specifier.startsWith(".")) reachable.add(posix.join(posix.dirname(path), specifier));
  }
  return reachable;
}

/** Lists the modules that a source text imports, statically or with `import()`. */
function listImports(text: string): string[] {
  return ts.preProcessFile(text, true, true).importedFiles.map(({ fileName }) => fileName);
}

function listEntryFiles(manifest: Manifest): string[] {
  const scripts = listEntries(manifest).map(({ file }) => file);
  const declarations = Object.values(manifest.exports ?? {}).flatMap((target) =>
    typeof target === "string" ? [] : [target.types ?? ""],
  );
  return [...scripts, ...declarations].map((path) => posix.normalize(path));
}

const getRanges = (manifest: Manifest) => ({
  ...manifest.dependencies,
  ...manifest.peerDependencies,
  ...manifest.optionalDependencies,
});

/** Packing must replace the protocols that only pnpm supports, and pin our own packages. */
export function checkRanges(manifest: Manifest): string[] {
  return Object.entries(getRanges(manifest)).flatMap(([name, range]) => {
    if (/^(workspace|catalog|link|file):/.test(range))
      return [`the packed package.json has the unresolved range ${range} for ${name}`];
    if (name.startsWith("@octopii/") && range !== manifest.version)
      return [`the packed package.json must pin ${name} to ${manifest.version}, not ${range}`];
    return [];
  });
}

function checkImport(
  path: string,
  specifier: string,
  files: ReadonlyMap<string, Uint8Array>,
  manifest: Manifest,
): string | null {
  if (specifier.startsWith(".")) {
    const target = posix.join(posix.dirname(path), specifier);
    const found = path.endsWith(".d.ts")
      ? files.has(target.replace(/\.[jt]s$/, ".d.ts"))
      : files.has(target);
    return found ? null : `${path} imports ${specifier}, which is not in the package`;
  }
  if (specifier.startsWith("node:")) return null;
  if (builtinModules.includes(specifier))
    return `${path} imports ${specifier}: write node:${specifier}`;
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");

  return name in getRanges(manifest) || name === manifest.name
    ? null
    : `${path} imports ${specifier}, which package.json does not depend on`;
}

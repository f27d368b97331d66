import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * The export condition that resolves the name of a published package to its source, as in
 * `node --conditions=octopii-source`. Private packages always resolve to theirs.
 */
export const sourceCondition = "octopii-source";

/** The fields of a `package.json` that the tools here read. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly private?: boolean;
  readonly exports?: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
  readonly bin?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

/** A package of this workspace. */
export interface WorkspacePackage {
  /** The name of the package's folder, which is also the package name without the scope. */
  readonly folder: string;
  /** The folder relative to the repository, such as `packages/extensions/store`. */
  readonly path: string;
  readonly directory: string;
  readonly manifest: Manifest;
}

/** Reads a JSON file without validating its shape. */
export function readJson<T>(path: string): T {
  return JSON.parse(readFileSync(path, "utf8")) as T;
}

/** Lists the packages of the repository at `root`, sorted by folder. */
export function listPackages(root: string): WorkspacePackage[] {
  return ["packages", "packages/extensions", "packages/testkit", "packages/internal"]
    .filter((group) => existsSync(join(root, group)))
    .flatMap((group) =>
      readdirSync(join(root, group)).map((folder) => ({ folder, path: `${group}/${folder}` })),
    )
    .filter(({ path }) => existsSync(join(root, path, "package.json")))
    .map(({ folder, path }) => ({
      folder,
      path,
      directory: join(root, path),
      manifest: readJson<Manifest>(join(root, path, "package.json")),
    }))
    .sort((a, b) => (a.folder < b.folder ? -1 : 1));
}

/** Returns the directory of the package `@octopii/<folder>` in the repository at `root`. */
export function locatePackage(root: string, folder: string): string {
  const found = listPackages(root).find((pkg) => pkg.folder === folder);
  if (found === undefined) throw new Error(`The workspace has no package "${folder}".`);
  return found.directory;
}

/** Lists the packages that are published. The private ones are bundled into them. */
export function listPublicPackages(root: string): WorkspacePackage[] {
  return listPackages(root).filter(({ manifest }) => manifest.private !== true);
}

/** Lists the JavaScript files in a manifest's `exports` and `bin`, with their public names. */
export function listEntries(
  manifest: Manifest,
): { specifier: string; file: string; importable: boolean }[] {
  const exported = Object.entries(manifest.exports ?? {}).flatMap(([subpath, target]) => {
    const file = typeof target === "string" ? target : target.default;
    return file?.endsWith(".js")
      ? [{ specifier: manifest.name + subpath.slice(1), file, importable: true }]
      : [];
  });
  const programs = Object.entries(manifest.bin ?? {}).map(([name, file]) => ({
    specifier: name,
    file,
    importable: false,
  }));
  return [...exported, ...programs];
}

/** Maps a built file to its source. `dist` mirrors the layout of `src`. */
export function toSourcePath(builtFile: string): string {
  return builtFile.replace(/^\.\/dist\//, "src/").replace(/(\.d\.ts|\.js)(\.map)?$/, ".ts");
}

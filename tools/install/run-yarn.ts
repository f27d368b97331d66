import type { SpawnSyncReturns } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { spawnSync } from "cross-spawn";
import { readProject } from "./vendor-packages.ts";

/** Matches the optional packages that hold the native code of our dependencies. */
const binaryName = /@(matrixai|lmdb|msgpackr-extract)\/[\w-]+-(darwin|linux|win32)-\w+/;
const notFound = /Couldn't find|No candidates found|not found/i;

/**
 * Runs `yarn install`. A registry mirror may lack the binary of some platform. npm and pnpm skip
 * such an optional dependency, but Yarn fails, so this function excludes it and tries again.
 */
export function runYarn(cwd: string, variables: NodeJS.ProcessEnv): SpawnSyncReturns<string> {
  // In CI, Yarn 2 and later refuse to change the lockfile by default.
  const env = { ...variables, YARN_ENABLE_IMMUTABLE_INSTALLS: "false" };
  console.error("Running yarn install.");
  for (;;) {
    const result = spawnSync("yarn", ["install"], {
      cwd,
      env,
      encoding: "utf8",
      maxBuffer: Infinity,
    });
    const output = result.output?.join("") ?? "";
    if (result.status !== 0 && excludeMissingBinaries(cwd, output)) continue;
    process.stdout.write(output);
    return result;
  }
}

/**
 * Adds `resolutions` for the binaries that a failed install did not find.
 * @returns whether it added any, so that another install may succeed.
 */
export function excludeMissingBinaries(cwd: string, output: string): boolean {
  const root = findYarnRoot(cwd) ?? cwd;
  const { manifest, indent } = readProject(root);
  const resolutions = { ...(manifest.resolutions as Record<string, string> | undefined) };
  const added = listMissingBinaries(output).filter((name) => !(name in resolutions));
  if (added.length === 0) return false;
  const path = join(root, "package.json");
  for (const name of new Set(added)) {
    console.error(`The registry lacks ${name}. Excluding it with "resolutions" in ${path}.`);
    resolutions[name] = `link:./not-in-registry/${name}`;
  }
  writeFileSync(path, `${JSON.stringify({ ...manifest, resolutions }, null, indent)}\n`);
  return true;
}

function listMissingBinaries(output: string): string[] {
  return stripVTControlCharacters(output)
    .replaceAll("%2f", "/")
    .split("\n")
    .filter((line) => notFound.test(line))
    .flatMap((line) => binaryName.exec(line)?.[0] ?? []);
}

/** Yarn reads `resolutions` only at the root of a workspace. */
function findYarnRoot(directory: string): string | undefined {
  if (readProject(directory).manifest.workspaces !== undefined) return directory;
  if (existsSync(join(directory, "yarn.lock")) || directory === dirname(directory))
    return undefined;
  return findYarnRoot(dirname(directory));
}

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join, resolve, sep } from "node:path";
import { spawnSync } from "cross-spawn";
import { parseDocument } from "yaml";
import { callerDirectory, repositoryRoot } from "../shared/root.ts";
import { scriptCommand } from "../shared/run.ts";
import { readJson } from "../shared/workspace.ts";
import { runYarn } from "./run-yarn.ts";
import { type Selection, selectPackages, vendorPackages } from "./vendor-packages.ts";

/** A user's project, which may not exist yet. */
export interface Project {
  readonly directory: string;
  readonly manager: "npm" | "pnpm" | "yarn";
}

const managerFiles = {
  "pnpm-lock.yaml": "pnpm",
  "package-lock.json": "npm",
  "pnpm-workspace.yaml": "pnpm",
  "yarn.lock": "yarn",
  "bun.lock": "bun",
};

/** Resolves a path from the command line, and detects the package manager if none is chosen. */
export function resolveProject(path: string, chosen?: Project["manager"]): Project {
  const directory = resolve(callerDirectory, path);
  if ((directory + sep).startsWith(repositoryRoot + sep))
    throw new Error(`${directory} is in the Octopii checkout. Use a path such as ../my-app.`);
  const manager = chosen ?? detectManager(directory);
  if (manager === "npm" || manager === "pnpm" || manager === "yarn") return { directory, manager };
  throw new Error(`${directory} uses ${manager}, but only npm, pnpm and yarn are supported.`);
}

function detectManager(directory: string): string {
  const manifest = join(directory, "package.json");
  if (!existsSync(manifest)) return "npm";
  const { packageManager, devEngines } = readJson<{
    packageManager?: string;
    devEngines?: { packageManager?: { name?: string } };
  }>(manifest);
  const declared = packageManager?.split("@")[0] ?? devEngines?.packageManager?.name;
  if (declared !== undefined) return declared;
  // In a workspace, the lockfile is in a parent directory.
  for (let parent = directory; parent !== dirname(parent); parent = dirname(parent))
    for (const [file, manager] of Object.entries(managerFiles))
      if (existsSync(join(parent, file))) return manager;
  return "npm";
}

/**
 * Builds the packages, vendors them into the project and runs its package manager.
 * @returns the names of the vendored packages.
 */
export function installPackages({ directory, manager }: Project, wanted: Selection): string[] {
  const selection = selectPackages(directory, wanted);
  console.error("Building the packages.");
  const [node, args] = scriptCommand("tools/build/main.ts");
  const build = spawnSync(node, args, { cwd: repositoryRoot, encoding: "utf8" });
  if (build.status !== 0) throw new Error(`The build failed:\n${build.error ?? build.stderr}`);
  vendorPackages(directory, selection);
  if (manager === "pnpm" && selection.has("@octopii/store-lmdb"))
    declineInstallScripts(findWorkspaceRoot(directory) ?? directory, ["lmdb", "msgpackr-extract"]);

  const options = manager === "npm" ? ["--no-audit", "--no-fund"] : ["--no-frozen-lockfile"];
  const env = createUserEnvironment();
  const { status, error } =
    manager === "yarn"
      ? runYarn(directory, env)
      : spawnSync(manager, ["install", ...options], { cwd: directory, env, stdio: "inherit" });
  if (status !== 0)
    throw new Error(
      `"${manager} install" failed in ${directory}: ${error?.message ?? `exit code ${status}`}. ` +
        "The project's files are complete, so fix the cause and run that command there.",
    );
  return [...selection.keys()];
}

function findWorkspaceRoot(directory: string): string | undefined {
  if (existsSync(join(directory, "pnpm-workspace.yaml"))) return directory;
  return directory === dirname(directory) ? undefined : findWorkspaceRoot(dirname(directory));
}

/** pnpm fails to install a package with an install script until the project decides about it. */
export function declineInstallScripts(directory: string, names: readonly string[]): void {
  const path = join(directory, "pnpm-workspace.yaml");
  const settings = parseDocument(existsSync(path) ? readFileSync(path, "utf8") : "");
  for (const name of names)
    if (settings.getIn(["allowBuilds", name]) !== true)
      settings.setIn(["allowBuilds", name], false);
  writeFileSync(path, String(settings));
}

/**
 * Prefers the user's own pnpm, whose version matches the project, to the one that npx started. Also
 * drops the variables through which pnpm passes this repository's settings to its scripts.
 */
function createUserEnvironment(): NodeJS.ProcessEnv {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const added = folders.filter((folder) => folder.endsWith(join("node_modules", ".bin")));
  const variables = Object.entries(process.env).filter(
    ([name]) => !/^p?npm_config_(verify_deps_before_run|user_agent)$/i.test(name),
  );
  return {
    ...Object.fromEntries(variables),
    PATH: [...folders.filter((folder) => !added.includes(folder)), ...added].join(delimiter),
  };
}

/** Runs a command's body. If it throws, prints the message and sets the exit code to 1. */
export function reportErrors(body: () => void): void {
  try {
    body();
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}

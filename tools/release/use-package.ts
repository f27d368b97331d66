/** Uses one published package the way a user would, from empty projects. */
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { excludeMissingBinaries } from "../install/run-yarn.ts";
import { findProgram } from "../shared/find-program.ts";
import { repositoryRoot } from "../shared/root.ts";
import { runStep } from "../shared/run.ts";
import { listEntries, readJson, type WorkspacePackage } from "../shared/workspace.ts";
import { inspectPublished } from "./inspect-published.ts";
import { type Example, readExample } from "./read-example.ts";
import { locateTool, type NodeVersion, nodeVersions } from "./tools.ts";

/** What npm installs for one package, including its dependencies. */
export interface InstalledSize {
  readonly packages: number;
  readonly bytes: number;
}

interface Project {
  readonly manager: "npm" | "pnpm" | "yarn";
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Entry points that cannot be loaded without an optional peer dependency, or its types. */
const entryPeers: Readonly<Record<string, readonly string[]>> = {
  "@octopii/rpc/opentelemetry": ["@opentelemetry/api"],
  "@octopii/simulator/store": ["@octopii/store"],
  "@octopii/store/opentelemetry": ["@opentelemetry/api"],
};

/** How many packages the install command of a README may add to an empty project. */
const maxPackages: Readonly<Record<string, number>> = { "@octopii/rpc": 8 };

/** The options that docs/install.md#bundle prescribes. */
const externals: Readonly<Record<string, string>> = {
  "@octopii/cli": "@octopii/cli",
  "@octopii/store-lmdb": "lmdb",
  "@octopii/transport-quic": "@matrixai/quic",
};
const banner =
  "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);";

const [oldestNode] = nodeVersions;

/** The packages whose example also runs under Yarn's default linker, Plug'n'Play. */
export const yarnFolders = ["raft", "transport-quic", "walrus", "rpc", "shipping-lane", "core"];
const yarnScript = locateTool("@yarnpkg", "cli-dist", "bin", "yarn.js");

/** Runs every check in new projects under `directory`. Rejects at the first failure. */
export async function usePackage(
  pkg: WorkspacePackage,
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<InstalledSize> {
  const { name } = pkg.manifest;
  const npm = createProject("npm", join(directory, "npm"), env);
  const pnpm = createProject("pnpm", join(directory, "pnpm"), env);
  const entries = listEntries(pkg.manifest).filter(({ importable }) => importable);
  const specifiers = entries.map(({ specifier }) => specifier);
  const standalone = specifiers.filter((specifier) => !(specifier in entryPeers));

  for (const project of [npm, pnpm]) {
    await install(project, [name]);
    await loadEntries(project, standalone);
    for (const program of Object.keys(pkg.manifest.bin ?? {}))
      await runOn(oldestNode, project, join("node_modules", ".bin", program), "--help");
  }
  const problems = inspectPublished(join(npm.cwd, "node_modules", name), pkg.path);
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const size = measure(npm);
  await runBundle(npm, "import.mts", "cjs", externals[name]);

  const example = readExample(join(npm.cwd, "node_modules", name, "README.md"));
  const companions = example.packages.filter((other) => other !== name);
  for (const project of [npm, pnpm]) {
    await install(project, companions);
    await runExample(project, example);
  }
  if (yarnFolders.includes(pkg.folder)) {
    const yarn = createProject("yarn", join(directory, "yarn"), env);
    await installWithYarn(yarn, [name, ...companions]);
    await runExample(yarn, example);
  }
  const { packages } = measure(npm);
  if (packages > (maxPackages[name] ?? Infinity))
    throw new Error(
      `The README installs ${packages} packages; the budget is ${maxPackages[name]}.`,
    );
  if (example.language === "ts") await runBundle(npm, "example.mts", "esm", externals[name]);

  const peers = specifiers.flatMap((specifier) => entryPeers[specifier] ?? []);
  for (const project of peers.length > 0 ? [npm, pnpm] : []) {
    await install(project, peers);
    await loadEntries(project, specifiers);
  }
  await checkTypes(pnpm);
  return size;
}

function createProject(manager: Project["manager"], cwd: string, env: Project["env"]): Project {
  mkdirSync(cwd, { recursive: true });
  writeFileSync(join(cwd, "package.json"), '{ "private": true }');
  // Without hoisting, a package can import only the dependencies that it declares.
  if (manager === "pnpm")
    writeFileSync(join(cwd, "pnpm-workspace.yaml"), "hoist: false\nminimumReleaseAge: 0\n");
  // The lockfile marks the root of a Yarn project.
  if (manager === "yarn") writeFileSync(join(cwd, "yarn.lock"), "");
  return { manager, cwd, env };
}

async function install(project: Project, names: readonly string[]): Promise<void> {
  if (names.length > 0)
    await runStep(project, project.manager, "add", "--ignore-scripts", ...names);
}

/** Yarn fails if a mirror lacks the binary of any platform, so this excludes those and retries. */
async function installWithYarn(project: Project, names: readonly string[]): Promise<void> {
  try {
    await runStep(project, process.execPath, yarnScript, "add", ...names);
  } catch (error) {
    if (!excludeMissingBinaries(project.cwd, String(error))) throw error;
    await installWithYarn(project, names);
  }
}

function measure({ cwd }: Project): InstalledSize {
  const modules = join(cwd, "node_modules");
  const { packages } = readJson<{ packages: object }>(join(modules, ".package-lock.json"));
  const bytes = readdirSync(modules, { recursive: true, encoding: "utf8" })
    .map((path) => lstatSync(join(modules, path)))
    .reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0);
  return { packages: Object.keys(packages).length, bytes };
}

/** Runs a command with the given Node.js first in the PATH. */
async function runOn(
  node: NodeVersion,
  { manager, cwd, env }: Project,
  command: string,
  ...args: string[]
): Promise<void> {
  const folders = [locateTool(`node-${node}`, "bin"), env.PATH];
  const context = { cwd, env: { ...env, PATH: folders.join(delimiter) } };
  await runStep(context, command, ...args).catch((error: Error) => {
    throw new Error(`${manager}, Node.js ${node}: ${error.message}`);
  });
}

/** Imports and requires the entries on each Node.js. Also writes the files for the type check. */
async function loadEntries(project: Project, specifiers: readonly string[]): Promise<void> {
  const write = (file: string, load: (name: string, specifier: string) => string) =>
    writeFileSync(
      join(project.cwd, file),
      specifiers.map((entry, i) => `${load(`m${i}`, entry)};\nconsole.log(m${i});\n`).join(""),
    );
  for (const file of ["import.mjs", "import.mts"])
    write(file, (name, entry) => `import * as ${name} from "${entry}"`);
  write("require.cjs", (name, entry) => `const ${name} = require("${entry}")`);
  write("require.cts", (name, entry) => `import ${name} = require("${entry}")`);
  for (const node of nodeVersions)
    for (const file of ["import.mjs", "require.cjs"]) await runOn(node, project, "node", file);
}

/** Runs the example on each Node.js, each time in a new working directory. */
async function runExample(project: Project, { language, code }: Example): Promise<void> {
  const script = join(project.cwd, language === "ts" ? "example.mjs" : "example.sh");
  if (language === "sh") {
    if (findProgram("sh") === null)
      return console.error("Skipped the shell example of a README: sh is not installed.");
    writeFileSync(script, code);
  } else {
    writeFileSync(join(project.cwd, "example.mts"), code);
    await runEsbuild(project, "example.mts", "--target=node26", `--outfile=${script}`);
  }
  // Without `node_modules`, only `yarn node` can resolve the packages.
  const nodeArgs = project.manager === "yarn" ? [yarnScript, "node", script] : [script];
  const [command, ...args] = language === "sh" ? ["sh", "-e", script] : ["node", ...nodeArgs];
  for (const node of nodeVersions) {
    const cwd = mkdtempSync(join(project.cwd, "run-"));
    await runOn(node, { ...project, cwd }, command, ...args);
  }
}

/** Bundles a file and runs the bundle outside the project, where only `external` is installed. */
async function runBundle(
  project: Project,
  source: string,
  format: "cjs" | "esm",
  external: string | undefined,
): Promise<void> {
  const cwd = `${project.cwd}-bundle-${format}`;
  const bundle = join(cwd, format === "esm" ? "bundle.mjs" : "bundle.cjs");
  const options = ["--bundle", "--platform=node", `--format=${format}`, `--outfile=${bundle}`];
  if (format === "esm") options.push(`--banner:js=${banner}`);
  if (external !== undefined) {
    options.push(`--external:${external}`);
    const link = join(cwd, "node_modules", external);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(project.cwd, "node_modules", external), link);
  }
  await runEsbuild(project, source, ...options);
  await runOn(oldestNode, { ...project, cwd }, "node", bundle);
}

function runEsbuild(project: Project, ...args: string[]): Promise<string> {
  return runStep(
    project,
    locateTool("esbuild-binary", "bin", "esbuild"),
    "--log-level=warning",
    ...args,
  );
}

/** Checks the project's files and every declaration file that they import. */
async function checkTypes(project: Project): Promise<void> {
  const modules = join(repositoryRoot, "node_modules");
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
    noEmit: true,
    module: "nodenext",
    target: "es2025",
    lib: ["es2025"],
    types: ["node"],
    typeRoots: [join(modules, "@types")],
  };
  const config = { compilerOptions, include: ["*.mts", "*.cts"] };
  writeFileSync(join(project.cwd, "tsconfig.json"), JSON.stringify(config));
  await runStep(project, process.execPath, join(modules, "typescript", "bin", "tsc"));
}

/**
 * The `packages` step of `pnpm check`. Packs every public package and checks the tarball: its
 * contents, its manifest (publint), its types (attw), and that Node.js can import every entry.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { prune } from "../build/prune.js";
import { repositoryRoot } from "../shared/root.js";
import { describeFailure, run, toolPath } from "../shared/run.js";
import {
  listEntries,
  listPublicPackages,
  type Manifest,
  type WorkspacePackage,
} from "../shared/workspace.js";
import { extractTarball, inspectContents } from "./tarball-contents.js";

const timeoutMs = 2 * 60_000;
/** Optional peers that have an entry point of their own, which cannot be imported without them. */
const entryPeers = ["@opentelemetry/api"];

/** Runs a command. Returns no problem if it succeeds, and its output otherwise. */
async function runCheck(
  label: string,
  command: string,
  args: readonly string[],
  cwd: string,
): Promise<string[]> {
  const result = await run(command, args, { output: "capture", timeoutMs, cwd });
  const reason = describeFailure(result);
  return reason === null ? [] : [`${label}: ${reason}\n${result.output.trim()}`];
}

/** Packs a package, installs the tarball into `project`, and returns its problems. */
async function checkPackage(pkg: WorkspacePackage, project: string): Promise<string[]> {
  prune(pkg);
  const path = join(project, `${pkg.folder}.tgz`);
  const packProblems = await runCheck("pnpm pack", "pnpm", ["pack", "--out", path], pkg.directory);
  if (packProblems.length > 0) return packProblems;

  const files = extractTarball(path, join(project, "node_modules", pkg.manifest.name));
  const manifest: Manifest = JSON.parse(String(files.get("package.json")));
  const peers = entryPeers.filter((name) => name in (manifest.peerDependencies ?? {}));
  for (const name of [...Object.keys(manifest.dependencies ?? {}), ...peers]) {
    if (name.startsWith("@octopii/")) continue;
    const link = join(project, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    rmSync(link, { force: true });
    symlinkSync(join(pkg.directory, "node_modules", name), link);
  }

  const tarball = new Uint8Array(readFileSync(path)).buffer;
  const { messages } = await publint({ pack: { tarball }, strict: true });
  const attwOptions = "--profile esm-only --no-definitely-typed --no-color --no-emoji".split(" ");
  return [
    ...inspectContents(files),
    ...messages.map(
      (message) => `publint: ${formatMessage(message, manifest, { color: false }) ?? message.code}`,
    ),
    ...(await runCheck("attw", toolPath("attw"), [path, ...attwOptions], repositoryRoot)),
  ];
}

/** Imports every entry of the packages installed in `project`, as a user's program would. */
function importEntries(packages: readonly WorkspacePackage[], project: string): Promise<string[]> {
  const specifiers = packages
    .flatMap(({ manifest }) => listEntries(manifest))
    .filter(({ importable }) => importable)
    .map(({ specifier }) => specifier);
  writeFileSync(
    join(project, "load.mjs"),
    `let failures = 0;
    for (const specifier of ${JSON.stringify(specifiers)})
      await import(specifier).catch((error) => {
        failures++;
        console.log(specifier + ": " + error.message);
      });
    process.exit(failures);`,
  );
  return runCheck("importing the packages", process.execPath, ["load.mjs"], project);
}

const project = mkdtempSync(join(tmpdir(), "octopii-packages-"));
process.once("exit", () => rmSync(project, { recursive: true, force: true }));

const packages = listPublicPackages(repositoryRoot);
const queue = [...packages];
const problems: string[] = [];
const worker = async (): Promise<void> => {
  for (let pkg = queue.shift(); pkg !== undefined; pkg = queue.shift())
    for (const problem of await checkPackage(pkg, project))
      problems.push(`packages/${pkg.folder}: ${problem}`);
};
await Promise.all([worker(), worker()]);
problems.push(...(await importEntries(packages, project)));

for (const problem of problems) console.error(problem);
console.error(`${packages.length} tarballs, ${problems.length} problems`);
process.exitCode = problems.length === 0 ? 0 : 1;

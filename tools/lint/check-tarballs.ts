/**
 * `pnpm -C tools check:packages`: packs every public package and checks the tarball: its contents,
 * its manifest (publint) and its types (attw). `pnpm release:check` installs and imports it.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { createScratch } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { describeFailure, run } from "../shared/run.ts";
import { listPublicPackages, type Manifest, type WorkspacePackage } from "../shared/workspace.ts";
import { inspectLinks } from "./documents.ts";
import { extractTarball, inspectContents } from "./tarball-contents.ts";

const timeoutMs = 2 * 60_000;

/** The budget for the unpacked files of all packages together. */
const maxTotalBytes = 8_900_000;
let totalBytes = 0;

/** Runs a command. Returns no problem if it succeeds, and its output otherwise. */
async function runCheck(
  label: string,
  command: string,
  args: readonly string[],
  cwd: string,
): Promise<string[]> {
  const result = await run(command, args, { timeoutMs, cwd });
  const reason = describeFailure(result);
  return reason === null ? [] : [`${label}: ${reason}\n${result.output.trim()}`];
}

/** Packs a package into `scratch` and returns its problems. */
async function checkPackage(pkg: WorkspacePackage, scratch: string): Promise<string[]> {
  const path = join(scratch, `${pkg.folder}.tgz`);
  const packProblems = await runCheck("pnpm pack", "pnpm", ["pack", "--out", path], pkg.directory);
  if (packProblems.length > 0) return packProblems;

  const files = extractTarball(path, join(scratch, pkg.folder));
  for (const { length } of files.values()) totalBytes += length;
  const manifest: Manifest = JSON.parse(String(files.get("package.json")));
  const tarball = new Uint8Array(readFileSync(path)).buffer;
  const { messages } = await publint({ pack: { tarball }, strict: true });
  const attwOptions = "--profile esm-only --no-definitely-typed --no-color --no-emoji".split(" ");
  return [
    ...inspectContents(files),
    ...[...files]
      .filter(([name]) => name.endsWith(".md"))
      .flatMap(([name, text]) => inspectLinks(join(scratch, pkg.folder), name, String(text))),
    ...messages.map(
      (message) => `publint: ${formatMessage(message, manifest, { color: false }) ?? message.code}`,
    ),
    ...(await runCheck("attw", "attw", [path, ...attwOptions], repositoryRoot)),
  ];
}

const scratch = createScratch("packages");

const packages = listPublicPackages(repositoryRoot);
const queue = [...packages];
const problems: string[] = [];
const worker = async (): Promise<void> => {
  for (let pkg = queue.shift(); pkg !== undefined; pkg = queue.shift())
    for (const problem of await checkPackage(pkg, scratch))
      problems.push(`${pkg.path}: ${problem}`);
};
await Promise.all([worker(), worker()]);
if (totalBytes > maxTotalBytes)
  problems.push(`The packages unpack to ${totalBytes} bytes; the budget is ${maxTotalBytes}`);

for (const problem of problems) console.error(problem);
console.error(
  `${packages.length} tarballs, ${totalBytes} bytes unpacked, ${problems.length} problems`,
);
process.exitCode = problems.length === 0 ? 0 : 1;

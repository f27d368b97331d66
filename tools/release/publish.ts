/** `pnpm -C tools release:publish`: builds, packs and publishes the tagged commit. */
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { scriptCommand } from "../shared/run.ts";
import { listPackages } from "../shared/workspace.ts";
import { checkReleaseCommit, packRelease } from "./pack-release.ts";
import { parseRepositoryUrl } from "./repository-url.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm -C tools release:publish URL [--pack-only]

Rebuilds the packages, packs them into .cache/release, and publishes those that your npm registry
does not have. The commit must have the tag vVERSION. Changes no tracked file, so run it again after
a failure. Needs Linux or macOS. tools/release/README.md lists all steps of a release.

  URL          https://github.com/OWNER/NAME, for the manifests and the links in the READMEs
  --pack-only  publish nothing`,
  { "pack-only": { type: "boolean" } },
  true,
);
if (positionals.length > 1) exitWithUsageError("Expected one URL.");

/** Keeps the terminal attached, because npm otherwise does not prompt for the second factor. */
function runScript(path: string, ...args: string[]): void {
  const { status } = spawnSync(...scriptCommand(path, ...args), { stdio: "inherit" });
  if (status !== 0) process.exit(1);
}

/**
 * An incremental build can differ from the commit: tsc keeps an edited declaration file, and Turbo
 * restores whatever it cached for the inputs that it tracks. A release therefore reuses neither.
 */
function rebuild(): void {
  for (const { directory } of listPackages(repositoryRoot))
    rmSync(join(directory, "dist"), { recursive: true, force: true });
  process.env.TURBO_FORCE = "true";
  runScript("tools/build/main.ts");
}

try {
  const repositoryUrl = parseRepositoryUrl(positionals[0] ?? "");
  await checkReleaseCommit(repositoryRoot);
  rebuild();
  const target = join(repositoryRoot, ".cache/release");
  await packRelease(repositoryUrl, target);
  if (values["pack-only"] !== true) runScript("tools/release/upload.ts", target);
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

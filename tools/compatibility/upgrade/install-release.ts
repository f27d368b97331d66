/** Installs the packed packages of a commit, or of the working tree, in a new project. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { extract } from "tar";
import { registryEnv } from "../../shared/registry.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runStep } from "../../shared/run.ts";

const packages = ["core", "store", "store-lmdb", "cli"];

/**
 * @param project - Must be outside the checkout, where a missing package cannot resolve to the
 * workspace's.
 * @param commit - A full hash. Default: the working tree.
 */
export async function installRelease(project: string, commit?: string): Promise<void> {
  if (commit === undefined) {
    await runIn(repositoryRoot, "pnpm", "install-into", project, ...packages);
  } else {
    const cache = join(repositoryRoot, ".cache/releases", [commit, ...packages].join("+"));
    if (!existsSync(cache)) await packCommit(commit, cache);
    cpSync(cache, project, { recursive: true });
    await runIn(project, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund");
  }
  cpSync(join(import.meta.dirname, "application"), project, { recursive: true });
}

/** Builds and packs a commit with its own scripts, and keeps the tarballs and the lockfile. */
async function packCommit(commit: string, cache: string): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "octopii-commit-"));
  try {
    const file = join(root, "source.tar");
    const source = join(root, "source");
    const project = join(root, "project");
    await runIn(repositoryRoot, "git", "archive", "--output", file, commit);
    mkdirSync(source);
    await extract({ file, cwd: source });
    await runIn(source, "pnpm", "install", "--frozen-lockfile", "--prefer-offline");
    await runIn(source, "pnpm", "install-into", project, ...packages);
    // The rename keeps an interrupted copy out of the cache.
    const partial = `${cache}.${basename(root)}`;
    rmSync(join(project, "node_modules"), { recursive: true });
    cpSync(project, partial, { recursive: true });
    renameSync(partial, cache);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

const runIn = (cwd: string, command: string, ...args: string[]): Promise<string> =>
  runStep({ cwd, env: registryEnv, timeoutMs: 600_000 }, command, ...args);

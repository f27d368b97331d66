import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import type { Mutant } from "./mutant.ts";
import { applyPatch } from "./patch.ts";

const omittedFolders = new Set([".pnpm", "dist", ".cache", ".turbo"]);

/**
 * Copies the packages into `sandbox`, so that mutants never touch the working tree. The links in
 * `node_modules` are relative, so a package's name resolves to its copy, which has the mutant.
 */
export function createSandbox(sandbox: string): void {
  mkdirSync(sandbox, { recursive: true });
  for (const path of [
    "node_modules",
    "packages",
    "tools",
    "package.json",
    "tsconfig.base.json",
    "vitest.config.ts",
  ])
    cpSync(join(repositoryRoot, path), join(sandbox, path), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (source) => !omittedFolders.has(basename(source)),
    });
  symlinkSync(join(repositoryRoot, "node_modules/.pnpm"), join(sandbox, "node_modules/.pnpm"));
}

/** Applies a mutant to the sandbox, calls `action`, and restores the original file. */
export async function withMutant<T>(
  sandbox: string,
  { file, patches }: Mutant,
  action: () => Promise<T>,
): Promise<T> {
  const path = join(sandbox, file);
  const original = readFileSync(path, "utf8");
  writeFileSync(path, patches.reduce(applyPatch, original));
  try {
    return await action();
  } finally {
    writeFileSync(path, original);
  }
}

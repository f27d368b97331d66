import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { listPackages } from "../shared/workspace.ts";
import type { Mutant } from "./mutant.ts";
import { applyPatch } from "./patch.ts";

const generatedFolders = new Set(["node_modules", "dist", ".cache", ".turbo"]);

/** Copies the packages into `sandbox`, so that mutants never touch the working tree. */
export function createSandbox(sandbox: string): void {
  mkdirSync(sandbox, { recursive: true });
  for (const path of [
    "packages",
    "tools",
    "package.json",
    "tsconfig.base.json",
    "tsconfig.sources.json",
    "vitest.config.ts",
  ])
    cpSync(join(repositoryRoot, path), join(sandbox, path), {
      recursive: true,
      filter: (source) => !generatedFolders.has(basename(source)),
    });
  const folders = listPackages(repositoryRoot).map(({ path }) => path);
  for (const folder of [".", ...folders]) {
    const modules = join(repositoryRoot, folder, "node_modules");
    if (existsSync(modules)) symlinkSync(modules, join(sandbox, folder, "node_modules"));
  }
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

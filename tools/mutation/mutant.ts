import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { listFiles } from "../shared/files.ts";
import { applyPatch, type Patch } from "./patch.ts";

/** A deliberate bug. It must have `tests`, a `profile`, or both. */
export interface Mutant {
  /** Describes the wrong behaviour. Unique among all mutants. */
  readonly name: string;
  /** The source file, relative to the repository. */
  readonly file: string;
  /** Usually one patch. A bug that two safeguards prevent needs a patch for each. */
  readonly patches: readonly Patch[];
  /** The unit tests that must kill the mutant, as path prefixes in the package's `test` folder. */
  readonly tests?: readonly string[];
  /** The `test` folder of another package, if its tests cover the file. Ends with a slash. */
  readonly testFolder?: string;
  /**
   * The simulator profile expected to kill the mutant. `swarm` enables every fault; the others
   * focus on rare situations. Omitted if a whole cluster cannot expose the bug, for example because
   * a second safeguard hides it, and for mutants not yet tried in the simulator.
   */
  readonly profile?: string;
}

export type MutantsByFile = Readonly<Record<string, readonly Omit<Mutant, "file">[]>>;

/** Returns the folder name of the mutated package. */
export function getPackage({ file }: Mutant): string {
  return /([^/]+)\/src\//.exec(file)?.[1] ?? "";
}

/** Returns the folder of the tests that run for a mutant, relative to the repository. */
export function getTestFolder({ file, testFolder }: Mutant): string {
  return testFolder ?? file.replace(/\/src\/.*/, "/test/");
}

/** Returns the reasons why a mutant does not match the repository at `root`, if any. */
export function validateMutant(root: string, mutant: Mutant): string[] {
  const { file, patches, tests = [], profile } = mutant;
  const problems: string[] = [];
  if (tests.length === 0 && profile === undefined) problems.push("has no tests and no profile");

  const folder = getTestFolder(mutant);
  const testFiles = listFiles(root, folder, (path) => path.endsWith(".test.ts"));
  for (const prefix of tests)
    if (!testFiles.some((path) => path.startsWith(folder + prefix)))
      problems.push(`no test file matches ${folder}${prefix}`);

  if (!existsSync(join(root, file))) return [...problems, `${file} does not exist`];
  let source = readFileSync(join(root, file), "utf8");
  for (const patch of patches) {
    try {
      source = applyPatch(source, patch);
    } catch (error) {
      problems.push(`${file}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  return problems;
}

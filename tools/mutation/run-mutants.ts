import { availableParallelism } from "node:os";
import { join } from "node:path";
import { createScratch } from "../shared/files.ts";
import { buildSimulator } from "../sim/build-simulator.ts";
import { getTestFolder, type Mutant } from "./mutant.ts";
import { createSandbox, withMutant } from "./sandbox.ts";
import { findFailingSeed, type SeedRange } from "./simulator.ts";
import { findFailingTest, runTestControl, type TestControl } from "./unit-tests.ts";

/** The result of running one mutant. */
export interface MutantResult {
  readonly name: string;
  readonly file: string;
  /** `error` means that the mutant could not be built or run. */
  readonly status: "killed" | "survived" | "error";
  /** The failing test, the failing seed, or the error. */
  readonly detail: string;
  /** The number of seeds that the simulator needed to kill the mutant. */
  readonly seeds?: number;
  readonly elapsedMs: number;
}

interface Sandbox {
  readonly directory: string;
  /** The simulator built without a mutant, or null if no selected mutant needs it. */
  readonly controlProgram: string | null;
}

/**
 * Runs the mutants in parallel, one sandbox per core. Each mutant faces its unit tests first, and
 * the simulator if it survives them.
 * @returns the results in the order of `mutants`.
 * @throws if the tests do not load, or the simulator does not build, without a mutant.
 */
export async function runMutants(
  mutants: readonly Mutant[],
  range: SeedRange,
  onResult: (result: MutantResult) => void,
): Promise<MutantResult[]> {
  const root = createScratch("mutation");
  const needsSimulator = mutants.some(({ profile }) => profile !== undefined);
  const sandboxes: Sandbox[] = [];
  while (sandboxes.length < Math.min(availableParallelism(), mutants.length)) {
    const directory = join(root, String(sandboxes.length));
    createSandbox(directory);
    const controlProgram = needsSimulator ? await buildSimulator(directory, "control") : null;
    sandboxes.push({ directory, controlProgram });
  }

  const controls = new Map<string, TestControl>();
  for (const folder of new Set(mutants.filter(({ tests }) => tests).map(getTestFolder))) {
    process.stderr.write(`Running ${folder} without a mutant…\n`);
    const inFolder = mutants.filter((mutant) => getTestFolder(mutant) === folder);
    controls.set(folder, await runTestControl(join(root, "0"), inFolder));
  }

  const results: MutantResult[] = [];
  // The workers share this iterator, so each mutant runs once.
  const queue = mutants.entries();
  const work = async (sandbox: Sandbox): Promise<void> => {
    for (const [index, mutant] of queue) {
      const startedAt = performance.now();
      const verdict = await withMutant(sandbox.directory, mutant, () =>
        tryToKill(sandbox, mutant, controls.get(getTestFolder(mutant)), range),
      ).catch((error: unknown): Verdict => ({ status: "error", detail: String(error) }));
      const elapsedMs = performance.now() - startedAt;
      const result = { name: mutant.name, file: mutant.file, ...verdict, elapsedMs };
      results[index] = result;
      onResult(result);
    }
  };
  await Promise.all(sandboxes.map(work));
  return results;
}

type Verdict = Pick<MutantResult, "status" | "detail" | "seeds">;

async function tryToKill(
  { directory, controlProgram }: Sandbox,
  mutant: Mutant,
  testControl: TestControl | undefined,
  range: SeedRange,
): Promise<Verdict> {
  if (mutant.tests !== undefined && testControl !== undefined) {
    const detail = await findFailingTest(directory, mutant, testControl);
    if (detail !== null) return { status: "killed", detail };
  }
  if (mutant.profile !== undefined && controlProgram !== null) {
    const program = await buildSimulator(directory, "mutant");
    const failure = await findFailingSeed(program, controlProgram, mutant.profile, range);
    if (failure !== null) {
      const detail = `seed ${failure.seed} of ${mutant.profile}: ${failure.oracle}`;
      return { status: "killed", detail, seeds: failure.seed - range.start + 1 };
    }
  }
  return { status: "survived", detail: "" };
}

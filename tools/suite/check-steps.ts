/** The steps of `pnpm check`, each with its description for `--help`. */
export const checkSteps: Readonly<Record<string, string>> = {
  types: "type-check everything (tsc)",
  format: "code formatting and general lint rules (Biome)",
  build: "bundle every package (tsup)",
  imports: "dependency rules and import cycles (dependency-cruiser)",
  lint: "this repository's own rules (tools/lint)",
  unused: "unused files, exports and dependencies (knip)",
  promises: "floating promises and incomplete switches (oxlint)",
  packages: "contents and types of the packed tarballs (publint, attw)",
  manifests: "consistency of the package.json files (sherif)",
  api: "the API reports match the declarations (API Extractor)",
};

/** The fields that we read from the file written by `turbo run --summarize`. */
export interface TurboSummary {
  readonly tasks: readonly {
    readonly task: string;
    readonly cache: { readonly status: string };
    readonly execution?: {
      readonly startTime: number;
      readonly endTime: number;
      readonly exitCode: number | null;
    } | null;
  }[];
}

/** The result of one step. */
export interface StepResult {
  readonly name: string;
  /** Why the step failed, or null if it passed. */
  readonly reason: string | null;
  readonly cached: boolean;
  readonly elapsedMs: number;
}

/** Returns the turbo task of a step. `build` runs in every package; the others are root scripts. */
export function toTurboTask(step: string): string {
  return step === "build" ? step : `check:${step}`;
}

/**
 * Returns a result for each step that was selected or ran as a dependency. A selected step that did
 * not run counts as failed.
 */
export function summarizeSteps(selected: readonly string[], summary: TurboSummary): StepResult[] {
  return Object.keys(checkSteps).flatMap((name): StepResult[] => {
    const tasks = summary.tasks.filter(({ task }) => task === toTurboTask(name));
    if (tasks.length === 0 && !selected.includes(name)) return [];
    const runs = tasks.flatMap(({ execution }) => execution ?? []);
    if (runs.length === 0 || runs.length < tasks.length)
      return [{ name, reason: "did not run", cached: false, elapsedMs: 0 }];
    const failure = runs.find(({ exitCode }) => exitCode !== 0);
    return [
      {
        name,
        reason: failure === undefined ? null : `exit code ${failure.exitCode}`,
        cached: tasks.every(({ cache }) => cache.status === "HIT"),
        elapsedMs: runs.reduce((sum, { startTime, endTime }) => sum + endTime - startTime, 0),
      },
    ];
  });
}

/** One conformance test. */
export interface ConformanceCase {
  /** The implementation's name and what is tested. */
  readonly name: string;
  /**
   * Rejects with an `AssertionError` if the implementation does not conform. Run one case at a
   * time.
   */
  run(): Promise<void>;
}

/** Cases by name. */
export type CaseTable<Lab> = Readonly<Record<string, (lab: Lab) => Promise<void>>>;

/** A test harness that cleans up after its case. */
export interface Disposable {
  dispose(): Promise<void>;
}

/** Creates the cases of all `tables`, each with its own harness. */
export function casesOf<Lab extends Disposable>(
  name: string,
  tables: readonly CaseTable<Lab>[],
  makeLab: () => Lab,
): ConformanceCase[] {
  return tables.flatMap((table) =>
    Object.entries(table).map(([title, body]) => ({
      name: `${name}: ${title}`,
      run: async () => {
        const lab = makeLab();
        let failed = true;
        try {
          await body(lab);
          failed = false;
        } finally {
          // A cleanup error must not hide the case's own failure.
          await (failed ? lab.dispose().catch(() => undefined) : lab.dispose());
        }
      },
    })),
  );
}

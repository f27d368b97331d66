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
export type CaseTable<Harness> = Readonly<Record<string, (harness: Harness) => Promise<void>>>;

/** A test harness that cleans up after its case. */
export interface Disposable {
  dispose(): Promise<void>;
}

/** Creates the cases of all `tables`, each with its own harness. */
export function createCases<Harness extends Disposable>(
  name: string,
  tables: readonly CaseTable<Harness>[],
  createHarness: () => Harness,
): ConformanceCase[] {
  return tables.flatMap((table) =>
    Object.entries(table).map(([title, body]) => ({
      name: `${name}: ${title}`,
      run: async () => {
        const harness = createHarness();
        let failed = true;
        try {
          await body(harness);
          failed = false;
        } finally {
          // A cleanup error must not hide the case's own failure.
          await (failed ? harness.dispose().catch(() => undefined) : harness.dispose());
        }
      },
    })),
  );
}

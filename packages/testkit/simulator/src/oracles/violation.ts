/** Thrown when a check fails. The first violation becomes the run's `failure`. */
export class OracleViolation extends Error {
  /** The name of the failed check. Shrinking uses it to recognise the same failure. */
  readonly oracle: string;
  /** The message without the name of the check. */
  readonly problem: string;

  constructor(oracle: string, problem: string) {
    super(`${oracle}: ${problem}`);
    this.name = "OracleViolation";
    this.oracle = oracle;
    this.problem = problem;
  }
}

/** Returns an error's stack, or its string form if it has none. */
export const getStack = (error: unknown): string =>
  error instanceof Error && error.stack !== undefined ? error.stack : String(error);

/** Returns a thrown violation unchanged, and converts any other error to one named `oracle`. */
export const toViolation = (error: unknown, oracle = "error"): OracleViolation =>
  error instanceof OracleViolation ? error : new OracleViolation(oracle, getStack(error));

/** Runs a check inside a callback of a node or a client, which must not see its exception. */
export function runCheck(record: (violation: OracleViolation) => void, check: () => void): void {
  try {
    check();
  } catch (error) {
    record(toViolation(error));
  }
}

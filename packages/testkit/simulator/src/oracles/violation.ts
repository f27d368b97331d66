/** Thrown when a check fails. The first violation becomes the run's `failure`. */
export class OracleViolation extends Error {
  /** The name of the failed check. Shrinking uses it to recognise the same failure. */
  readonly oracle: string;

  constructor(oracle: string, message: string) {
    super(`${oracle}: ${message}`);
    this.name = "OracleViolation";
    this.oracle = oracle;
  }
}

/** Returns an error's stack, or its string form if it has none. */
export const getStack = (error: unknown): string =>
  error instanceof Error && error.stack !== undefined ? error.stack : String(error);

/** Returns a thrown violation unchanged, and converts any other error to one named `oracle`. */
export const toViolation = (error: unknown, oracle = "error"): OracleViolation =>
  error instanceof OracleViolation ? error : new OracleViolation(oracle, getStack(error));

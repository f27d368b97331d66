import { TestingError } from "./errors.js";

/** Creates the error that this package throws for invalid options. */
export function createOptionsError(
  message: string,
  details: Readonly<Record<string, unknown>>,
): TestingError {
  return new TestingError("OCTOPII_TESTING_INVALID_OPTIONS", message, { details });
}

import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link TestingError}: `OCTOPII_INVALID_ARGUMENT` for invalid options, and
 * - `OCTOPII_TESTING_EVENT_THREW`: A callback threw `cause`. Remedy: Replay the seed in the
 *   message.
 * - `OCTOPII_TESTING_STALLED`: A run has no events left, exceeded a limit, or does not advance in
 *   time. Remedy: Look for a deadlock or a loop, or raise `maxEvents` or `withinMs`.
 * - `OCTOPII_TESTING_STATE`: The call is invalid now, such as a second concurrent run. Remedy:
 *   Correct the order of the calls.
 */
export type TestingErrorCode =
  | "OCTOPII_INVALID_ARGUMENT"
  | "OCTOPII_TESTING_EVENT_THREW"
  | "OCTOPII_TESTING_STALLED"
  | "OCTOPII_TESTING_STATE";

/** The error of this package. Recognise it with {@link isTestingError}. */
export interface TestingError extends CodedError {
  readonly code: TestingErrorCode;
  readonly outcome?: Outcome;
  readonly details?: Readonly<Record<string, unknown>>;
}

/** The class of {@link TestingError}. */
export const TestingError: CodedErrorClass<TestingError> = defineError("TestingError");

/** Tests for a {@link TestingError}, optionally with a given code. Works across package copies. */
export const isTestingError: CodedErrorGuard<TestingError> = defineErrorGuard("TestingError");

/** Creates the error that this package throws for invalid options. */
export function createOptionsError(
  message: string,
  details: Readonly<Record<string, unknown>>,
): TestingError {
  return new TestingError("OCTOPII_INVALID_ARGUMENT", message, { details });
}

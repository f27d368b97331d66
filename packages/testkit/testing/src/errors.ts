import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/** The error codes of the simulation. */
export type TestingErrorCode =
  /** Options are invalid. The message lists all problems. */
  | "OCTOPII_INVALID_ARGUMENT"
  /** A callback threw during a run. `cause` is its error, and the message includes the seed. */
  | "OCTOPII_TESTING_EVENT_THREW"
  /**
   * A run did not reach its goal: no events remain, it exceeded its event limit or virtual time
   * limit, or a callback keeps rescheduling itself with no delay.
   */
  | "OCTOPII_TESTING_STALLED"
  /** The call is invalid in the current state, for example a second concurrent run. */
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

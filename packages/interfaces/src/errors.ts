/**
 * Whether an operation that threw took effect. `failed`: it did not and never will. `unknown`: it
 * may have, so retry it only if it is idempotent.
 */
export type Outcome = "failed" | "unknown";

/**
 * The shape of every expected error that an Octopii package throws. Check `code` instead of using
 * `instanceof`: two copies of a package in one process have different classes but the same codes. A
 * bug in the caller has the same code in every package:
 * - `OCTOPII_INVALID_ARGUMENT`: An argument is invalid, or an option is unknown. Remedy: Correct
 *   the call that the message names.
 */
export interface CodedError extends Error {
  /** Stable across releases: `OCTOPII_<PACKAGE>_<CONDITION>`. */
  readonly code: string;
  /** Present for operations that can take effect despite the error. */
  readonly outcome?: Outcome;
  /** Machine-readable context, such as the file and offset of a corrupt record. */
  readonly details?: Readonly<Record<string, unknown>>;
}

/** The optional third constructor argument of an Octopii error. */
export interface CodedErrorOptions {
  /** The underlying error. */
  readonly cause?: unknown;
  readonly outcome?: Outcome;
  readonly details?: Readonly<Record<string, unknown>>;
}

/** The constructor of a package's error class. */
export interface CodedErrorClass<
  Instance extends CodedError,
  Rest extends unknown[] = [options?: CodedErrorOptions],
> {
  new (code: Instance["code"], message: string, ...rest: Rest): Instance;
  readonly prototype: Instance;
}

/**
 * Tests whether `error` belongs to a package's error class and, if `code` is given, has that code.
 * Unlike `instanceof`, it also matches errors from another copy of the package.
 */
export type CodedErrorGuard<Instance extends CodedError> = (
  error: unknown,
  code?: Instance["code"],
) => error is Instance;

/** An option that failed validation. Errors list these in `details.invalidOptions`. */
export interface InvalidOption {
  /** The option's name, or its path if it is nested: `shippingLane.chunkBytes`. */
  readonly option: string;
  /** Continues a sentence that starts with the name: "must be a positive integer, not 0". */
  readonly reason: string;
  /** Set if no option has this name. */
  readonly isUnknown?: true;
}

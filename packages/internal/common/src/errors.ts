import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
} from "@octopii/interfaces";
import { describeFields } from "./describe-fields.ts";
import { isObject, objectOrEmpty } from "./is-object.ts";

/**
 * Creates the error class of a package.
 * @param defaults - Used when the constructor gets no `outcome` or `details`. Without a default,
 * the property is absent.
 */
export function defineError<Instance extends CodedError>(
  name: string,
  defaults: Pick<CodedErrorOptions, "outcome" | "details"> = {},
): CodedErrorClass<Instance> {
  class DefinedError extends Error {
    constructor(code: string, message: string, options: CodedErrorOptions = {}) {
      super(message, options.cause === undefined ? undefined : { cause: options.cause });
      const outcome = options.outcome ?? defaults.outcome;
      const details = options.details ?? (defaults.details && { ...defaults.details });
      Object.assign(this, { name, code }, outcome && { outcome }, details && { details });
    }
  }
  Object.defineProperty(DefinedError, "name", { value: name });
  return DefinedError as unknown as CodedErrorClass<Instance>;
}

/**
 * Creates a type guard for the error class called `name`. Unlike `instanceof`, it also matches
 * errors from another copy of the package.
 */
export function defineErrorGuard<Instance extends CodedError>(
  name: string,
): CodedErrorGuard<Instance> {
  return (error, code): error is Instance =>
    error instanceof Error &&
    error.name === name &&
    (code === undefined || getErrorCode(error) === code);
}

/**
 * Copies an error of any class, with another outcome, cause or details. The original stays
 * unchanged, because several calls may be rejected with one error.
 */
export function copyError<Original extends Error>(
  error: Original,
  { cause = error.cause, ...fields }: CodedErrorOptions,
): Original {
  const copy = new Error(error.message, cause === undefined ? undefined : { cause });
  Object.assign(copy, error, { stack: error.stack }, fields);
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(error));
}

/** Returns the `code` property of a thrown value, such as `ENOENT`, or `undefined`. */
export function getErrorCode(error: unknown): unknown {
  return (error as { readonly code?: unknown } | null | undefined)?.code;
}

/** Returns the remedy, without a full stop, if Node's permission model denied a file operation. */
export function findPermissionRemedy(error: unknown): string | undefined {
  if (getErrorCode(error) !== "ERR_ACCESS_DENIED") return undefined;
  return "Start Node.js without --permission, which disables fsync";
}

/**
 * Returns the message of a thrown value. An object without a message or a string form of its own is
 * described by its fields, on one line.
 */
export function getErrorMessage(error: unknown): string {
  try {
    return readMessage(error);
  } catch {
    // A getter, a proxy or `toString` has thrown. Callers are already handling a failure.
    return unreadableMessage;
  }
}

const unreadableMessage = "The thrown value cannot be converted to a string.";

function readMessage(error: unknown): string {
  if (error instanceof Error) return error.message;
  if (!isObject(error)) return String(error);
  // The other fields of an error from a library can hold a request with its credentials.
  if (typeof error.message === "string" && error.message !== "") return error.message;
  const { toString: toText } = error;
  const text: unknown = typeof toText === "function" && !Array.isArray(error) && toText.call(error);
  return typeof text === "string" && !text.startsWith("[object ") ? text : describeFields(error);
}

/** Bounds {@link describeCause}, because a chain of causes can be cyclic. */
const maxCauses = 8;

/**
 * Describes a thrown value and its causes in one clause, for use inside another message. Includes
 * system error codes such as `ENOSPC`, and omits text that an outer message already contains.
 */
export function describeCause(error: unknown): string {
  try {
    return joinCauses(error);
  } catch {
    // Callers put the description inside a sentence, so it has no full stop.
    return unreadableMessage.slice(0, -1);
  }
}

/** Bound {@link listAggregated}, because an `AggregateError` can be large or contain itself. */
const maxAggregated = 5;
const maxAggregateDepth = 2;

/** Describes the errors inside an `AggregateError`. Returns "" for any other value. */
function listAggregated(error: unknown, depth: number): string {
  if (!(error instanceof AggregateError) || depth === maxAggregateDepth) return "";
  const errors: unknown[] = Array.isArray(error.errors) ? error.errors : [];
  const listed = errors.slice(0, maxAggregated).map((one) => joinCauses(one, depth + 1));
  if (errors.length > maxAggregated) listed.push(`and ${errors.length - maxAggregated} more`);
  return listed.length === 0 ? "" : `[${listed.join("; ")}]`;
}

function joinCauses(error: unknown, depth = 0): string {
  const parts: string[] = [];
  let current = error;
  for (let count = 0; count < maxCauses && current !== undefined; count++) {
    const { message, code, cause } = objectOrEmpty(current);
    // The code and the cause are added separately, so an object that has nothing else has no text.
    const isBare =
      isObject(current) &&
      typeof message !== "string" &&
      Object.keys(current).every(
        (key) => key === "cause" || (key === "code" && isSystemCode(code)),
      );
    const clause = isBare ? "" : String(getErrorMessage(current)).replace(/\.$/, "");
    const own = isSystemCode(code) && !clause.includes(code) ? [code, clause] : [clause];
    for (const part of [...own, listAggregated(current, depth)])
      if (part !== "" && !parts.some((outer) => outer.includes(part))) parts.push(part);
    current = cause;
  }
  return parts.join(": ") || "unknown error";
}

/** A decoder has refused the format of intact data, which another release has written. */
export class UnknownFormatError extends Error {
  override readonly name = "UnknownFormatError";
}

/**
 * Whether an error or one of its causes is an {@link UnknownFormatError}. Each package bundles its
 * own copy of the class, so this tests the name.
 */
export function isUnknownFormat(error: unknown): boolean {
  let current = error;
  for (let count = 0; count < maxCauses && isObject(current); count++) {
    if (current.name === "UnknownFormatError") return true;
    current = current.cause;
  }
  return false;
}

/**
 * Returns the message of a thrown value, followed by its root cause unless the message already
 * contains it. An `AggregateError` is followed by its errors. Use it where only text is passed on,
 * as in a log line or an RPC response.
 */
export function getMessageWithCause(error: unknown): string {
  if (error instanceof AggregateError) return describeCause(error);
  const message = getErrorMessage(error);
  let root = error;
  for (let count = 0; count < maxCauses; count++) {
    if (!isObject(root) || root instanceof AggregateError || !(root.cause instanceof Error)) break;
    root = root.cause;
  }
  const code = getErrorCode(root);
  const cause = describeCause(root);
  const isNamed = message.includes(cause) || (isSystemCode(code) && message.includes(code));
  return root === error || isNamed ? message : `${message} Cause: ${cause}.`;
}

function isSystemCode(code: unknown): code is string {
  return typeof code === "string" && /^E[A-Z0-9]+$/.test(code);
}

/** Returns a `catch` handler that maps ENOENT to `value`. */
export const ifMissing =
  <T>(value: T) =>
  (error: unknown): T => {
    if (getErrorCode(error) === "ENOENT") return value;
    throw error;
  };

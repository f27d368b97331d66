import { getErrorCode } from "@octopii/common";
import { isCoreError } from "@octopii/core/client";
import type { FailureLog } from "@octopii/machine-common";
import { isStoreError, StoreError, type StoreErrorCode } from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";

/**
 * Logs the failure of a call if it is unexpected, and returns the error for the caller and for the
 * replicated log. Every error of a command or a query must pass through it once.
 */
export type FilterFailure = (error: unknown, kind: "commands" | "queries", name: string) => unknown;

/**
 * The refusals whose texts or details can quote a row's key or value, with the words that replace
 * them. A schema's issues do so too, even in their paths, since the keys of a record are data.
 */
const quotingCodes: Partial<Record<StoreErrorCode, string>> = {
  OCTOPII_STORE_INVALID_VALUE: "used an invalid key or value",
  OCTOPII_INVALID_INPUT: "passed invalid input to a job, a timer or a module",
  OCTOPII_STORE_INDEX_NOT_READY: "needs an index that cannot be built",
};

/** The errors that left an application's handler, which may have passed them any stored value. */
const fromHandlers = new WeakSet<object>();

/** Notes an error that a handler threw after its own input was accepted. */
export function noteHandlerError(error: unknown): void {
  if (isStoreError(error)) fromHandlers.add(error);
}

/** Whether an error is about what the caller sent, or is a refusal that quotes no data. */
function isForCaller(error: StoreError, name: string): boolean {
  const { code, details, cause } = error;
  // A built-in call, such as `jobs.list()`, checks only the arguments of its caller.
  const isOfBuiltIn = name[0] === "$" && !fromHandlers.has(error);
  switch (code) {
    case "OCTOPII_HANDLER_FAILED":
      return isOfBuiltIn && getErrorCode(cause) === "OCTOPII_INVALID_ARGUMENT";
    case "OCTOPII_STORE_INVALID_VALUE":
      // A cursor comes from the caller, who can start again. Its error does not quote it.
      return isOfBuiltIn || details.option === "cursor";
    case "OCTOPII_INVALID_INPUT":
      return !fromHandlers.has(error);
    case "OCTOPII_STORE_INDEX_NOT_READY":
      return isOfBuiltIn || details.state !== "failed";
    default:
      return true;
  }
}

/** Returns the function that keeps the text of unexpected errors on this node. */
export function createFailureFilter(failures: FailureLog): FilterFailure {
  return (error, kind, name) => {
    if (isRejection(error) || isCoreError(error)) return error;
    const own = isStoreError(error) ? error : undefined;
    if (own !== undefined && isForCaller(own, name)) return error;
    const code = own?.code ?? "OCTOPII_HANDLER_FAILED";
    if (failures.reveals) {
      // The caller gets the whole text, but only the log can show where a handler threw.
      if (code === "OCTOPII_HANDLER_FAILED") failures.report(`${kind}.${name}`, error);
      return error;
    }
    const { text, options } = failures.report(`${kind}.${name}`, error);
    const subject = `${kind === "commands" ? "Command" : "Query"} ${name}`;
    const message = `${subject} ${quotingCodes[code] ?? "failed"}, and changed nothing. ${text}`;
    const { table, index, state } = own?.details ?? {};
    const ofIndex = code === "OCTOPII_STORE_INDEX_NOT_READY" && { table, index, state };
    return new StoreError(code, message, { details: { ...ofIndex, ...options.details } });
  };
}

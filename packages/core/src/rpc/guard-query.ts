import type { RpcContext } from "@octopii/rpc";
import { createUnansweredError, type QueryMetadata } from "../protocol/query-metadata.js";
import { CoreError } from "../types/errors.js";
import type { ScreenHooks } from "../types/screened.js";
import { isForwarded } from "./forwarder.js";

/** @throws {CoreError} `TIMEOUT` if the query may have hung a member, and cannot be guarded. */
export function expectRepeatable(canRepeat: boolean, remote?: RpcContext): void {
  if (canRepeat || remote === undefined) return;
  const { unanswered }: QueryMetadata = remote.metadata;
  if (unanswered !== undefined) throw createUnansweredError();
}

/**
 * Runs `query`, under the guard if its caller requests that. A forwarded query is always guarded,
 * because its sender retries it on each new leader.
 * @throws {CoreError} `HANDLER_FAILED` if the guard has terminated it.
 */
export function guardQuery<Result>(
  hooks: ScreenHooks | undefined,
  remote: RpcContext | undefined,
  query: () => Result,
): Result {
  if (hooks === undefined || remote === undefined) return query();
  const { guarded }: QueryMetadata = remote.metadata;
  if (guarded === undefined && !isForwarded(remote)) return query();
  let outcome!: { readonly result: Result } | { readonly error: unknown };
  const failure = hooks.runGuarded(() => {
    try {
      outcome = { result: query() };
    } catch (error) {
      outcome = { error };
    }
  });
  if (failure !== null)
    throw new CoreError("OCTOPII_HANDLER_FAILED", `The query was stopped. ${failure.message}`);
  if ("error" in outcome) throw outcome.error;
  return outcome.result;
}

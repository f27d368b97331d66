import { createHash } from "node:crypto";
import type { Clock } from "@octopii/interfaces";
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

/** A forwarded query is always guarded, because its sender retries it on each new leader. */
export function needsGuard(remote: RpcContext): boolean {
  const { guarded }: QueryMetadata = remote.metadata;
  return guarded !== undefined || isForwarded(remote);
}

/** How long a stopped query is refused. Each stop takes a second, so few are remembered. */
const refusalMs = 10_000;

const hashRequest = (request: Uint8Array): string =>
  createHash("sha256").update(request).digest("base64");

/**
 * Runs typed queries under the guard. Many callers may follow one query that has begun to hang.
 * Each would block the node for a second, so a query that was just stopped fails without running.
 */
export class QueryGuard {
  readonly #clock: Clock;
  readonly #stopped = new Map<string, { readonly message: string; readonly until: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws {CoreError} `HANDLER_FAILED` if the guard has stopped the query, now or recently. */
  run<Result>(hooks: ScreenHooks, request: Uint8Array, query: () => Result): Result {
    for (const [key, { until }] of this.#stopped)
      if (this.#clock.now() >= until) this.#stopped.delete(key);
    const stopped = this.#stopped.size > 0 ? this.#stopped.get(hashRequest(request)) : undefined;
    if (stopped !== undefined) throw new CoreError("OCTOPII_HANDLER_FAILED", stopped.message);
    let outcome!: { readonly result: Result } | { readonly error: unknown };
    const failure = hooks.runGuarded(() => {
      try {
        outcome = { result: query() };
      } catch (error) {
        outcome = { error };
      }
    });
    if (failure !== null) {
      const message = `The query was stopped. ${failure.message}`;
      this.#stopped.set(hashRequest(request), { message, until: this.#clock.now() + refusalMs });
      throw new CoreError("OCTOPII_HANDLER_FAILED", message);
    }
    if ("error" in outcome) throw outcome.error;
    return outcome.result;
  }
}

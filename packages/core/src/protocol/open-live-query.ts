import { aSignal, aString, checkOptions, copyBytes, onAbort, oneOf } from "@octopii/common";
import type { LiveOptions } from "../types/call-options.js";
import { findBytesError, isCoreError } from "../types/errors.js";
import { isRetryable } from "./error-mapping.js";

/** The signal aborts with the caller's, and at `return()`. */
export type OpenLiveOptions = LiveOptions & { readonly signal: AbortSignal };

/** Checks and copies the arguments of a node's or a client's `live()`, and returns its iterator. */
export function openLiveQuery(
  request: Uint8Array,
  options: LiveOptions,
  generate: (request: Uint8Array, options: OpenLiveOptions) => AsyncGenerator<Uint8Array, void>,
): AsyncIterableIterator<Uint8Array> {
  checkOptions("live()", options, {
    signal: aSignal,
    stateMachine: aString,
    consistency: oneOf("linearizable", "lease", "stale"),
  });
  const invalid = findBytesError("The query", request);
  if (invalid !== null) throw invalid;
  // The generator starts at its first `next()`, when the caller may have reused the arguments.
  return abortOnReturn(options.signal, (signal) =>
    generate(copyBytes(request), { ...options, signal }),
  );
}

/**
 * A generator queues `return()` behind a pending `next()`, so one whose result never changes
 * would outlive its consumer. The returned iterator therefore aborts the generator first.
 * @param signal - Has a listener only during `next()`, so it does not retain an unused iterator.
 */
function abortOnReturn(
  signal: AbortSignal | undefined,
  generate: (signal: AbortSignal) => AsyncGenerator<Uint8Array, void>,
): AsyncIterableIterator<Uint8Array> {
  const controller = new AbortController();
  const results = generate(controller.signal);
  let hasReturned = false;
  return {
    async next() {
      if (signal?.aborted) controller.abort(signal.reason);
      const stopListening = onAbort(signal, (reason) => controller.abort(reason));
      try {
        return await results.next();
      } catch (error) {
        if (hasReturned) return { done: true, value: undefined };
        throw error;
      } finally {
        stopListening();
      }
    },
    return() {
      hasReturned = true;
      controller.abort();
      return results.return();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/**
 * A halt affects every replica at once. If their live queries threw, the processes could all exit
 * before an operator has skipped the entry. A live query therefore outlasts a halt, as it does an
 * outage. A joining node is not a member until it has applied its own addition.
 */
export const isTemporary = (error: unknown): boolean =>
  isRetryable(error, true) ||
  isCoreError(error, "OCTOPII_HALTED") ||
  isCoreError(error, "OCTOPII_NOT_MEMBER");

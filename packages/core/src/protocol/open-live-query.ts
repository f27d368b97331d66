import {
  aSignal,
  aString,
  checkOptions,
  copyBytes,
  createArgumentError,
  findBytesError,
  linkSignals,
  oneOf,
  orAborted,
} from "@octopii/common";
import type { Clock, Logger } from "@octopii/interfaces";
import type { LiveOptions } from "../types/call-options.ts";
import { isCoreError } from "../types/errors.ts";
import { getOutcome, isRetryable } from "./error-mapping.ts";
import { fingerprint, isUnansweredError } from "./query-metadata.ts";
import type { RetryTimers } from "./retry-timers.ts";

const retryDelayMs = 50;

/** A wait for a live query's next result. */
export interface LiveRead {
  readonly request: Uint8Array;
  /** The signal aborts with the caller's, and at `return()`. */
  readonly options: LiveOptions & { readonly signal: AbortSignal };
  /** The fingerprint of the result to ignore, or empty. */
  readonly known: string;
  readonly isFirst: boolean;
  /** Whether a member was lost since the last result, perhaps because of this query. */
  readonly isResent: boolean;
}

/** A node or a client. */
export interface LiveSource {
  readonly clock: Clock;
  readonly logger: Logger | undefined;
  readonly retryTimers: RetryTimers;
  readonly requestTimeoutMs: number;
  /** Counts the waits for a result, during which a client keeps its process alive. */
  readonly hold?: { begin(): void; end(): void };
  isStopped(): boolean;
}

/** Checks and copies the arguments of a node's or a client's `live()`, and returns its iterator. */
export function openLiveQuery(
  request: Uint8Array,
  options: LiveOptions,
  source: LiveSource,
  read: (next: LiveRead) => Promise<Uint8Array>,
): AsyncIterableIterator<Uint8Array> & AsyncDisposable {
  checkOptions("live()", options, {
    signal: aSignal,
    stateMachine: aString,
    consistency: oneOf("linearizable", "lease", "stale"),
  });
  const invalid = findBytesError("The query", request);
  if (invalid !== null) throw invalid;
  const { signal } = options;
  // A generator queues `return()` behind a pending `next()`, so one whose result never changes
  // would outlive its consumer. The returned iterator therefore aborts the generator first.
  const controller = new AbortController();
  // The generator starts at its first `next()`, when the caller may have reused the arguments.
  const copied = { ...options, signal: controller.signal };
  const results = generateResults(copyBytes(request), copied, source, read);
  let isEnded = false;
  return createLiveIterator(
    async () => {
      // The signal has a listener only during `next()`, so it does not retain an unused iterator.
      const stopListening = linkSignals(controller, signal);
      source.hold?.begin();
      try {
        return await results.next();
      } catch (error) {
        if (isEnded) return { done: true, value: undefined };
        throw error;
      } finally {
        source.hold?.end();
        stopListening();
      }
    },
    () => {
      isEnded = true;
      controller.abort();
      return results.return();
    },
  );
}

/**
 * Reads only while the consumer waits for a result. A slow or abandoned consumer therefore holds no
 * lock, listener or backlog. Retries without a deadline, and warns once after `requestTimeoutMs`.
 */
async function* generateResults(
  request: Uint8Array,
  options: LiveRead["options"],
  { clock, logger, retryTimers, requestTimeoutMs, isStopped }: LiveSource,
  read: (next: LiveRead) => Promise<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  let last = "";
  let isResent = false;
  let warnAt: number | null = null;
  while (!isStopped()) {
    options.signal.throwIfAborted();
    try {
      if (warnAt !== null) await retryTimers.sleep(retryDelayMs, options.signal);
      // After an error, even an unchanged result is requested, because it shows the recovery.
      const known = warnAt === null ? last : "";
      const reading = read({ request, options, known, isFirst: last === "", isResent });
      const result = await orAborted(reading, options.signal);
      const previous = last;
      last = fingerprint(result);
      isResent = false;
      warnAt = null;
      if (last !== previous) yield copyBytes(result);
    } catch (error) {
      if (isStopped()) return;
      if (!isTemporary(error)) throw error;
      isResent ||= getOutcome(error) === "unknown" || isUnansweredError(error);
      warnAt ??= clock.now() + requestTimeoutMs;
      if (clock.now() < warnAt) continue;
      warnAt = Infinity;
      logger?.warn({ error }, "Live query cannot read the state; retrying");
    }
  }
}

/**
 * Returns an iterator that calls `stop` at `return()` and when `read` fails. A later loop would end
 * at once, as if the node had closed, so a loop that follows an ended loop or an error is refused.
 * A cleanup may call `return()` before a slow consumer has started, so that first loop just ends.
 */
export function createLiveIterator<Result>(
  read: () => Promise<IteratorResult<Result>>,
  stop: () => unknown,
): AsyncIterableIterator<Result> & AsyncDisposable {
  let hasLooped = false;
  let isSpent = false;
  const close = async (): Promise<void> => {
    if (hasLooped) isSpent = true;
    await stop();
  };
  return {
    async next() {
      try {
        return await read();
      } catch (error) {
        isSpent = true;
        await stop();
        throw error;
      }
    },
    async return() {
      await close();
      return { done: true, value: undefined };
    },
    [Symbol.asyncDispose]: close,
    [Symbol.asyncIterator]() {
      if (isSpent) {
        const problem = "an earlier loop or an error has ended this query";
        throw createArgumentError("live()", `${problem}. Call live() again`);
      }
      hasLooped = true;
      return this;
    },
  };
}

/**
 * A halt affects every replica at once. If their live queries threw, the processes could all exit
 * before an operator has skipped the entry. A live query therefore outlasts a halt, as it does an
 * outage. A joining node is not a member until it has applied its own addition.
 */
const isTemporary = (error: unknown): boolean =>
  isRetryable(error, true) ||
  isCoreError(error, "OCTOPII_HALTED") ||
  isCoreError(error, "OCTOPII_NOT_MEMBER");

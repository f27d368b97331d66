import { onAbort, orAborted } from "@octopii/common";
import type { Clock, Logger } from "@octopii/interfaces";
import type { Channel } from "@octopii/rpc/channel";
import {
  maxPositionPollMs,
  positionMethod,
  queryMethod,
  staleQueryMethod,
} from "../protocol/methods.js";
import { isTemporary, type OpenLiveOptions } from "../protocol/open-live-query.js";
import {
  createUnansweredError,
  decodeIfChanged,
  guarded,
  hashResult,
} from "../protocol/query-metadata.js";
import { maxCallTimeoutMs } from "../protocol/retry.js";
import type { RetryTimers } from "../protocol/retry-timers.js";
import { isCoreError } from "../types/errors.js";

/** Further queries wait in the client, which leaves the connection's capacity to commands. */
const maxRunningQueries = 16;
/** The minimum time between polls, and so between the runs of one query. */
const intervalMs = 50;
/** Even a guarded query blocks each member for a second, so it must not move on forever. */
const maxUnansweredRuns = 3;

interface Read {
  readonly position: string;
  /** Null if it has not changed. */
  readonly result: Uint8Array | null;
}

interface LiveSettings {
  readonly clock: Clock;
  readonly logger: Logger | undefined;
  readonly connectTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

/**
 * The live queries of one client. Each notes a member's position, runs a linearizable query, and
 * waits for another position. The query reflects at least the noted position, so no change is
 * missed. It also reflects every earlier result, on whichever member it runs. Positions are only
 * compared for equality, so nothing waits for an index that a restored cluster has lost.
 *
 * The wait is a call of its own, which all queries share. It runs no handler, so it can always move
 * to another member. A member keeps nothing between calls.
 *
 * Every run requests the guard. A client cannot know whether the same query, sent by another
 * client, has just stopped a member.
 */
export class LiveQueries {
  readonly #channel: Channel;
  readonly #timers: RetryTimers;
  readonly #settings: LiveSettings;
  /** Starts each query that waits because of {@link maxRunningQueries}, oldest first. */
  readonly #queue = new Set<() => void>();
  #runningCount = 0;
  /** Null until a member has responded, and again after an unanswered query. */
  #position: string | null = null;
  #canRepeat = false;
  #polling: Promise<void> | null = null;
  #nextPollAt = Number.NEGATIVE_INFINITY;

  constructor(channel: Channel, timers: RetryTimers, settings: LiveSettings) {
    this.#channel = channel;
    this.#timers = timers;
    this.#settings = settings;
  }

  /** Makes calls only while the consumer waits for a result. Ends when the client closes. */
  async *follow(request: Uint8Array, options: OpenLiveOptions): AsyncGenerator<Uint8Array, void> {
    let isStale = options.consistency === "stale";
    let knownHash = "";
    let seen: string | null = null;
    try {
      for (;;) {
        const query = () => this.#query(request, options, isStale, knownHash);
        const { position, result }: Read = await this.#readAfter(seen, query, options.signal);
        // A stale result may be older than the position, so a linearizable query follows at once.
        if (!isStale) seen = position;
        isStale = false;
        if (result === null) continue;
        knownHash = hashResult(result);
        yield result;
      }
    } catch (error) {
      if (!isCoreError(error, "OCTOPII_CLOSED")) throw error;
    }
  }

  /** Runs `query` once the position is not `seen`. Retries without a deadline, and warns once. */
  async #readAfter(
    seen: string | null,
    query: () => Promise<Uint8Array | null>,
    signal: AbortSignal,
  ): Promise<Read> {
    const { clock, logger, requestTimeoutMs } = this.#settings;
    let unansweredRuns = 0;
    let warnAt: number | null = null;
    for (;;) {
      signal.throwIfAborted();
      const position = this.#position;
      const isDue = position !== null && position !== seen;
      try {
        if (isDue) return { position, result: await query() };
        this.#polling ??= this.#poll().finally(() => {
          this.#polling = null;
        });
        await orAborted(this.#polling, signal);
        warnAt = null;
      } catch (error) {
        if (signal.aborted || !isTemporary(error)) throw error;
        if (isDue && isCoreError(error, "OCTOPII_TIMEOUT")) {
          this.#position = null;
          unansweredRuns++;
          if (!this.#canRepeat || unansweredRuns === maxUnansweredRuns)
            throw createUnansweredError(error);
        }
        warnAt ??= clock.now() + requestTimeoutMs;
        if (clock.now() >= warnAt) {
          warnAt = Number.POSITIVE_INFINITY;
          logger?.warn({ error }, "Live query cannot read the state; retrying");
        }
        await this.#timers.sleep(intervalMs, signal);
      }
    }
  }

  async #poll(): Promise<void> {
    const { clock, connectTimeoutMs } = this.#settings;
    const delayMs = Math.ceil(this.#nextPollAt - clock.now());
    if (delayMs > 0) await this.#timers.sleep(delayMs, undefined);
    this.#nextPollAt = clock.now() + intervalMs;
    // The channel takes a member for silent after `connectTimeoutMs`.
    const waitMs = Math.min(connectTimeoutMs / 2, maxPositionPollMs);
    const poll = { known: this.#position, waitMs };
    const report = await this.#channel.call(positionMethod, poll, this.#getLimits(0));
    this.#position = report.position;
    this.#canRepeat = report.canRepeat;
  }

  /** Returns null if the result still has `knownHash`. */
  async #query(
    request: Uint8Array,
    { signal, stateMachine }: OpenLiveOptions,
    isStale: boolean,
    knownHash: string,
  ): Promise<Uint8Array | null> {
    const method = isStale ? staleQueryMethod : queryMethod;
    const metadata = { ...guarded, knownHash, ...(stateMachine && { stateMachine }) };
    const options = { ...this.#getLimits(this.#settings.requestTimeoutMs), signal, metadata };
    if (this.#runningCount < maxRunningQueries) this.#runningCount++;
    else await this.#waitInQueue(signal);
    try {
      return decodeIfChanged(await this.#channel.call(method, request, options));
    } finally {
      const [startNext] = this.#queue;
      if (startNext === undefined) this.#runningCount--;
      else startNext();
    }
  }

  #waitInQueue(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#queue.delete(start);
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, (reason) => {
        this.#queue.delete(start);
        reject(reason);
      });
      this.#queue.add(start);
    });
  }

  /** Each call is one attempt with time for a dial, so a timeout means that a member is silent. */
  #getLimits(minTimeoutMs: number) {
    const timeoutMs = Math.max(minTimeoutMs, 2 * this.#settings.connectTimeoutMs);
    return { timeoutMs: Math.min(timeoutMs, maxCallTimeoutMs), idempotent: true, retry: false };
  }
}

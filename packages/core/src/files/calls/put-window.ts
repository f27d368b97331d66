import { onAbort } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";

/** The initial and smallest window. A link of 1 Mbit/s sends it in a quarter of a second. */
const minWindowBytes = 32 * 1024;
export const maxWindowBytes: number = 16 * 1024 * 1024;
/** On a long link, puts may delay each other by this part of a lone put's time, up to a limit. */
const queueShare = 0.75;
const maxQueueMs = 300;
/** One round trip multiplies the window by at most one more than this. */
const maxGain = 7;
/** After this long without a put, the window starts again, because the link may have changed. */
const maxIdleMs = 5_000;

/** One put's share of a {@link PutWindow}. */
export interface Turn {
  readonly bytes: number;
  /** Records that a majority has those bytes, which lets further puts begin. */
  confirm(): void;
  /** Call it once, when the put has ended. */
  end(): void;
}

interface PutWindowLimits {
  readonly maxPuts: number;
  /** The time by which puts may delay each other on any link. */
  readonly minQueueMs: number;
  readonly getMaxBytes?: () => number;
}

/**
 * Admits puts in order, while their bytes fit in what the cluster stores in about a round trip.
 * Any more would only wait in the log or on the link, where commands cannot overtake them.
 *
 * The window follows the time until a majority has a put's bytes, like TCP Vegas. It grows while
 * puts wait and that time stays near the shortest one, and otherwise shrinks.
 */
export class PutWindow {
  /** The puts that have a turn. */
  runningCount = 0;
  readonly #clock: Clock;
  readonly #limits: PutWindowLimits;
  readonly #waiters = new Set<() => void>();
  #windowBytes = minWindowBytes;
  #inFlightBytes = 0;
  #baseMs = Infinity;
  #last = { bytes: 0, elapsedMs: 0, endedAt: -Infinity };

  constructor(clock: Clock, limits: PutWindowLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** The puts that have a turn or wait for one. */
  get count(): number {
    return this.runningCount + this.#waiters.size;
  }

  /** Whether a put of `bytes` would take at most `limitMs` at the rate of the last one. */
  isFasterThan(bytes: number, limitMs: number): boolean {
    const last = this.#last;
    return !this.#isStale && bytes * last.elapsedMs < limitMs * last.bytes;
  }

  /** Returns undefined if the put must wait. */
  tryAdmit(bytes: number): Turn | undefined {
    if (this.#isStale) {
      this.#windowBytes = minWindowBytes;
      this.#last = { bytes: 0, elapsedMs: 0, endedAt: -Infinity };
    }
    return this.#waiters.size === 0 && this.#hasRoom ? this.#begin(bytes) : undefined;
  }

  /** Call it after {@link tryAdmit} has failed. Rejects with the signal's reason. */
  wait(bytes: number, signal: AbortSignal): Promise<Turn> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const unsubscribe = onAbort(signal, (reason) => {
        this.#waiters.delete(admit);
        unsubscribe();
        reject(reason);
      });
      const admit = (): void => {
        unsubscribe();
        resolve(this.#begin(bytes));
      };
      this.#waiters.add(admit);
    });
  }

  get #isStale(): boolean {
    return this.runningCount === 0 && this.#clock.now() - this.#last.endedAt > maxIdleMs;
  }

  get #hasRoom(): boolean {
    return this.runningCount < this.#limits.maxPuts && this.#inFlightBytes < this.#windowBytes;
  }

  #begin(bytes: number): Turn {
    const startedAt = this.#clock.now();
    const isProbe = this.#windowBytes <= Math.max(minWindowBytes, bytes);
    let heldBytes = bytes;
    const release = (): void => {
      this.#inFlightBytes -= heldBytes;
      heldBytes = 0;
      for (const admit of this.#waiters) {
        if (!this.#hasRoom) return;
        this.#waiters.delete(admit);
        admit();
      }
    };
    this.runningCount++;
    this.#inFlightBytes += bytes;
    const queuedBytes = this.#inFlightBytes;
    return {
      bytes,
      confirm: () => {
        if (heldBytes === 0) return;
        this.#resize(bytes, queuedBytes, startedAt, isProbe);
        release();
      },
      end: () => {
        this.runningCount--;
        release();
      },
    };
  }

  /**
   * @param queuedBytes - The bytes in flight when the put began, including its own.
   * @param isProbe - Whether the window was too small to delay the put.
   */
  #resize(bytes: number, queuedBytes: number, startedAt: number, isProbe: boolean): void {
    const { maxPuts, minQueueMs, getMaxBytes } = this.#limits;
    const endedAt = this.#clock.now();
    const elapsedMs = endedAt - startedAt;
    this.#last = { bytes, elapsedMs, endedAt };
    // A probe also raises the base, because a new leader may be further away.
    if (isProbe || elapsedMs < this.#baseMs) this.#baseMs = elapsedMs;
    const queueMs = Math.max(minQueueMs, Math.min(queueShare * this.#baseMs, maxQueueMs));
    const targetMs = this.#baseMs + queueMs;
    // Over one round trip, this scales the window to the size at which puts take the target time.
    let gain = Math.max(-0.5, Math.min(targetMs / elapsedMs - 1, maxGain));
    // With the limit on the delay alone, an idle link that is very long would take long to fill.
    if (elapsedMs < this.#baseMs + queueMs / 8) gain = Math.max(gain, queueShare);
    const isLimiting = this.#waiters.size > 0 && this.runningCount < maxPuts;
    if (gain > 0 && !isLimiting) return;
    const current = Math.max(this.#windowBytes, bytes);
    // The first puts of a burst are fast because little was ahead of them. Their gains would add up
    // to more than the link carries, so each may only scale the bytes that it has really seen.
    const wanted = Math.min(current + gain * bytes, Math.max(current, (1 + gain) * queuedBytes));
    const maxBytes = Math.min(maxWindowBytes, getMaxBytes?.() ?? Infinity);
    this.#windowBytes = Math.max(minWindowBytes, Math.min(wanted, maxBytes));
  }
}

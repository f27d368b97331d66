import type { Clock } from "@octopii/interfaces";

const minWindowBytes = 64 * 1024;
const maxWindowBytes = 8 * 1024 * 1024;
/** How much longer than the fastest one a confirmation may take before the window shrinks. */
const maxQueueMs = 100;
/** After this long without traffic the window starts again, because the member may now be busy. */
const maxIdleMs = 5_000;

/** The sender whose traffic a {@link FallbackWindow} limits. */
export interface FallbackWindowOwner {
  /** Sends a request behind the traffic so far. Settles with its response or its failure. */
  confirm(): Promise<unknown>;
  /** Called after each confirmation. The owner sends its waiting traffic while there is room. */
  onRoom(): void;
}

/**
 * Limits the bulk traffic that is in flight on a member's shared connection while TCP is down.
 *
 * A busy process reads QUIC more slowly than its load arrives, and the streams and sockets buffer
 * many seconds of that load. Heartbeats would wait behind it, and it could not move to TCP when TCP
 * returns. This window keeps the excess at the sender instead. It doubles while it is full and the
 * member confirms promptly, and halves when a confirmation has waited in a queue.
 */
export class FallbackWindow {
  readonly #clock: Clock;
  readonly #owner: FallbackWindowOwner;
  #windowBytes = minWindowBytes;
  #unconfirmedBytes = 0;
  #isConfirming = false;
  #fastestMs = Number.POSITIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, owner: FallbackWindowOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  /** Whether the owner must wait for `onRoom`. */
  get isFull(): boolean {
    return this.#unconfirmedBytes >= this.#windowBytes;
  }

  recordSent(bytes: number): void {
    const now = this.#clock.now();
    if (now - this.#sentAt > maxIdleMs) {
      this.#windowBytes = minWindowBytes;
      this.#fastestMs = Number.POSITIVE_INFINITY;
    }
    this.#sentAt = now;
    this.#unconfirmedBytes += bytes;
    this.#confirmIfDue();
  }

  /** Starts at half of the window, so that a steady sender never waits. */
  #confirmIfDue(): void {
    const bytes = this.#unconfirmedBytes;
    if (this.#isConfirming || bytes < this.#windowBytes / 2) return;
    this.#isConfirming = true;
    const startedAt = this.#clock.now();
    // A failure also frees the bytes, so that the waiting traffic fails with its connection.
    const onSettled = (): void => {
      this.#resize(this.#clock.now() - startedAt);
      this.#unconfirmedBytes -= bytes;
      this.#owner.onRoom();
      this.#isConfirming = false;
      this.#confirmIfDue();
    };
    this.#owner.confirm().then(onSettled, onSettled);
  }

  #resize(elapsedMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, elapsedMs);
    if (elapsedMs > this.#fastestMs + maxQueueMs)
      this.#windowBytes = Math.max(minWindowBytes, this.#windowBytes / 2);
    else if (this.isFull) this.#windowBytes = Math.min(maxWindowBytes, 2 * this.#windowBytes);
  }
}

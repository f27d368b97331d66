import type { Timer } from "@octopii/interfaces";
import type { Endpoint } from "../connection/endpoint.js";

/** A call that expects no large message reserves nothing, so only this many start in one turn. */
const maxStartsPerTurn = 32;
/** A source that takes longer than this may be idle, and loses its reservation. */
const maxReservationMs = 500;
/** How often waiting calls check for memory that other connections have released. */
const pollMs = 100;

/** One call's place in a {@link PullQueue}. */
export interface Pull {
  /** The size of the call's last message if that was large, otherwise 0. Null before the first. */
  expectedBytes: number | null;
  isGranted: boolean;
  /** Called when the call's turn has come. Must not use the writer. */
  wake(): void;
}

/** The state of the server's stream that a {@link PullQueue} depends on. */
export interface PullQueueOwner {
  readonly endpoint: Endpoint;
  /** Updates the endpoint's `memoryBytes`, and returns the size of the queued large messages. */
  measureBacklog(): number;
  /** Resets the streams of slow peers if the memory budget is used up. */
  reclaimMemory(): void;
}

/**
 * Makes the streaming handlers of one RPC stream wait for memory before they produce a message.
 *
 * Each call queues at most one large message, but a thousand calls would exceed the budget, and a
 * message that exists can only be kept or fail its call. So a call that has sent a large message
 * reserves as much again before it pulls the next one, and such calls take turns. Calls with small
 * messages pass them. A call without credit is not in the queue, and an idle source soon loses its
 * reservation, so neither blocks the others.
 */
export class PullQueue {
  readonly #owner: PullQueueOwner;
  readonly #maxMemoryBytes: number;
  /** The waiting calls in order: those that expect a large message, and the others. */
  readonly #large = new Set<Pull>();
  readonly #small = new Set<Pull>();
  /** Oldest first. */
  readonly #reservations = new Map<Pull, { readonly bytes: number; readonly at: number }>();
  #reservedBytes = 0;
  #startsThisTurn = 0;
  #timer: Timer | null = null;

  constructor(owner: PullQueueOwner) {
    this.#owner = owner;
    this.#maxMemoryBytes = owner.endpoint.config.maxMemoryBytes;
  }

  /** Returns whether the call may pull a message now. Otherwise it waits for `wake()`. */
  enter(pull: Pull): boolean {
    if (pull.isGranted) return true;
    if (pull.expectedBytes === 0 && this.#hasRoomForSmall()) return true;
    (pull.expectedBytes ? this.#large : this.#small).add(pull);
    this.serve();
    return pull.isGranted;
  }

  /** Call this once the pulled message is queued, and when the call ends. */
  leave(pull: Pull): void {
    const wasWaiting = this.#large.delete(pull) || this.#small.delete(pull);
    if (!wasWaiting && !pull.isGranted) return;
    pull.isGranted = false;
    this.#release(pull);
    this.serve();
  }

  /** Lets waiting calls pull as far as the memory allows. Call it when a message was written. */
  serve(): void {
    for (const pull of this.#small) {
      if (!this.#hasRoomForSmall() || !this.#countStart()) break;
      this.#small.delete(pull);
      grant(pull);
    }
    for (const pull of this.#large) {
      if (!this.#hasRoomForLarge()) break;
      const bytes = pull.expectedBytes ?? 0;
      this.#reservations.set(pull, { bytes, at: this.#owner.endpoint.clock.now() });
      this.#reservedBytes += bytes;
      this.#large.delete(pull);
      grant(pull);
    }
    if (this.#large.size + this.#small.size > 0)
      this.#timer ??= this.#owner.endpoint.scheduler.setTimer(pollMs, () => this.#poll());
    else {
      this.#timer?.cancel();
      this.#timer = null;
    }
  }

  #poll(): void {
    this.#timer = null;
    const now = this.#owner.endpoint.clock.now();
    for (const [pull, { at }] of this.#reservations)
      if (now - at >= maxReservationMs) this.#release(pull);
    this.#owner.reclaimMemory();
    this.serve();
  }

  #release(pull: Pull): void {
    this.#reservedBytes -= this.#reservations.get(pull)?.bytes ?? 0;
    this.#reservations.delete(pull);
  }

  #countStart(): boolean {
    if (this.#startsThisTurn === maxStartsPerTurn) return false;
    this.#startsThisTurn += 1;
    if (this.#startsThisTurn > 1) return true;
    this.#owner.endpoint.scheduler.nextTurn(() => {
      this.#startsThisTurn = 0;
      this.serve();
    });
    return true;
  }

  /** The next message may be large after all, so this stops short of the limits that fail it. */
  #hasRoomForSmall(): boolean {
    const backlog = this.#owner.measureBacklog();
    if (backlog === 0) return true;
    const max = this.#maxMemoryBytes;
    return backlog < (max * 5) / 16 && this.#owner.endpoint.counters.memoryBytes < (max * 3) / 4;
  }

  /** Above half of the budget, each stream queues only one message, which leaves room for calls. */
  #hasRoomForLarge(): boolean {
    const usedBytes = this.#owner.measureBacklog() + this.#reservedBytes;
    const { memoryBytes } = this.#owner.endpoint.counters;
    const max = this.#maxMemoryBytes;
    if (usedBytes === 0) return memoryBytes < max;
    return usedBytes < max / 16 && memoryBytes + this.#reservedBytes < max / 2;
  }
}

function grant(pull: Pull): void {
  pull.isGranted = true;
  pull.wake();
}

import type { Timer } from "@octopii/interfaces";
import type { Endpoint } from "../connection/endpoint.ts";

/** A call that expects no large message reserves nothing, so only this many start in one turn. */
const maxStartsPerTurn = 32;
/** A source that takes longer than this may be idle, and loses its reservation. */
const maxReservationMs = 500;
/** A source that takes this long for a message counts as slow for its next {@link slowTurns}. */
const slowSourceMs = 100;
/** One turn would not do, because a slow source has its next message ready after a long wait. */
const slowTurns = 8;
/** How often waiting calls check for memory that other connections have released. */
const pollMs = 100;

/** One call's place in a {@link PullQueue}. */
export interface Pull {
  /** The size of the call's last message if that was large, otherwise 0. Null before the first. */
  expectedBytes: number | null;
  /** How many more times the call waits with the slow sources. */
  slowTurns: number;
  isGranted: boolean;
  /** Called when the call's turn has come. Must not use the writer. */
  wake(): void;
}

/** Calls that wait in order for a reservation, and the total that such calls hold. */
interface Line {
  readonly waiting: Set<Pull>;
  reservedBytes: number;
}

interface Reservation {
  readonly line: Line;
  readonly bytes: number;
  readonly at: number;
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
 * reservation, so neither blocks the others. Slow sources, such as subscriptions, hold theirs most
 * of the time, so they have a line of their own, and do not delay each message of a download.
 */
export class PullQueue {
  readonly #owner: PullQueueOwner;
  readonly #maxMemoryBytes: number;
  readonly #fast: Line = { waiting: new Set(), reservedBytes: 0 };
  readonly #slow: Line = { waiting: new Set(), reservedBytes: 0 };
  /** The line that goes first, because the other one has had the last turn. */
  #nextLine: Line = this.#fast;
  /** The waiting calls that expect no large message, in order. */
  readonly #small = new Set<Pull>();
  readonly #reservations = new Map<Pull, Reservation>();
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
    (pull.expectedBytes ? this.#getLine(pull).waiting : this.#small).add(pull);
    this.serve();
    return pull.isGranted;
  }

  /** Call this once the pulled message is queued, and when the call ends. */
  leave(pull: Pull): void {
    const wasWaiting = this.#getLine(pull).waiting.delete(pull) || this.#small.delete(pull);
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
    const first = this.#nextLine;
    this.#serveLine(first);
    this.#serveLine(this.#getOther(first));
    if (this.#fast.waiting.size + this.#slow.waiting.size + this.#small.size > 0)
      this.#timer ??= this.#owner.endpoint.scheduler.setTimer(pollMs, () => this.#poll());
    else {
      this.#timer?.cancel();
      this.#timer = null;
    }
  }

  #getLine(pull: Pull): Line {
    return pull.slowTurns > 0 ? this.#slow : this.#fast;
  }

  #getOther(line: Line): Line {
    return line === this.#fast ? this.#slow : this.#fast;
  }

  #serveLine(line: Line): void {
    for (const pull of line.waiting) {
      if (!this.#hasRoomForLarge(line)) break;
      const bytes = pull.expectedBytes ?? 0;
      this.#reservations.set(pull, { line, bytes, at: this.#owner.endpoint.clock.now() });
      line.reservedBytes += bytes;
      line.waiting.delete(pull);
      this.#nextLine = this.#getOther(line);
      grant(pull);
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
    const reservation = this.#reservations.get(pull);
    if (reservation === undefined) return;
    reservation.line.reservedBytes -= reservation.bytes;
    this.#reservations.delete(pull);
    const wasSlow = this.#owner.endpoint.clock.now() - reservation.at >= slowSourceMs;
    pull.slowTurns = wasSlow ? slowTurns : Math.max(0, pull.slowTurns - 1);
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
  #hasRoomForLarge(line: Line): boolean {
    const backlog = this.#owner.measureBacklog();
    const reservedBytes = this.#fast.reservedBytes + this.#slow.reservedBytes;
    const { memoryBytes } = this.#owner.endpoint.counters;
    const max = this.#maxMemoryBytes;
    if (backlog + reservedBytes === 0) return memoryBytes < max;
    return backlog + line.reservedBytes < max / 16 && memoryBytes + reservedBytes < max / 2;
  }
}

function grant(pull: Pull): void {
  pull.isGranted = true;
  pull.wake();
}

import type { Timer } from "@octopii/interfaces";
import { hashText } from "../random/seed.js";

/**
 * The type of an event in the trace. Created once per type, so that its name is hashed only once.
 */
export interface EventKind {
  readonly name: string;
  readonly hash: number;
}

/** Creates an {@link EventKind}. */
export function createEventKind(name: string): EventKind {
  return { name, hash: hashText(name) };
}

/** The state of a simulated process. */
export type LifetimeState = "running" | "paused" | "dead";

/** The process that an event belongs to, as the event loop sees it. */
export interface EventOwner {
  /** The node name in the trace. */
  readonly name: string;
  readonly nameHash: number;
  readonly state: LifetimeState;
  /** The events that became due while the process was paused, in order. */
  readonly held: SimulatedEvent[];
  /** While the machine is suspended, its events with their remaining delays. Otherwise null. */
  readonly frozen: [delayUs: number, event: SimulatedEvent][] | null;
}

/** The part of the heap that its events use. */
export interface CancellationCounter {
  noteCancelled(): void;
}

/** A scheduled callback. It also serves as the `Timer` that its owner can cancel. */
export class SimulatedEvent implements Timer {
  readonly lifetime: EventOwner;
  readonly kind: EventKind;
  readonly detail: number | string;
  /** True for a `nextTurn` callback, which runs after all events due at the same instant. */
  readonly isTurn: boolean;
  /** Null once the event has run or been cancelled. */
  callback: (() => void) | null;
  readonly #counter: CancellationCounter;

  constructor(
    lifetime: EventOwner,
    kind: EventKind,
    detail: number | string,
    isTurn: boolean,
    callback: () => void,
    counter: CancellationCounter,
  ) {
    this.lifetime = lifetime;
    this.kind = kind;
    this.detail = detail;
    this.isTurn = isTurn;
    this.callback = callback;
    this.#counter = counter;
  }

  cancel(): void {
    if (this.callback === null) return;
    this.callback = null;
    this.#counter.noteCancelled();
  }
}

import type { Timer } from "@octopii/interfaces";

/** The state of a simulated process. */
export type LifetimeState = "running" | "paused" | "dead";

/**
 * The owner of events: one incarnation of a simulated process, or the world itself. Its events are
 * held while it is paused, and discarded when it dies.
 */
export class Lifetime {
  readonly name: string;
  /** The process ID shown in messages, or 0 for the world. */
  readonly pid: number;
  state: LifetimeState = "running";
  /** The events that became due while the process was paused, in order. */
  held: SimulatedEvent[] = [];
  /** While the machine is suspended, its events with their remaining delays. Otherwise null. */
  frozen: [delayUs: number, event: SimulatedEvent][] | null = null;

  constructor(name: string, pid: number) {
    this.name = name;
    this.pid = pid;
  }

  get alive(): boolean {
    return this.state !== "dead";
  }
}

/** A scheduled callback. It also serves as the `Timer` that its owner can cancel. */
export class SimulatedEvent implements Timer {
  readonly lifetime: Lifetime;
  readonly kind: string;
  readonly detail: number | string;
  /** True for a `nextTurn` callback, which runs after all events due at the same instant. */
  readonly isTurn: boolean;
  /** Null once the event has run or been cancelled. */
  callback: (() => void) | null;
  readonly #counter: { noteCancelled(): void };

  constructor(
    lifetime: Lifetime,
    kind: string,
    detail: number | string,
    isTurn: boolean,
    callback: () => void,
    counter: { noteCancelled(): void },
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

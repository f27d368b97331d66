import type { SeededRandom } from "../random/seeded-random.ts";
import { EventHeap } from "./event-heap.ts";
import { type Lifetime, SimulatedEvent } from "./simulated-event.ts";
import type { Trace } from "./trace.ts";

/** More events than this at one virtual instant are reported as a livelock. */
const maxEventsPerInstant = 1_000_000;

const ranksPerPhase = 2 ** 32;

/** Describes the event that permanently stopped the loop. */
export interface EventFailure {
  readonly code: "OCTOPII_TESTING_EVENT_THREW" | "OCTOPII_TESTING_STALLED";
  readonly error: unknown;
  readonly node: string;
  readonly kind: string;
  readonly timeMs: number;
}

/**
 * The virtual event loop. Time is counted in whole microseconds.
 *
 * Each instant has phases, like a turn of the Node.js event loop. Even phases run due events
 * (timers, I/O completions, arrivals) in a seeded random order. Odd phases run the `nextTurn`
 * callbacks that were scheduled earlier. A zero-delay event joins the current phase if that is
 * even, and otherwise the next even phase. A `nextTurn` callback always waits for the next odd
 * phase.
 */
export class EventLoop {
  /** Virtual microseconds since the start of the simulation. */
  now = 0;
  /** The number of events executed. */
  executed = 0;
  /** Set by the first event that threw; nothing runs after it. */
  failure: EventFailure | null = null;
  readonly trace: Trace;
  readonly #heap = new EventHeap();
  readonly #order: SeededRandom;
  #phase = 0;
  #eventsAtInstant = 0;

  constructor(order: SeededRandom, trace: Trace) {
    this.#order = order;
    this.trace = trace;
  }

  /** True if all queued events are cancelled or belong to dead processes. */
  get idle(): boolean {
    return this.#heap.countByOwner().size === 0;
  }

  /** Returns the number of pending events per process. */
  pendingByProcess(): Map<string, number> {
    return this.#heap.countByOwner();
  }

  /** Schedules a timer, an I/O completion or an arrival to run `delayUs` from now. */
  post(
    delayUs: number,
    lifetime: Lifetime,
    kind: string,
    detail: number | string,
    callback: () => void,
  ): SimulatedEvent {
    const event = new SimulatedEvent(lifetime, kind, detail, false, callback, this.#heap);
    this.#insert(delayUs, event);
    return event;
  }

  /** Schedules `callback` to run after all events that are due at this instant. */
  postTurn(lifetime: Lifetime, kind: string, callback: () => void): SimulatedEvent {
    const event = new SimulatedEvent(lifetime, kind, 0, true, callback, this.#heap);
    this.#insert(0, event);
    return event;
  }

  /**
   * Runs `callback` in a process: immediately if it is running, on resume if it is paused, and
   * never if it is dead. Must be called from within an event.
   */
  enter(lifetime: Lifetime, callback: () => void): void {
    if (lifetime.state === "running") callback();
    else if (lifetime.state === "paused") this.post(0, lifetime, "delivery", 0, callback);
  }

  /**
   * Requeues events that were held during a pause, to run now. The `nextTurn` callbacks keep their
   * order, as in Node.js, so that one that pauses the process again cannot starve the others.
   */
  repost(events: readonly SimulatedEvent[]): void {
    for (const [index, event] of events.entries())
      if (event.callback !== null) this.#insert(0, event, event.isTurn ? index : undefined);
  }

  /** Removes the pending events of `lifetime`. */
  discard(lifetime: Lifetime): void {
    this.#heap.removeByOwner(lifetime);
  }

  /** Stops time for the events of `lifetime` until {@link thaw} is called. */
  freeze(lifetime: Lifetime): void {
    lifetime.frozen = this.#heap
      .removeByOwner(lifetime)
      .map(({ time, event }) => [time - this.now, event]);
  }

  thaw(lifetime: Lifetime): void {
    const { frozen } = lifetime;
    lifetime.frozen = null;
    for (const [delayUs, event] of frozen ?? []) this.#insert(delayUs, event);
  }

  /** Runs the next event that is due by `limitUs`. Returns false if there is none. */
  step(limitUs: number): boolean {
    const heap = this.#heap;
    while (heap.first !== undefined && heap.first.time <= limitUs) {
      const { time, rank, event } = heap.first;
      heap.pop();
      if (event.callback === null || event.lifetime.state === "dead") continue;
      if (event.lifetime.state === "paused") {
        // A held event runs as soon as the process resumes, so advance time to keep it from firing
        // early.
        this.advanceTo(time);
        event.lifetime.held.push(event);
        continue;
      }
      this.#begin(time, rank, event);
      if (this.failure === null) this.#execute(event, event.callback);
      return true;
    }
    return false;
  }

  /** Advances time to `timeUs`. No earlier event may be pending. */
  advanceTo(timeUs: number): void {
    if (timeUs <= this.now) return;
    this.now = timeUs;
    this.#phase = 0;
    this.#eventsAtInstant = 0;
  }

  #insert(delayUs: number, event: SimulatedEvent, rank?: number): void {
    if (event.lifetime.frozen !== null) return void event.lifetime.frozen.push([delayUs, event]);
    let phase = 0;
    if (delayUs <= 0) {
      const turnsRunning = this.#phase % 2 === 1;
      phase = event.isTurn
        ? this.#phase + (turnsRunning ? 2 : 1)
        : this.#phase + (turnsRunning ? 1 : 0);
    }
    this.#heap.push(
      this.now + Math.max(0, delayUs),
      phase * ranksPerPhase + (rank ?? this.#order.uint32()),
      event,
    );
  }

  #begin(time: number, rank: number, event: SimulatedEvent): void {
    this.advanceTo(time);
    this.#phase = Math.floor(rank / ranksPerPhase);
    this.#eventsAtInstant += 1;
    if (this.#eventsAtInstant <= maxEventsPerInstant) return;
    const message = `Livelock: ${this.#eventsAtInstant} events ran without time advancing. Check for a callback that reschedules itself with no delay.`;
    this.#fail("OCTOPII_TESTING_STALLED", new Error(message), event);
  }

  #execute(event: SimulatedEvent, callback: () => void): void {
    const { lifetime, kind } = event;
    event.callback = null;
    this.executed += 1;
    this.trace.note(this.now, lifetime.name, kind, event.detail);
    try {
      callback();
    } catch (error) {
      this.#fail("OCTOPII_TESTING_EVENT_THREW", error, event);
    }
  }

  #fail(code: EventFailure["code"], error: unknown, event: SimulatedEvent): void {
    this.failure ??= {
      code,
      error,
      node: event.lifetime.name,
      kind: event.kind,
      timeMs: this.now / 1000,
    };
    this.trace.note(this.now, event.lifetime.name, "failure", String(error));
  }
}

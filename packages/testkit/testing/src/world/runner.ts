import { getErrorMessage } from "@octopii/common";
import { TestingError } from "../errors.ts";
import { getMicrotaskDrain, runInMacrotask } from "../io/microtask-drain.ts";
import type { EventLoop } from "./event-loop.ts";

/** How microtasks are run between events. */
export type MicrotaskMode = "auto" | "portable";

/** The stop conditions of a run. */
export interface RunGoal {
  /** Checked before the first event and after each event, once all microtasks have run. */
  readonly reached: () => boolean;
  /** Events due after this virtual time stay in the queue. */
  readonly limitUs: number;
  readonly maxEvents: number;
}

/** Why a run ended: it reached its goal, no event is due by `limitUs`, or it hit `maxEvents`. */
export type RunEnd = "reached" | "idle" | "events";

/** Yield to the real event loop after this many events, so that signals and I/O are handled. */
const eventsPerMacrotask = 4096;

/**
 * Drives the virtual event loop from the real one. All microtasks run between two events, through
 * V8's microtask checkpoint if available and otherwise through a turn of the real loop. Both
 * produce the same run.
 */
export class Runner {
  readonly #loop: EventLoop;
  readonly #mode: MicrotaskMode;
  readonly #seed: string;
  #running = false;

  constructor(loop: EventLoop, mode: MicrotaskMode, seed: string) {
    this.#loop = loop;
    this.#mode = mode;
    this.#seed = seed;
  }

  /** If an event throws, rejects with a wrapping error whose message includes the seed. */
  run(goal: RunGoal): Promise<RunEnd> {
    if (this.#running) {
      const message = `seed ${this.#seed}: another run is in progress. Wait for it to finish first.`;
      return Promise.reject(new TestingError("OCTOPII_TESTING_STATE", message));
    }
    this.#running = true;
    return new Promise<RunEnd>((resolve, reject) => {
      const lastEvent = this.#loop.executed + goal.maxEvents;
      const pump = (): void => {
        let end: RunEnd | null;
        try {
          end = this.#batch(goal, lastEvent);
        } catch (error) {
          this.#running = false;
          reject(error);
          return;
        }
        if (end === null) return runInMacrotask(pump);
        this.#running = false;
        resolve(end);
      };
      runInMacrotask(pump);
    });
  }

  #batch(goal: RunGoal, lastEvent: number): RunEnd | null {
    const loop = this.#loop;
    const drain = this.#mode === "auto" ? getMicrotaskDrain() : null;
    const batchEnd = loop.executed + (drain === null ? 1 : eventsPerMacrotask);
    for (;;) {
      this.#throwFailure();
      if (goal.reached()) return "reached";
      if (loop.executed >= lastEvent) return "events";
      if (loop.executed >= batchEnd) return null;
      if (!loop.step(goal.limitUs)) return "idle";
      if (drain === null) return null;
      drain();
    }
  }

  #throwFailure(): void {
    const failure = this.#loop.failure;
    if (failure === null) return;
    const cause = getErrorMessage(failure.error);
    const message = `seed ${this.#seed}: ${failure.kind} event of ${failure.node} failed at ${failure.timeMs} ms: ${cause}`;
    throw new TestingError(failure.code, message, {
      cause: failure.error,
      details: { seed: this.#seed, node: failure.node, kind: failure.kind, timeMs: failure.timeMs },
    });
  }
}

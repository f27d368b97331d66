import { aNumber, checkArgument, checkOptions, withMethods } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import { type HistoryEvent, toOperations } from "./history.js";
import type { Operation } from "./model.js";

/** Options of a {@link HistoryRecorder}. */
export interface HistoryRecorderOptions {
  /**
   * Number of events after which `invoke` throws, to bound memory. Completions are still accepted.
   * Default: 1,000,000 (about 100 MB).
   */
  readonly maxEvents?: number;
}

/** The defaults of {@link HistoryRecorderOptions}. */
const historyRecorderDefaults: Readonly<Required<HistoryRecorderOptions>> = {
  maxEvents: 1_000_000,
};

/**
 * Records client operations in event loop order. Call `invoke` before sending a request, and record
 * the completion after receiving the response. An interval that is too long weakens the check; one
 * that is too short can cause false violations.
 */
export interface HistoryRecorder<Input, Output> {
  /** The events so far, oldest first. The recorder owns this array; do not modify it. */
  readonly events: readonly HistoryEvent<Input, Output>[];
  /**
   * Returns an unused process ID. A client needs a new one when it starts and after each `info`.
   */
  newProcess(): number;
  /**
   * Records a call.
   * @throws {TypeError} if the process is unknown, busy or retired.
   * @throws {RangeError} if the recorder is full.
   */
  invoke(process: number, input: Input): void;
  /**
   * Records a success.
   * @throws {TypeError} if the process has no operation in flight.
   */
  ok(process: number, output: Output): void;
  /**
   * Records that the operation did not and will not take effect.
   * @throws {TypeError} if the process has no operation in flight.
   */
  fail(process: number, error?: string): void;
  /**
   * Records an unknown outcome, such as a timeout, and retires the process.
   * @throws {TypeError} if the process has no operation in flight.
   */
  info(process: number, error?: string): void;
  /**
   * Returns the history for {@link checkLinearizability}. Operations in flight count as unknown.
   */
  operations(): Operation<Input, Output>[];
}

/**
 * Creates an empty recorder.
 * @throws {RangeError} if an option is out of range.
 */
export function createHistoryRecorder<Input, Output>(
  dependencies: { readonly clock: Pick<Clock, "now"> },
  options: HistoryRecorderOptions = {},
): HistoryRecorder<Input, Output> {
  checkArgument(
    "createHistoryRecorder()",
    "dependencies.clock",
    dependencies?.clock,
    withMethods("a clock", "now"),
  );
  checkOptions("createHistoryRecorder()", options, { maxEvents: aNumber });
  const maxEvents = options.maxEvents ?? historyRecorderDefaults.maxEvents;
  if (!Number.isSafeInteger(maxEvents) || maxEvents < 1) {
    throw new RangeError(
      `History recorder: maxEvents must be a positive integer, not ${maxEvents}.`,
    );
  }
  return new EventRecorder(dependencies.clock, maxEvents);
}

class EventRecorder<Input, Output> implements HistoryRecorder<Input, Output> {
  readonly events: HistoryEvent<Input, Output>[] = [];
  readonly #clock: Pick<Clock, "now">;
  readonly #maxEvents: number;
  readonly #pending = new Map<number, { readonly input: Input }>();
  readonly #retired = new Set<number>();
  #processes = 0;

  constructor(clock: Pick<Clock, "now">, maxEvents: number) {
    this.#clock = clock;
    this.#maxEvents = maxEvents;
  }

  newProcess(): number {
    this.#processes += 1;
    return this.#processes - 1;
  }

  invoke(process: number, input: Input): void {
    if (!Number.isInteger(process) || process < 0 || process >= this.#processes) {
      throw new TypeError(`Unknown process ${process}; get a process ID from newProcess().`);
    }
    if (this.#retired.has(process))
      throw new TypeError(
        `Process ${process} had an unknown outcome; continue with one from newProcess().`,
      );
    if (this.#pending.has(process))
      throw new TypeError(
        `Process ${process} already has an operation in flight; complete it first.`,
      );
    if (this.events.length >= this.#maxEvents) {
      throw new RangeError(
        `The history reached maxEvents (${this.#maxEvents}); check it and start a new one.`,
      );
    }
    this.#pending.set(process, { input });
    this.events.push({
      index: this.events.length,
      time: this.#clock.now(),
      process,
      type: "invoke",
      input,
    });
  }

  ok(process: number, output: Output): void {
    const input = this.#complete(process);
    this.events.push({
      index: this.events.length,
      time: this.#clock.now(),
      process,
      type: "ok",
      input,
      output,
    });
  }

  fail(process: number, error?: string): void {
    this.#endWithoutOutput(process, "fail", error);
  }

  info(process: number, error?: string): void {
    this.#endWithoutOutput(process, "info", error);
    this.#retired.add(process);
  }

  #endWithoutOutput(process: number, type: "fail" | "info", error: string | undefined): void {
    const input = this.#complete(process);
    this.events.push({
      index: this.events.length,
      time: this.#clock.now(),
      process,
      type,
      input,
      ...(error !== undefined && { error }),
    });
  }

  operations(): Operation<Input, Output>[] {
    return toOperations(this.events);
  }

  #complete(process: number): Input {
    const pending = this.#pending.get(process);
    if (pending === undefined)
      throw new TypeError(`Process ${process} has no operation in flight to complete.`);
    this.#pending.delete(process);
    return pending.input;
  }
}

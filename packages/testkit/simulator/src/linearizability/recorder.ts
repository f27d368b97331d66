import { checkArgument, withMethods } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import type { EventType, HistoryEvent } from "./history.ts";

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
}

/** Creates an empty recorder. */
export function createHistoryRecorder<Input, Output>(dependencies: {
  readonly clock: Pick<Clock, "now">;
}): HistoryRecorder<Input, Output> {
  const clock = dependencies?.clock;
  checkArgument(
    "createHistoryRecorder()",
    "dependencies.clock",
    clock,
    withMethods("a clock", "now"),
  );
  const events: HistoryEvent<Input, Output>[] = [];
  /** The last event of each process that has one. */
  const latest = new Map<number, HistoryEvent<Input, Output>>();
  let processes = 0;

  const record = (process: number, type: EventType, input: Input, result?: object): void => {
    const event = { index: events.length, time: clock.now(), process, type, input, ...result };
    events.push(event);
    latest.set(process, event);
  };
  const complete = (process: number, type: EventType, result?: object): void => {
    const call = latest.get(process);
    if (call?.type !== "invoke")
      throw new TypeError(`Process ${process} has no operation in flight to complete.`);
    record(process, type, call.input, result);
  };
  return {
    events,
    newProcess: () => processes++,
    invoke(process, input) {
      if (!Number.isInteger(process) || process < 0 || process >= processes)
        throw new TypeError(`Unknown process ${process}; get a process ID from newProcess().`);
      const type = latest.get(process)?.type;
      if (type === "info")
        throw new TypeError(
          `Process ${process} had an unknown outcome; continue with one from newProcess().`,
        );
      if (type === "invoke")
        throw new TypeError(
          `Process ${process} already has an operation in flight; complete it first.`,
        );
      record(process, "invoke", input);
    },
    ok: (process, output) => complete(process, "ok", { output }),
    fail: (process, error) => complete(process, "fail", error === undefined ? {} : { error }),
    info: (process, error) => complete(process, "info", error === undefined ? {} : { error }),
  };
}

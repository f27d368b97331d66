import {
  integer,
  maxTimerMs,
  OptionValidator,
  oneOf,
  type Rules,
  withDefaults,
} from "@octopii/common";
import { RuntimeError } from "./errors.js";
import type { ErrorPolicy } from "./task.js";

/** Options of `createRuntime`. Every limit is finite; `undefined` means the default. */
export interface RuntimeOptions {
  /** Threads for CPU work. None is started before the first `run`; 0 means that there are none. */
  readonly workers?: number;
  /** Calls of `run` that may wait for a worker. More are refused. */
  readonly maxQueuedRuns?: number;
  /** Tasks that may run at once, in all groups together. More are refused. */
  readonly maxTasks?: number;
  /** What happens when a task fails that does not say so itself. */
  readonly onError?: ErrorPolicy;
  /** How long `close` takes at most. */
  readonly closeDeadlineMs?: number;
}

/** {@link RuntimeOptions} with every default filled in and every value checked. */
export type RuntimeConfig = Readonly<Required<RuntimeOptions>>;

/** The defaults of {@link RuntimeOptions}. */
export const runtimeDefaults: RuntimeConfig = Object.freeze({
  /** As many as Node.js's own thread pool has, which serves the same machine; they end when they are idle. */
  workers: 4,
  /** Some hundred per worker: a burst fits, and what waits longer than its caller does not pile up. */
  maxQueuedRuns: 1_024,
  /** One for each connection of a busy server, and a runaway loop is noticed before memory is. */
  maxTasks: 65_536,
  /** A failure is told, and nobody else's work ends for it. */
  onError: "report",
  /** Half of the 10 s that most supervisors allow between SIGTERM and SIGKILL. */
  closeDeadlineMs: 5_000,
});

export const errorPolicies: readonly ErrorPolicy[] = ["report", "ignore", "close-runtime"];

const rules: Rules<RuntimeConfig> = {
  workers: integer(0, 1_024),
  maxQueuedRuns: integer(0, 1_048_576),
  maxTasks: integer(1, 16_777_216),
  closeDeadlineMs: integer(0, maxTimerMs),
  onError: oneOf(...errorPolicies),
};

/**
 * Applies the defaults and validates the options.
 * @throws {RuntimeError} `OPTIONS_INVALID`, listing every invalid option.
 */
export function resolveRuntimeOptions(options: RuntimeOptions = {}): RuntimeConfig {
  const config = withDefaults(runtimeDefaults, options);
  new OptionValidator()
    .rejectUnknown(options, config)
    .check(config, rules)
    .throwIfInvalid(
      "runtime",
      (message, details) =>
        new RuntimeError("OCTOPII_RUNTIME_OPTIONS_INVALID", message, { details }),
    );
  return Object.freeze(config);
}

import { integer, maxTimerMs, OptionValidator, positive, withDefaults } from "@octopii/common";
import type { TaskOptions } from "../definition/tasks.js";

const defaults: Required<TaskOptions> = {
  maxAttempts: 10,
  retryDelayMs: 1_000,
  effectTimeoutMs: 30_000,
  maxConcurrentEffects: 16,
};

/** The longest delay between two attempts. */
export const maxRetryDelayMs = 3_600_000;

/** Validates the node option `tasks` and applies its defaults. */
export function resolveTaskOptions(options: TaskOptions = {}): Required<TaskOptions> {
  const config = withDefaults(defaults, options);
  const rules = {
    maxAttempts: integer(1),
    retryDelayMs: positive(maxRetryDelayMs),
    effectTimeoutMs: positive(maxTimerMs),
    maxConcurrentEffects: integer(1, 1_000),
  };
  new OptionValidator()
    .rejectUnknown(options, defaults, "tasks.")
    .check(config, rules, "tasks.")
    .throwIfInvalid("store");
  return config;
}

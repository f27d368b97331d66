import { integer, maxTimerMs, type OptionTable, OptionValidator, positive } from "@octopii/common";
import type { TaskOptions } from "../definition/tasks.js";

/** The longest delay between two attempts. */
export const maxRetryDelayMs = 3_600_000;

const table: OptionTable<Required<TaskOptions>> = {
  maxAttempts: [10, integer(1)],
  retryDelayMs: [1_000, positive(maxRetryDelayMs)],
  effectTimeoutMs: [30_000, positive(maxTimerMs)],
  maxConcurrentEffects: [16, integer(1, 1_000)],
};

/** Validates the node option `tasks` and applies its defaults. */
export function resolveTaskOptions(options: TaskOptions = {}): Required<TaskOptions> {
  const validator = new OptionValidator();
  const config = validator.resolve(table, options, "tasks.");
  validator.throwIfInvalid("store");
  return config;
}

import { type OptionTable, OptionValidator } from "@octopii/common";
import { defaultPolicy, jobRules } from "../../definition/job-settings.js";
import type { TimerRetryOptions } from "../../definition/timers.js";

const table: OptionTable<Required<TimerRetryOptions>> = {
  maxAttempts: [defaultPolicy.maxAttempts, jobRules.maxAttempts],
  retryDelayMs: [defaultPolicy.retryDelayMs, jobRules.retryDelayMs],
};

/** Validates the node option `timers` and applies its defaults. */
export function resolveTimerOptions(options: TimerRetryOptions = {}): Required<TimerRetryOptions> {
  const validator = new OptionValidator();
  const config = validator.resolve(table, options, "timers.");
  validator.throwIfInvalid("store");
  return config;
}

import { between, maxTimerMs, type Rules } from "@octopii/common";

/** The options of `close()`, for a runtime or a task group. */
export const closeRules: Rules<{ deadlineMs: number }> = { deadlineMs: between(0, maxTimerMs) };

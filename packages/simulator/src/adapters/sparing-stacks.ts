import type { ClusterRunResult } from "../run/options.js";

/**
 * Does a run whose errors capture no stacks: under faults there are hundreds, and nobody reads them. A run that fails for an unexpected error is
 * repeated with stacks, which changes nothing else of it. Only for a thread that does nothing else meanwhile.
 */
export async function sparingStacks<Result extends Pick<ClusterRunResult, "failure">>(
  run: () => Promise<Result>,
): Promise<Result> {
  const first = await withoutStacks(run);
  if (first.failure?.oracle !== "error" && first.failure?.oracle !== "unhandled rejection")
    return first;
  const second = await run();
  // A failure that does not come again is a failure all the same.
  return second.failure === null ? first : second;
}

async function withoutStacks<Result>(run: () => Promise<Result>): Promise<Result> {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return await run();
  } finally {
    Error.stackTraceLimit = limit;
  }
}

import type { ClusterRunResult } from "../../packages/testkit/simulator/src/run/options.ts";

/**
 * Executes a run with stack capture disabled, because faults cause hundreds of expected errors. If
 * the run fails with an unexpected error, it is repeated with stacks enabled.
 *
 * Changes `Error.stackTraceLimit`, so nothing else may run on this thread meanwhile.
 */
export async function runWithLazyStacks<Result extends Pick<ClusterRunResult, "failure">>(
  run: () => Promise<Result>,
): Promise<Result> {
  const first = await withoutStacks(run);
  if (first.failure?.oracle !== "error" && first.failure?.oracle !== "unhandled rejection")
    return first;
  const second = await run();
  // Report the first failure even if it does not reproduce.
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

import { aNumber, anObject, checkArgument } from "@octopii/common";
import type { TraceRecord } from "@octopii/testing";
import { shrink } from "./plan/shrink.ts";
import type { ClusterRunResult } from "./run/options.ts";
import { type SimulateOptions, simulate } from "./simulate.ts";
import { renderPage } from "./viewer/page.ts";

/** Usually takes well under a minute. */
const defaultAttempts = 100;

/** A shrunk failure and its trace viewer page. */
export interface Explanation {
  /**
   * The smallest run found that fails the same check. Pass its `plan` to replay it. If `failure` is
   * null, the state machine or workload is not deterministic.
   */
  readonly result: ClusterRunResult;
  /** A self-contained HTML page with a timeline for each node. */
  readonly page: string;
}

/**
 * Shrinks a failed run to fewer faults, operations and nodes, and renders it as an HTML page.
 * @param options - the options that were passed to `simulate`.
 * @param failed - the result of that call.
 * @param attempts - maximum number of runs for shrinking; 0 renders the original run. Default: 100.
 */
export async function explain<Input, Output>(
  options: SimulateOptions<Input, Output>,
  failed: ClusterRunResult,
  attempts: number = defaultAttempts,
): Promise<Explanation> {
  checkArgument("explain()", "options", options, anObject);
  checkArgument("explain()", "failed", failed, anObject);
  checkArgument("explain()", "attempts", attempts, aNumber);
  const { plan, failure } = failed;
  const { onTrace: _trace, onHistory: _history, ...quiet } = options;
  const limits = { attempts, isOver: () => false };
  const shrunk =
    failure === null || attempts === 0
      ? null
      : await shrink(plan, failure, (smaller) => simulate({ ...quiet, plan: smaller }), limits);
  const records: TraceRecord[] = [];
  const result = await simulate({
    ...quiet,
    plan: shrunk?.plan ?? plan,
    onTrace: (record) => records.push(record),
  });
  return { result, page: renderPage(result, records) };
}

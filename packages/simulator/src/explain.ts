import type { TraceRecord } from "@octopii/testing";
import type { ClusterRunResult } from "./run/options.js";
import { shrink } from "./runner/shrink.js";
import { type SimulateOptions, simulate } from "./simulate.js";
import { renderPage } from "./viewer/page.js";

/** So many runs are tried unless told otherwise: mostly well under a minute. */
const attemptsDefault = 100;

/** A failure, for people. */
export interface Explanation {
  /** Of the smallest run that still breaks the same promise. Its `plan` repeats it. No failure: what was simulated does not depend on the seed alone. */
  readonly result: ClusterRunResult;
  /** One HTML page that needs nothing else, with a lane for each node. */
  readonly page: string;
}

/**
 * Makes a run that has failed smaller, with fewer faults, operations and nodes, and draws it.
 * @param options - what `simulate` was given.
 * @param failed - what it gave.
 * @param attempts - how many runs may be tried; 0 draws the run as it is. Default 100.
 */
export async function explain<Input, Output>(
  options: SimulateOptions<Input, Output>,
  { plan, failure }: ClusterRunResult,
  attempts: number = attemptsDefault,
): Promise<Explanation> {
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
  return { result, page: renderPage({ result, records }) };
}

import { writeFileSync } from "node:fs";
import type {
  HistoryEvent,
  StoreInput,
  StoreOutput,
} from "../../packages/testkit/simulator/src/linearizability/index.ts";
import type {
  ClusterRunOptions,
  ClusterRunResult,
} from "../../packages/testkit/simulator/src/run/options.ts";
import { renderPage } from "../../packages/testkit/simulator/src/viewer/page.ts";
import type { TraceRecord } from "../../packages/testkit/testing/src/index.ts";
import type { Arguments } from "./arguments.ts";
import { runCluster } from "./run-cluster.ts";

/** One run and its optional output files. */
export type SingleRun = { readonly seed: number } & Pick<Arguments, "profile"> &
  Partial<Pick<Arguments, "plan" | "trace" | "view" | "history">>;

/** Runs one seed on this thread and writes the requested files. */
export async function runOne({
  seed,
  profile,
  plan = {},
  trace = null,
  view = null,
  history = null,
}: SingleRun): Promise<ClusterRunResult> {
  const records: TraceRecord[] = [];
  let events: readonly HistoryEvent<StoreInput, StoreOutput>[] = [];
  const options: ClusterRunOptions = { seed, profile, plan, onHistory: (all) => (events = all) };
  const isTraced = trace !== null || view !== null;
  const result = await runCluster(
    isTraced ? { ...options, onTrace: (record) => records.push(record) } : options,
  );
  if (trace !== null)
    writeFileSync(trace, records.map((record) => `${JSON.stringify(record)}\n`).join(""));
  if (view !== null) writeFileSync(view, renderPage(result, records));
  if (history !== null) writeFileSync(history, `${JSON.stringify(events, null, 2)}\n`);
  return result;
}

import { formatCount } from "../linearizability/format-value.ts";
import type { HistoryEvent } from "../linearizability/index.ts";
import type { ClusterPlan } from "../plan/plan.ts";
import type { RunRecord } from "./tracer.ts";

/** Options of one run. The seed determines everything that is not specified. */
export interface ClusterRunOptions {
  readonly seed: number;
  /** The name of the profile that the plan is drawn from. Default: `swarm`. */
  readonly profile?: string;
  /** Overrides individual values of the seed's plan. */
  readonly plan?: Partial<ClusterPlan>;
  /**
   * Called with every trace record, including node events, messages and calls that are not part of
   * the hash.
   */
  readonly onTrace?: (record: RunRecord) => void;
  /** Called with the client history when the run ends, whether or not it failed. */
  // biome-ignore lint/suspicious/noExplicitAny: the option serves every workload type
  readonly onHistory?: (events: readonly HistoryEvent<any, any>[]) => void;
}

/** A failed check. */
export interface RunFailure {
  /** The name of the check. Shrinking uses it to recognise the same failure. */
  readonly oracle: string;
  /** Starts with the name of the check. */
  readonly message: string;
}

/** The outcome and statistics of a run. */
export interface ClusterRunResult {
  readonly seed: number;
  readonly profile: string;
  /** The plan with overrides applied. Together with the seed, it reproduces the run. */
  readonly plan: ClusterPlan;
  readonly nodes: number;
  /** Number of client operations, including final reads. */
  readonly operations: number;
  /** Number of operations that succeeded. */
  readonly acknowledged: number;
  /** Faults that took effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Faults that waited for a trigger such as the next commit, by kind, whether or not it fired. */
  readonly armed: Readonly<Record<string, number>>;
  /** Admin requests sent (`KIND`) and completed (`KIND done`). */
  readonly changes: Readonly<Record<string, number>>;
  /**
   * Coverage marks: counts of configuration changes, snapshots, compactions, `sometimes()` calls
   * and so on.
   */
  readonly reached: Readonly<Record<string, number>>;
  /** The last sequence number of each kind of step. Shrinking uses these to fill `plan.keep`. */
  readonly last: { readonly faults: number; readonly changes: number; readonly operations: number };
  /** Null if all checks passed. */
  readonly failure: RunFailure | null;
  readonly events: number;
  readonly virtualMs: number;
  /** A hash of all events. The same seed gives the same hash in any process. */
  readonly hash: string;
}

/** Describes the size of a run, such as "3 nodes, 8 operations (7 acknowledged)". */
export function describeSize({
  nodes,
  reached,
  operations,
  acknowledged,
}: ClusterRunResult): string {
  const machines = reached.machines ?? nodes;
  const initialMembers = machines === nodes ? "" : ` (${formatCount(nodes, "initial member")})`;
  return `${formatCount(machines, "node")}${initialMembers}, ${formatCount(operations, "operation")} (${acknowledged} acknowledged)`;
}

import type { StateMachine } from "@octopii/core";
import type { HistoryEvent } from "./linearizability/index.js";
import { type ChangeKind, type FaultKind, isDamaging, touchesVoters } from "./plan/kinds.js";
import type { ClusterPlan } from "./plan/plan.js";
import { planOf, runService } from "./run/cluster-run.js";
import type { RunRecord } from "./run/narrator.js";
import type { ClusterRunResult } from "./run/options.js";
import { checkOptions } from "./service/check-options.js";
import type { Workload } from "./service/service.js";

/** A cluster of your own state machine, and what befalls it. */
export interface SimulateOptions<Input, Output> {
  /** Everything random follows from it: the same seed gives the same run. */
  readonly seed: number;
  /** A fresh state machine, for each start of each node. It needs `snapshot` and `restore` if it is to be tested with them. */
  readonly stateMachine: () => StateMachine;
  /** What clients ask for, and how their answers are judged. */
  readonly workload: Workload<Input, Output>;
  /** Founders: 1 to 9. Default: drawn from the seed. */
  readonly nodes?: number;
  /** Operations of all clients together. Default: 100 to 300, as the seed has it. */
  readonly operations?: number;
  /**
   * The faults to draw from. Default: all; each seed leaves some out. With `[]` there are none, nor lost packets or drifting clocks. A seed that draws
   * changes of the membership goes without those that cost a member its log, unless the list has no others.
   */
  readonly faults?: readonly FaultKind[];
  /**
   * What an operator asks for besides. Default: all kinds, of which each seed leaves some out. With changes of the membership, no fault is drawn
   * that costs a member its log.
   */
  readonly changes?: readonly ChangeKind[];
  /** A state as a text, the same for equal states. Asked after every command on every node. Default: only results are compared. */
  readonly digest?: (machine: StateMachine) => string;
  /** Whether equal states give equal snapshots, to the byte, so that those of one entry can be compared. Default: false. */
  readonly comparesSnapshots?: boolean;
  /**
   * Takes the place of anything else that the seed draws, one by one: `{ tuning: { snapshotEntries: 3 } }` leaves the rest of the tuning as it was.
   * What was drawn gives way where it contradicts this.
   */
  readonly plan?: Partial<ClusterPlan>;
  /** Sees every record of the trace. */
  readonly onTrace?: (record: RunRecord) => void;
  /** Given the clients' history at the end. */
  readonly onHistory?: (events: readonly HistoryEvent<Input, Output>[]) => void;
}

/**
 * Runs a cluster of `stateMachine` in one process, in virtual time, under the faults that the seed draws, with clients that do what `workload`
 * says; heals it, and checks that every promise of Raft, of the log and of linearizability was kept. For a test runner: one call per seed.
 * Never throws for what the cluster did: that is `failure` in the result. @throws {RangeError} for options that make no sense.
 */
export async function simulate<Input, Output>(
  options: SimulateOptions<Input, Output>,
): Promise<ClusterRunResult> {
  checkOptions(options);
  const {
    seed,
    stateMachine,
    workload,
    digest,
    comparesSnapshots = false,
    onTrace,
    onHistory,
  } = options;
  const run = {
    seed,
    ...(onTrace !== undefined && { onTrace }),
    ...(onHistory !== undefined && { onHistory }),
  };
  const plan = planOf({ seed, plan: { ...given(options), ...options.plan } });
  return runService(run, plan, {
    stateMachine,
    workload,
    comparesSnapshots,
    isGuarded: true,
    ...(digest !== undefined && { digest }),
  });
}

function given<Input, Output>({
  seed,
  nodes,
  operations,
  faults,
  changes,
  plan,
}: SimulateOptions<Input, Output>): Partial<ClusterPlan> {
  const drawsMembership =
    (plan?.changes ?? changes) === undefined && planOf({ seed }).changes.some(touchesVoters);
  const mild =
    drawsMembership && Array.isArray(faults) ? faults.filter((kind) => !isDamaging(kind)) : [];
  return {
    // How many operations at once a model can judge, only its author knows.
    maxBurst: 1,
    ...(nodes !== undefined && { nodes }),
    ...(operations !== undefined && { operations }),
    ...(faults !== undefined && { faults: mild.length > 0 ? mild : faults }),
    ...(changes !== undefined && { changes }),
  };
}

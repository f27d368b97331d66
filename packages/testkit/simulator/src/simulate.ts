import {
  aFunction,
  anObject,
  anything,
  boolean,
  OptionValidator,
  optional,
  rule,
} from "@octopii/common";
import type { StateMachine } from "@octopii/core";
import type { HistoryEvent } from "./linearizability/index.ts";
import { drawPlan } from "./plan/draw.ts";
import {
  type ChangeKind,
  causesDataLoss,
  type FaultKind,
  isMembershipChange,
} from "./plan/kinds.ts";
import type { ClusterPlan } from "./plan/plan.ts";
import { swarmProfile } from "./plan/profile.ts";
import { runService } from "./run/cluster-run.ts";
import type { ClusterRunResult } from "./run/options.ts";
import type { RunRecord } from "./run/tracer.ts";
import type { Workload } from "./service/service.ts";

/** Options of {@link simulate}. */
export interface SimulateOptions<Input, Output> {
  /** Determines every random choice. The same seed gives the same run. */
  readonly seed: number;
  /**
   * Creates a state machine each time a node starts. Snapshots are tested only if it implements
   * `snapshot` and `restore`.
   */
  readonly stateMachine: () => StateMachine;
  /** The clients' operations and the model that checks their results. */
  readonly workload: Workload<Input, Output>;
  /** Number of initial members, 1 to 9. Default: chosen by the seed. */
  readonly nodes?: number;
  /** Total number of client operations. Default: 100 to 300, chosen by the seed. */
  readonly operations?: number;
  /**
   * The kinds of faults to inject. Default: a subset of all kinds, chosen by the seed. `[]` also
   * disables background packet loss and clock drift. Seeds with membership changes skip the faults
   * that destroy a member's log, unless the list has no other kinds.
   */
  readonly faults?: readonly FaultKind[];
  /**
   * The kinds of admin requests to send. Default: a subset of all kinds, chosen by the seed.
   * Membership changes exclude the faults that destroy a member's log.
   */
  readonly changes?: readonly ChangeKind[];
  /**
   * Converts a state to a string that is equal for equal states. Called after every command on
   * every node. Default: only the results of commands are compared.
   */
  readonly digest?: (machine: StateMachine) => string;
  /**
   * Compares snapshots of the same index. Set it only if equal states give byte-identical
   * snapshots. Default: false.
   */
  readonly comparesSnapshots?: boolean;
  /**
   * Overrides individual values of the seed's plan. For example, `{ tuning: { preVote: false } }`
   * keeps the rest of the tuning. Random values that conflict with an override are adjusted.
   */
  readonly plan?: Partial<ClusterPlan>;
  /** Called with every trace record. */
  readonly onTrace?: (record: RunRecord) => void;
  /** Called with the client history when the run ends. */
  readonly onHistory?: (events: readonly HistoryEvent<Input, Output>[]) => void;
}

/**
 * Runs a cluster of `stateMachine` in one process and in virtual time, with clients that execute
 * `workload` and faults chosen by the seed. Then heals the cluster and checks Raft's safety
 * properties, durability, liveness and linearizability. Call it once per seed.
 *
 * A failed check is returned as `failure` in the result, never thrown.
 *
 * In a typed handler, the seed determines `Date`, `Temporal.Now`, `performance.now()`,
 * `Math.random()` and the random functions of `crypto`. It cannot determine a generated key, a
 * function that was saved earlier, or a library that buffers random bytes. Commands above 128 KiB
 * need `plan: { streamWindowBytes: 262144 }`.
 * @throws {RangeError} if the options are invalid.
 */
export async function simulate<Input, Output>(
  options: SimulateOptions<Input, Output>,
): Promise<ClusterRunResult> {
  validateOptions(options);
  const { seed, stateMachine, workload, digest, comparesSnapshots = false } = options;
  const plan = drawPlan(seed, swarmProfile, { ...given(options), ...options.plan });
  return runService(options, plan, {
    source: () => stateMachine(),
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
    (plan?.changes ?? changes) === undefined &&
    drawPlan(seed, swarmProfile).changes.some(isMembershipChange);
  const losslessFaults =
    drawsMembership && Array.isArray(faults) ? faults.filter((kind) => !causesDataLoss(kind)) : [];
  return {
    // Bursts are opt-in, because the concurrency that a model can check depends on the model.
    maxBurst: 1,
    ...({ nodes, operations, changes } as Partial<ClusterPlan>),
    ...(faults !== undefined && { faults: losslessFaults.length > 0 ? losslessFaults : faults }),
  };
}

const isObject = anObject.accepts as (value: unknown) => value is Record<string, unknown>;

const optionRules = {
  seed: rule("an integer", Number.isSafeInteger),
  stateMachine: aFunction,
  workload: anObject,
  nodes: anything,
  operations: anything,
  faults: anything,
  changes: anything,
  digest: optional(aFunction),
  comparesSnapshots: optional(boolean),
  plan: optional(anObject),
  onTrace: optional(aFunction),
  onHistory: optional(aFunction),
};

const workloadRules = {
  next: aFunction,
  call: aFunction,
  model: optional(anObject),
  rejectionToOutput: optional(aFunction),
  finalReads: optional(aFunction),
  getInputWriteId: optional(aFunction),
  getCommandWriteId: optional(aFunction),
};

/**
 * Validates the options of `simulate`, except for those that belong to the plan.
 * @throws {RangeError} listing every invalid option.
 */
function validateOptions(options: unknown): void {
  const given = isObject(options) ? options : {};
  const validator = new OptionValidator()
    .rejectUnknown(given, optionRules)
    .check(given, optionRules);
  const { workload } = given;
  if (isObject(workload)) {
    const { model, getInputWriteId, getCommandWriteId } = workload;
    validator.check(workload, workloadRules, "workload.");
    // An instance of a class may have additional members.
    if (Object.getPrototypeOf(workload) === Object.prototype)
      validator.rejectUnknown(workload, workloadRules, "workload.");
    if (isObject(model))
      validator.check(model, { init: aFunction, step: aFunction }, "workload.model.");
    if ((getInputWriteId === undefined) !== (getCommandWriteId === undefined))
      validator.add("workload", "needs both getInputWriteId and getCommandWriteId, or neither");
  }
  validator.throwIfInvalid("simulation");
}

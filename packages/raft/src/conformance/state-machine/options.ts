import type { StateMachine } from "../../interfaces.js";

/** An empty {@link StateMachine}. Each case creates several. */
export interface StateMachineFixture<Result> {
  readonly stateMachine: StateMachine<Result>;
  /** Cleans up after the case, whether it passed or failed. */
  dispose?(): Promise<void>;
}

/** Options of {@link testStateMachine}. */
export interface StateMachineSuiteOptions<Result> {
  /** Creates state machines that share no state. */
  readonly create: () => StateMachineFixture<Result> | Promise<StateMachineFixture<Result>>;
  /**
   * At least four commands that exercise every feature, including rejections. State is only
   * observed through results, so later commands should depend on earlier ones.
   */
  readonly commands: readonly Uint8Array[];
  /** False for a state machine without `snapshot` and `restore`. Default true. */
  readonly snapshots?: boolean;
}

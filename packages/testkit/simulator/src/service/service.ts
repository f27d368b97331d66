import type { ApplyContext, Consistency, Rejection, Replicated, StateMachine } from "@octopii/core";
import type { Entry } from "@octopii/raft";
import type { SeededRandom, SimulatedProcess } from "@octopii/testing";
import type { RunContext } from "../cluster/fleet.ts";
import type { Rollout } from "../cluster/rollout.ts";
import type { NodeSource } from "../cluster/service-host.ts";
import type { ClientHandlers, GetOptions, SimulatedMember } from "../cluster/simulated-member.ts";
import type { Model } from "../linearizability/index.ts";
import type { ServiceGuard } from "./service-guard.ts";

/** The argument of {@link Workload.next}. */
export interface GeneratorContext {
  /** A separate random stream, so that using it does not affect the rest of the run. */
  readonly random: SeededRandom;
  /** The operation's unique sequence number, from 1. Use it to generate unique values. */
  readonly number: number;
}

/** Generates and executes client operations, and specifies their correct results. */
export interface Workload<Input, Output> {
  /** Generates the input of the next operation. */
  next(context: GeneratorContext): Input;
  /**
   * Executes `input` on `cluster`, which is a node or a remote client. Prefer a single call: if one
   * call succeeds and the next fails, the operation's outcome is unknown. All calls of an operation
   * share a limit of 2.5 seconds.
   * @param consistency - the consistency to pass to queries in this run.
   * @throws errors from the cluster. Any other error fails the run.
   */
  call(cluster: Replicated, input: Input, consistency: Consistency): Promise<Output>;
  /**
   * The sequential specification for the linearizability check. Unique values make the check
   * stricter. Default: no check.
   */
  // biome-ignore lint/suspicious/noExplicitAny: the state type is private to each model
  readonly model?: Model<any, Input, Output>;
  /**
   * Converts a `Rejection` thrown by `call` to an output for the model. Default: if there is a
   * model, any rejection fails the run.
   */
  rejectionToOutput?(input: Input, rejection: Rejection): Output;
  /**
   * Returns reads that cover the whole state. They run after healing, and on deposed leaders.
   * Default: none.
   */
  finalReads?(): readonly Input[];
  /**
   * Returns a write's unique ID, or null if `input` is not a write. Requires `getCommandWriteId`.
   * Default: writes are identified by their bytes.
   */
  getInputWriteId?(input: Input): string | null;
  /**
   * Returns the same ID from the encoded command, or null. Also called with raw log entries, in
   * which a session's command comes last.
   */
  getCommandWriteId?(command: Uint8Array): string | null;
}

/** The run of a {@link SideTask}. If it has a guard, the task must propose through that. */
export type SideTaskContext = RunContext & { readonly guard: ServiceGuard | undefined };

/** Work besides the workload, such as a backup. */
export interface SideTask {
  readonly getOptions?: GetOptions;
  /** Lets clients transfer files with the node of `process`. At most one task may have it. */
  getClientHandlers?(process: SimulatedProcess): ClientHandlers;
  /** Called before the first node starts. */
  start(run: SideTaskContext): void;
  /** Called each time a member's node has started. */
  onStarted?(member: SimulatedMember): void;
  /** Called when the fault phase ends. */
  stop?(): void;
  /** Runs the last checks on the healed cluster. A rejection fails the run. */
  finish(): Promise<void>;
}

/** A state machine and its workload. */
export interface SimulatedService<Input = unknown, Output = unknown> {
  /** Used each time a node starts. */
  readonly source: NodeSource;
  readonly workload: Workload<Input, Output>;
  /**
   * Converts a state to a string that is equal for equal states. Default: states are not compared.
   */
  digest?(machine: StateMachine): string;
  /**
   * Whether equal states give byte-identical snapshots, which are then compared. Default: false.
   */
  readonly comparesSnapshots?: boolean;
  /** Whether a `ServiceGuard` checks every proposal and state machine call. Default: false. */
  readonly isGuarded?: boolean;
  /**
   * Whether a typed machine's handlers use no clock and no random numbers. Replacing those for each
   * call is slow, and is then skipped. Default: false.
   */
  readonly hasPureHandlers?: boolean;
  /** Whether it awaits Node.js streams, which need `portable` microtasks. Default: false. */
  readonly usesStreams?: boolean;
  /** How far all wall clocks jump, halfway through the operations and after them. Default: 0. */
  readonly timeJumpMs?: number | undefined;
  /** Restarts the nodes with other code. The fault phase lasts until it is done. Default: none. */
  readonly rollout?: Rollout<unknown> | undefined;
  /** Default: none. */
  readonly sideTasks?: readonly SideTask[];
  /**
   * Called after each command on each node.
   * @throws {OracleViolation} if the state is invalid.
   */
  checkState?(machine: StateMachine, context: ApplyContext): void;
  /** Called for each entry that each node has applied, of any kind. */
  onApplied?(entry: Entry): void;
  /** Like `checkState`, for each member, after the healed cluster has converged. */
  checkFinalState?(machine: StateMachine): void;
  /**
   * Describes background work that a healed member has yet to finish, or returns null. The run
   * waits for it. Default: none.
   */
  findUnfinished?(machine: StateMachine): string | null;
  /**
   * Called for each member when the fault phase ends. Returns whether the member runs old code and
   * must restart. Only a completed deploy guarantees that every quorum can serve.
   */
  endDeploy?(machine: StateMachine): boolean;
}

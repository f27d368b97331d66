import type { Consistency, Rejection, Replicated, StateMachine } from "@octopii/core";
import type { SeededRandom } from "@octopii/testing";
import type { Model } from "../linearizability/index.js";

/** What a drawn operation may rely on. */
export interface DrawContext {
  /** The client's own numbers: what it draws shifts nobody else's. */
  readonly random: SeededRandom;
  /** A number of its own for every operation of a run, from 1: the way to unique values. */
  readonly number: number;
}

/** What the clients of a simulated cluster ask for, and how their answers are judged. */
export interface Workload<Input, Output> {
  /** The next thing that a client asks for. */
  next(context: DrawContext): Input;
  /**
   * Asks `cluster`, a node or a client of it, for `input`. One call is best: of an operation of several, nobody knows what came of it once one has
   * succeeded and the next has failed, and all of them together have 2.5 seconds.
   * @param consistency - for queries: the freshest that the run allows.
   * @throws what the cluster has thrown; anything else makes the run fail.
   */
  call(cluster: Replicated, input: Input, consistency: Consistency): Promise<Output>;
  /** What one correct copy of the data would do. The history of each run is checked against it; with unique values, wrong answers are found. */
  // biome-ignore lint/suspicious/noExplicitAny: a model's state is its own affair, and cannot be named where models of all sorts fit
  readonly model?: Model<any, Input, Output>;
  /** The answer that the model is to judge where `call` has thrown a `Rejection`. Default: with a model, any refusal makes the run fail. */
  outputOfRefusal?(input: Input, rejection: Rejection): Output;
  /** Asked once more when all is healed: reads of all that there is. Default: nothing. */
  finalReads?(): readonly Input[];
  /** What tells a write from every other, or null for what is none. Only with `markOfCommand`. Default: writes are counted by their bytes. */
  markOfInput?(input: Input): string | null;
  /** The mark of a command, or null. It is also asked of what stands in the log: there, a command that was sent in a session comes last. */
  markOfCommand?(command: Uint8Array): string | null;
}

/** What a cluster replicates, and who uses it. */
export interface SimulatedService<Input, Output> {
  /** A fresh state machine, for each start of each node. */
  stateMachine(): StateMachine;
  readonly workload: Workload<Input, Output>;
  /** A state in a form in which equal states are equal texts. Default: replicas' states are not compared. */
  digest?(machine: StateMachine): string;
  /** Whether equal states give equal snapshots, to the byte, so that they can be compared. Default: false. */
  readonly comparesSnapshots?: boolean;
  /** Whether every call of the state machine and every proposal is watched, as a user's are. Default: false. */
  readonly isGuarded?: boolean;
}

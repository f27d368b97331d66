import type { Index } from "@octopii/raft";
import { CoreError } from "./errors.js";

/**
 * The entry at which a state machine threw an error other than a rejection. That entry and later
 * ones are stored but not applied. The node still votes, replicates and commits.
 */
export interface Halt {
  readonly index: Index;
  readonly term: number;
  /** The error message and what the operator should do. */
  readonly reason: string;
  /**
   * The cluster has skipped the entry, but the state machine cannot roll back. Restart the node.
   */
  readonly needsRestart: boolean;
}

/**
 * Builds the error for callers of a halted replica.
 * @param outcome - `unknown` if the command is already in the log and may be applied later.
 */
export function haltedError(
  { index, term, reason }: Halt,
  outcome: "failed" | "unknown",
): CoreError {
  const message = `This node's state machine halted at entry ${index} of term ${term}: ${reason}`;
  return new CoreError("OCTOPII_HALTED", message, { outcome, details: { index, term } });
}

import type { Index } from "@octopii/raft";
import { CoreError } from "./errors.js";

/**
 * Where a replica has stopped: its state machine threw something that is no rejection. The entries from there on are kept, and not applied; the
 * node still votes, replicates and commits.
 */
export interface Halt {
  readonly index: Index;
  readonly term: number;
  /** What the state machine threw, or what an operator has to do now. */
  readonly reason: string;
  /** The cluster skips the entry, and this node goes on when it is started again: its state machine cannot go back by itself. */
  readonly needsRestart: boolean;
}

/** What callers of a halted replica hear. @param outcome - `unknown` for a command that is in the log already: it may be applied some day. */
export function haltedError(
  { index, term, reason }: Halt,
  outcome: "failed" | "unknown",
): CoreError {
  const message = `This node's state machine has stopped at entry ${index} of term ${term}: ${reason}`;
  return new CoreError("OCTOPII_CORE_HALTED", message, { outcome, details: { index, term } });
}

import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { shorten } from "../linearizability/format-value.ts";
import { OracleViolation } from "./violation.ts";

/** Counts for all proposals of one byte string. */
interface Tally {
  /** Proposals that have not definitely failed. */
  possible: number;
  /** Number of entries at which it was applied. */
  applied: number;
  /** Entries not yet matched to a client response, by result. */
  readonly unmatched: Map<string, Index[]>;
}

/**
 * Checks properties that hold for any state machine, by comparing bytes. An entry has the same
 * result on every node. A command is applied no more often than it was proposed. Each response is
 * the result of a distinct entry.
 *
 * Among identical commands, an unknown outcome can hide a duplicate application.
 */
export class CommandLedger {
  readonly #tallies = new Map<string, Tally>();
  readonly #results = new Map<Index, { readonly node: NodeId; readonly result: string }>();

  /**
   * @param command - formatted by {@link quoteBytes}, like all commands and results in this class.
   */
  proposed(command: string): void {
    this.#getTally(command).possible++;
  }

  /** The client received a definite failure. */
  failed(command: string): void {
    this.#getTally(command).possible--;
    this.#checkCount("failed write", command);
  }

  applied(node: NodeId, index: Index, command: string, result: string): void {
    const first = this.#results.get(index);
    if (first?.result === result) return;
    if (first !== undefined) {
      const both = `${shorten(result)} on node ${node}, but ${shorten(first.result)} earlier on node ${first.node}`;
      throw new OracleViolation(
        "equal results",
        `entry ${index} (${shorten(command)}) returned ${both}`,
      );
    }
    this.#results.set(index, { node, result });
    const tally = this.#getTally(command);
    tally.applied++;
    tally.unmatched.getOrInsert(result, []).push(index);
    this.#checkCount("exactly once", command);
  }

  /** Matches a client response to an entry and returns its index. */
  responded(command: string, result: string): Index {
    const index = this.#getTally(command).unmatched.get(result)?.pop();
    if (index !== undefined) return index;
    throw new OracleViolation(
      "acknowledged write",
      `clients received ${shorten(result)} for ${shorten(command)} more often than apply() returned it`,
    );
  }

  #checkCount(oracle: string, command: string): void {
    const { applied, possible } = this.#getTally(command);
    if (applied <= possible) return;
    throw new OracleViolation(
      oracle,
      `${shorten(command)} was applied ${applied} times, but only ${possible} proposals could have succeeded`,
    );
  }

  #getTally(command: string): Tally {
    return this.#tallies.getOrInsertComputed(command, () => ({
      possible: 0,
      applied: 0,
      unmatched: new Map(),
    }));
  }
}

/** Copies bytes into a quoted string that is unique to them, and readable if they are text. */
export const quoteBytes = (bytes: Uint8Array): string =>
  JSON.stringify(Buffer.from(bytes).toString("latin1"));

import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { OracleViolation } from "./violation.js";

/** So much of a command or a result is shown, in characters. */
const maxShown = 80;

/** All proposals of the same bytes. */
interface Tally {
  /** Those that have not failed for certain. */
  possible: number;
  /** The entries at which state machines were given them. */
  applied: number;
  /** The entries that no client's answer stands for yet, by their results. */
  readonly unanswered: Map<string, Index[]>;
}

/**
 * What holds for any state machine, by bytes alone: an entry has one result wherever it is applied; a command is applied no more often than it was
 * proposed; and each answer is the result of an entry of its own. Among equal commands, one that is applied twice can hide behind one in doubt.
 */
export class CommandLedger {
  readonly #tallies = new Map<string, Tally>();
  readonly #results = new Map<Index, { readonly node: NodeId; readonly result: string }>();

  /** @param command - here and below, as {@link textOf} gives it; so are results. */
  proposed(command: string): void {
    this.#tallyOf(command).possible++;
  }

  /** Its client was told that it did not happen, and never will. */
  failed(command: string): void {
    this.#tallyOf(command).possible--;
    this.#checkCount("failed write", command);
  }

  applied(node: NodeId, index: Index, command: string, result: string): void {
    const first = this.#results.get(index);
    if (first?.result === result) return;
    if (first !== undefined) {
      const both = `${cut(result)} on node ${node}, and before that ${cut(first.result)} on node ${first.node}`;
      throw new OracleViolation("equal results", `entry ${index}, ${cut(command)}, gave ${both}`);
    }
    this.#results.set(index, { node, result });
    const tally = this.#tallyOf(command);
    tally.applied++;
    const indexes = tally.unanswered.get(result) ?? [];
    indexes.push(index);
    tally.unanswered.set(result, indexes);
    this.#checkCount("exactly once", command);
  }

  /** @returns the entry that the answer stands for. */
  answered(command: string, result: string): Index {
    const index = this.#tallyOf(command).unanswered.get(result)?.pop();
    if (index !== undefined) return index;
    throw new OracleViolation(
      "acknowledged write",
      `${cut(command)} was answered with ${cut(result)} more often than apply returned that`,
    );
  }

  #checkCount(oracle: string, command: string): void {
    const { applied, possible } = this.#tallyOf(command);
    if (applied <= possible) return;
    throw new OracleViolation(
      oracle,
      `${cut(command)} was applied at ${applied} entries, for ${possible} proposals that did not fail`,
    );
  }

  #tallyOf(command: string): Tally {
    const tally = this.#tallies.get(command) ?? { possible: 0, applied: 0, unanswered: new Map() };
    this.#tallies.set(command, tally);
    return tally;
  }
}

/** Bytes as they are now, in quotes: equal only for equal bytes, and readable where they are text. */
export const textOf = (bytes: Uint8Array): string =>
  JSON.stringify(Buffer.from(bytes).toString("latin1"));

const cut = (text: string): string =>
  text.length > maxShown ? `${text.slice(0, maxShown)}…` : text;

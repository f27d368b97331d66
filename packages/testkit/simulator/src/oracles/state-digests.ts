import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { describeDifference } from "./describe-difference.ts";
import { OracleViolation } from "./violation.ts";

/** Number of recent indexes to keep digests for. Older snapshots are not checked. */
const maxRemembered = 500;

/**
 * Checks that all nodes have the same state after each entry and each restore. The first node to
 * apply an entry defines the expected digest. Comparing only at the end would miss divergence that
 * later writes overwrite.
 */
export class StateDigests {
  /** The digest after each command, by index. */
  readonly #stateAt = new Map<Index, string>();
  #latest: Index = 0;

  /** Records the state of `node` after applying `index`. */
  applied(node: NodeId, index: Index, state: string): void {
    const known = this.#stateAt.get(index);
    if (known === undefined) this.#remember(index, state);
    else if (known !== state)
      throw new OracleViolation(
        "equal state",
        `the state of node ${node} after entry ${index} differs from that of other nodes${describeDifference(known, state)}`,
      );
  }

  /** Checks the state of `node` after restoring a snapshot of `index`. */
  restored(node: NodeId, index: Index, state: string): void {
    if (index > this.#latest + maxRemembered) return;
    // Not every entry is a command, so search backwards for the last one.
    for (let at = index; at > this.#latest - maxRemembered && at > 0; at--) {
      const known = this.#stateAt.get(at);
      if (known === undefined) continue;
      if (known === state) return;
      throw new OracleViolation(
        "equal state",
        `the state of node ${node} after restoring a snapshot of entry ${index} differs from that of other nodes${describeDifference(known, state)}`,
      );
    }
  }

  #remember(index: Index, state: string): void {
    if (index <= this.#latest - maxRemembered) return;
    this.#stateAt.set(index, state);
    for (; this.#latest < index; this.#latest++)
      this.#stateAt.delete(this.#latest + 1 - maxRemembered);
  }
}

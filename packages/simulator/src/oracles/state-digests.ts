import type { NodeId } from "@octopii/interfaces";
import type { Index } from "@octopii/raft";
import { OracleViolation } from "./violation.js";

/** So many states are remembered, the latest. A snapshot that is older than that is taken as it is. */
const remembered = 500;

/**
 * State-machine safety in the state itself: whoever applies an entry first says what comes of it, and everybody else must come to the same, entry
 * by entry, and with every snapshot. At the end of a run alone, later writes would have covered most of what went wrong.
 */
export class StateDigests {
  /** The state after each entry that a state machine was given, by index. */
  readonly #stateAt = new Map<Index, string>();
  #latest: Index = 0;

  /** `node` has applied the entry at `index`, and holds `state`. */
  applied(node: NodeId, index: Index, state: string): void {
    const known = this.#stateAt.get(index);
    if (known === undefined) this.#remember(index, state);
    else if (known !== state)
      throw new OracleViolation(
        "equal state",
        `node ${node} applied entry ${index}, and holds another state than others after it`,
      );
  }

  /** `node` took the state of a snapshot of `index`. */
  restored(node: NodeId, index: Index, state: string): void {
    if (index > this.#latest + remembered) return;
    // Not every entry is for the state machine.
    for (let at = index; at > this.#latest - remembered && at > 0; at--) {
      const known = this.#stateAt.get(at);
      if (known === undefined) continue;
      if (known === state) return;
      throw new OracleViolation(
        "equal state",
        `node ${node} took the state of a snapshot of entry ${index}, and holds another than others held there`,
      );
    }
  }

  #remember(index: Index, state: string): void {
    if (index <= this.#latest - remembered) return;
    this.#stateAt.set(index, state);
    for (; this.#latest < index; this.#latest++)
      this.#stateAt.delete(this.#latest + 1 - remembered);
  }
}

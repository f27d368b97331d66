import type { HardState, RaftStatus } from "./raft.ts";
import type { Ready, SoftState } from "./ready.ts";

/** Tracks the last reported soft and hard state, so that a Ready contains only changes. */
export class StateTracker {
  #softState: SoftState;
  #hardState: HardState;

  constructor({ leaderId, role }: RaftStatus, hardState: HardState) {
    this.#softState = { leaderId, role };
    this.#hardState = hardState;
  }

  hasSoftStateChanged({ leaderId, role }: RaftStatus): boolean {
    return leaderId !== this.#softState.leaderId || role !== this.#softState.role;
  }

  /**
   * @param hardState - the hard state to write, or null. @param entryCount - the number of entries
   *   in the same write.
   */
  take(
    status: RaftStatus,
    hardState: HardState | null,
    entryCount: number,
  ): Pick<Ready, "softState" | "hardState" | "mustSync"> {
    const softState = this.hasSoftStateChanged(status)
      ? { leaderId: status.leaderId, role: status.role }
      : null;
    this.#softState = softState ?? this.#softState;
    const before = this.#hardState;
    const after = hardState ?? before;
    this.#hardState = after;
    const isTermOrVoteChanged =
      after.currentTerm !== before.currentTerm || after.votedFor !== before.votedFor;
    const isChanged = isTermOrVoteChanged || after.commitIndex !== before.commitIndex;
    return {
      softState,
      hardState: isChanged ? after : null,
      mustSync: isTermOrVoteChanged || entryCount > 0,
    };
  }
}

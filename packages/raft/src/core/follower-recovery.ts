import type { Index, Term } from "../types.ts";

/** The leader's state for detecting and repairing a follower's data loss. See recovery.ts. */
export class FollowerRecovery {
  /** It has lost data, and counts towards no quorum until it has stored `barrierIndex`. */
  isActive = false;
  /** The ID of its latest attempt to recover, and the index of that barrier entry; 0 for none. */
  id = 0;
  barrierIndex: Index = 0;
  /** Its last response to a heartbeat was `Recover`, so it cannot vote yet. */
  isRequested = false;
  /**
   * The highest entry that it has acknowledged to this leader. Heartbeats carry it, so that a
   * follower which lacks it detects its data loss. Unlike `matchIndex`, it survives the start of a
   * recovery, because the follower may also lose the record that it is recovering.
   */
  acknowledgedIndex: Index = 0;
  acknowledgedTerm: Term = 0;

  begin(id: number, barrierIndex: Index): void {
    this.isActive = true;
    this.id = id;
    this.barrierIndex = barrierIndex;
  }

  finish(): void {
    this.isActive = false;
  }

  setRequested(isRequested: boolean): void {
    this.isRequested = isRequested;
  }

  /** @param term - -1 if the leader has already compacted the entry. */
  recordAcknowledged(index: Index, term: Term): void {
    if (index <= this.acknowledgedIndex) return;
    this.acknowledgedIndex = index;
    this.acknowledgedTerm = Math.max(term, 0);
  }
}

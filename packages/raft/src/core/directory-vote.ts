import type { Index } from "../types.ts";
import type { PeerProgress } from "./input-output.ts";

export type VoteWait = NonNullable<PeerProgress["voteWaitsFor"]>;

/** Whether a directory has its member's vote, and what a move waits for. See storage-ids.ts. */
export class DirectoryVote<Displaced> {
  /** The data directory that this record describes. */
  storageId: number | undefined;
  /** The member's storage ID in the configuration. */
  recordedStorageId: number | undefined;
  /** The record of the directory that had the vote when this one responded in its place. */
  displaced: Displaced | null = null;
  /** The index that this directory must store before its storage ID is recorded. */
  catchUpIndex: Index = 0;
  /** The heartbeat round that the other voters must confirm before the vote moves; 0 for none. */
  probeRound = 0;
  waitsFor: VoteWait = "catchUp";
  #warningTick = Infinity;

  /**
   * Whether this directory counts for its member. Until a storage ID is recorded, a leader counts
   * only the first directory that responds to it.
   */
  get hasVote(): boolean {
    if (this.recordedStorageId === undefined) return this.displaced === null;
    return this.recordedStorageId === this.storageId;
  }

  /** Assigns this record to a directory. */
  claim(storageId: number | undefined, catchUpIndex: Index): void {
    this.storageId = storageId;
    this.catchUpIndex = catchUpIndex;
    this.probeRound = 0;
  }

  /** An unclaimed record describes the recorded directory until the follower reports another. */
  configure(recordedStorageId: number | undefined, isUnclaimed: boolean): void {
    this.recordedStorageId = recordedStorageId;
    if (isUnclaimed && recordedStorageId !== 0) this.storageId = recordedStorageId;
  }

  setDisplaced(displaced: Displaced | null): void {
    this.displaced = displaced;
  }

  setProbeRound(round: number): void {
    this.probeRound = round;
  }

  /** Records what the move waits for. A new reason schedules a warning for `warningTick`. */
  waitFor(reason: VoteWait, warningTick: number): void {
    if (this.waitsFor === reason) return;
    this.waitsFor = reason;
    this.#warningTick = warningTick;
  }

  /** Returns true once when the scheduled warning is due. */
  takeWarning(tick: number): boolean {
    if (tick < this.#warningTick) return false;
    this.#warningTick = Infinity;
    return true;
  }
}

import type { NodeId } from "@octopii/interfaces";
import type { Index } from "../types.ts";
import type { ReadReady } from "./input-output.ts";
import type { Lease } from "./lease.ts";

/** A read on the leader that waits for a quorum to confirm its round. */
export interface PendingRead {
  readonly from: NodeId;
  readonly id: number;
  readonly index: Index;
  readonly round: number;
}

/**
 * Pending reads. On the leader they wait for a quorum, and on a follower for the leader's response.
 *
 * A leader may have been deposed without knowing it, and its commit index would then miss newer
 * writes. It therefore numbers its heartbeats in rounds, and releases a read once a quorum has
 * echoed a round that began after the read arrived. Responses to an earlier round may predate
 * another leader's election. The reads of one step share a round. Source: thesis §6.4.
 */
export class PendingReads {
  readonly #max: number;
  readonly lease: Lease;
  #confirming: PendingRead[] = [];
  /**
   * Reads received before this leader committed an entry of its term, while its commit index may be
   * stale.
   */
  #early: { from: NodeId; id: number }[] = [];
  readonly #forwarded = new Set<number>();
  /** This leader's round counter, sent in heartbeats. */
  round = 0;

  constructor(max: number, lease: Lease) {
    this.#max = max;
    this.lease = lease;
  }

  get size(): number {
    return this.#confirming.length + this.#early.length + this.#forwarded.size;
  }

  get isFull(): boolean {
    return this.size >= this.#max;
  }

  /** Leader only. The caller starts the round after the step's last read. */
  addConfirming(from: NodeId, id: number, index: Index): void {
    this.#confirming.push({ from, id, index, round: this.round + 1 });
  }

  addEarly(from: NodeId, id: number): void {
    this.#early.push({ from, id });
  }

  takeEarly(): { from: NodeId; id: number }[] {
    const early = this.#early;
    this.#early = [];
    return early;
  }

  addForwarded(id: number): void {
    this.#forwarded.add(id);
  }

  get forwarded(): ReadonlySet<number> {
    return this.#forwarded;
  }

  /** @returns whether `id` was waiting for the leader's response. */
  takeForwarded(id: number): boolean {
    return this.#forwarded.delete(id);
  }

  /** Whether reads were added since the last round began. */
  get needsRound(): boolean {
    const { length } = this.#confirming;
    return length > 0 && (this.#confirming[length - 1] as PendingRead).round > this.round;
  }

  /** Removes and returns the reads confirmed up to `round`. */
  takeConfirmed(round: number): PendingRead[] {
    let count = 0;
    while (
      count < this.#confirming.length &&
      (this.#confirming[count] as PendingRead).round <= round
    )
      count++;
    return count === 0 ? [] : this.#confirming.splice(0, count);
  }

  /**
   * Rejects local reads after a role or leader change. Reads from followers are dropped, since
   * followers reject them when they see the change.
   */
  rejectAll(ready: ReadReady[]): void {
    this.lease.end();
    for (const id of this.#forwarded) ready.push({ id, index: null, rejection: "noLeader" });
    this.#forwarded.clear();
    this.#rejectLocal(this.#confirming, ready);
    this.#rejectLocal(this.#early, ready);
    this.#confirming = [];
    this.#early = [];
  }

  #rejectLocal(reads: readonly { from: NodeId; id: number }[], ready: ReadReady[]): void {
    // A `from` of 0 marks a read of this node, rather than one that a follower forwarded.
    for (const read of reads)
      if (read.from === 0) ready.push({ id: read.id, index: null, rejection: "noLeader" });
  }
}

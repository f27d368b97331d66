import { orAborted } from "@octopii/common";
import type { BackedUpNode } from "@octopii/core/internal";
import type { BackupHead } from "./backup-head.ts";

/**
 * Takes the snapshots of one node's backup, and outlives its terms as the leader.
 *
 * A `snapshot()` that blocks for longer than an election timeout ends the term in which it was
 * called. If each term took its own, none would ever be uploaded. A later term therefore reuses the
 * snapshot for as long as the head has received no other, so each voter blocks at most once. A
 * snapshot from before the need arose is never reused: it might not repair what is missing.
 */
export class SnapshotTaker {
  readonly #node: BackedUpNode;
  readonly #signal: AbortSignal;
  /** `after` is the index of the head's snapshot at the time, or 0. */
  #attempt: { history: number; after: number; index: Promise<number> } | null = null;

  /** @param signal - Aborts when the node's backup stops. */
  constructor(node: BackedUpNode, signal: AbortSignal) {
    this.#node = node;
    this.#signal = signal;
  }

  /** @param signal - Ends the wait, but not the snapshot. */
  async take(head: BackupHead, signal: AbortSignal): Promise<{ index: number; isReused: boolean }> {
    const after = head.snapshot?.index ?? 0;
    const earlier = this.#attempt;
    const isReused = earlier?.history === head.history && earlier.after === after;
    const attempt = isReused
      ? earlier
      : { history: head.history, after, index: this.#node.takeSnapshot(this.#signal) };
    this.#attempt = attempt;
    try {
      const index = await orAborted(attempt.index, signal);
      // The upload of this one will not change `after`, so it would be reused forever.
      if (index <= after) this.forget();
      return { index, isReused };
    } catch (error) {
      if (!signal.aborted) this.forget();
      throw error;
    }
  }

  /** Makes the next call take a new snapshot. */
  forget(): void {
    this.#attempt = null;
  }
}

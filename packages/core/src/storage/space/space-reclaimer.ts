import type { NodeParts } from "../../context/node-parts.ts";
import type { DiskUsage } from "../../types/status.ts";
import { reservedBytes } from "./expect-space.ts";

/** A snapshot that takes longer still completes, and still compacts the log. */
const snapshotTimeoutMs = 60_000;

/**
 * Frees space on a low disk. Deleted data stays in the log and in the last snapshot until a new
 * snapshot replaces them, which the usual thresholds would not trigger while writes are rejected.
 */
export class SpaceReclaimer {
  readonly #node: NodeParts;
  /** The size of the data at the last snapshot, and the smallest `logBytes` since. */
  #baseline: { dataBytes: number; logBytes: number } | null = null;
  #isBusy = false;

  constructor(node: NodeParts) {
    this.#node = node;
  }

  /** Call it when there is space again, so that the next attempt starts with a snapshot. */
  reset(): void {
    this.#baseline = null;
  }

  /**
   * Removes compacted entries from the disk, and takes a snapshot if one is due. The WAL and Raft
   * log their own failures.
   * @param logBytes - The size of the log, snapshots and state. It excludes the replicated files,
   *   whose growth is no reason for a snapshot.
   */
  async run(usage: DiskUsage, logBytes: number, minFreeBytes: number): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    const { walrus, group } = this.#node;
    // Both steps write a copy before they remove anything, and a full disk would stop the node.
    // Each therefore runs only if its copy fits.
    const spareBytes = (usage.freeBytes ?? 0) - reservedBytes;
    if (walrus !== null && walrus.status().liveBytes < spareBytes)
      await walrus.reclaim().catch(() => undefined);
    const dataBytes = usage.dataBytes ?? 0;
    if (dataBytes < spareBytes && this.#isSnapshotDue(dataBytes, logBytes, minFreeBytes)) {
      this.#baseline = { dataBytes, logBytes };
      // A full disk would stop the node, so this also drops the entries kept for a backup.
      await group.raft
        .snapshot({ timeoutMs: snapshotTimeoutMs, compact: "all" })
        .catch(() => undefined);
    }
    this.#isBusy = false;
  }

  /**
   * After the first snapshot, another frees space only if the data has shrunk, or the log has grown
   * again. The thresholds keep a disk that stays low from causing a snapshot every second.
   */
  #isSnapshotDue(dataBytes: number, logBytes: number, minFreeBytes: number): boolean {
    if (this.#node.group.raft.status().appliedIndex === 0) return false;
    const baseline = this.#baseline;
    if (baseline === null || dataBytes < baseline.dataBytes * 0.9) return true;
    baseline.logBytes = Math.min(baseline.logBytes, logBytes);
    return logBytes > baseline.logBytes + minFreeBytes / 4;
  }
}

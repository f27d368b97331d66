import type { NodeParts } from "../../context/node-parts.ts";
import { getStageIndex, maxLoggedBytes } from "../../protocol/file-entry.ts";
import { maxCallTimeoutMs } from "../../protocol/retry.ts";
import type { Feature } from "../../types/feature.ts";
import { estimateSnapshotBytes, expectSpaceForSnapshot } from "./expect-space.ts";

const entriesPerRange = 256;
const minDeletedBytes = 1024 * 1024;
/** A backup or a follower may still need the entries, so an attempt can free nothing. */
const retryRounds = 30;

/**
 * Compacts the log when deleted files make up most of it. Raft takes a snapshot only after further
 * writes, and keeps trailing entries, so a quiet node would not return their space.
 */
export function compactDeletedFiles(node: NodeParts): Feature {
  const { group, wal, walrus, logger } = node;
  /** The bytes of the logged files and of the deleted small ones, by range of the log. */
  const ranges = new Map<number, { logged: number; deleted: number }>();
  let waitRounds = 0;
  group.stateMachine.files.subscribe((change) => {
    if (change.type === "restored" || change.file.size > maxLoggedBytes) return;
    const { id, size } = change.file;
    const key = Math.floor(getStageIndex(id) / entriesPerRange);
    if (change.type === "published" && change.bytes !== undefined)
      ranges.getOrInsertComputed(key, () => ({ logged: 0, deleted: 0 })).logged += size;
    const range = ranges.get(key);
    if (change.type !== "removed" || range === undefined) return;
    range.deleted = Math.min(range.logged, range.deleted + size);
    // While files come and go, Raft's own thresholds compact the log.
    waitRounds = Math.max(waitRounds, 2);
  });
  async function compact(deletedBytes: number): Promise<void> {
    if (deletedBytes < (await estimateSnapshotBytes(node))) return;
    await expectSpaceForSnapshot(node, "purge");
    const { index } = await group.raft.snapshot({
      timeoutMs: maxCallTimeoutMs,
      compact: "unretained",
    });
    logger.debug({ index, deletedBytes }, "Compacted the log to drop deleted files");
  }
  let compactedBefore = Infinity;
  return {
    runRound() {
      if (ranges.size === 0) return;
      const { compactedIndex, lastIndex } = group.raft.status();
      // Compacted entries stay in their segment files until those are rewritten.
      if (compactedIndex > compactedBefore) {
        compactedBefore = Infinity;
        walrus?.reclaim().catch(() => undefined);
      }
      let deletedBytes = 0;
      for (const [key, { deleted }] of ranges) {
        if (Math.min(lastIndex, (key + 1) * entriesPerRange - 1) <= compactedIndex)
          ranges.delete(key);
        else deletedBytes += deleted;
      }
      waitRounds = Math.max(0, waitRounds - 1);
      if (waitRounds > 0 || deletedBytes < minDeletedBytes) return;
      if (2 * deletedBytes < wal.status().liveBytes || !group.stateMachine.isWorking) return;
      waitRounds = retryRounds;
      compactedBefore = compactedIndex;
      compact(deletedBytes).catch((error: unknown) =>
        logger.debug({ error }, "Failed to compact the log"),
      );
    },
  };
}

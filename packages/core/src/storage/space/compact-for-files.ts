import type { NodeParts } from "../../context/node-parts.ts";
import { getMinFreeBytes } from "../../options/min-free-space.ts";
import { maxCallTimeoutMs } from "../../protocol/retry.ts";
import type { Feature } from "../../types/feature.ts";
import { estimateSnapshotBytes, expectSpaceForSnapshot, getSpace } from "./expect-space.ts";

/** An import can fill a disk between two rounds, so this many bytes of files also cause a check. */
const checkBytes = 1024 * 1024;
/** A backup or a follower may still need the entries, so an attempt can free nothing. */
const retryRounds = 10;

/**
 * Compacts the log once it is larger than the space that is left for files. A small file takes its
 * size twice until then, and Raft's own thresholds may exceed the whole disk. Puts would thus be
 * refused on a disk that their files fill only halfway.
 */
export function compactForFiles(node: NodeParts): Feature {
  const { config, group, wal, walrus, logger, dependencies } = node;
  let uncheckedBytes = 0;
  /** The start of the log before the last snapshot, and the rounds until a retry from there. */
  let attempt = { compactedIndex: 0, waitRounds: 0 };
  let isRunning = false;
  const getLogBytes = (): number => walrus?.status().bytes ?? wal.status().liveBytes;
  async function compactIfDue(): Promise<void> {
    const space = await getSpace(node, config.directory);
    if (space === null) return;
    const reserveBytes = getMinFreeBytes(config, space.totalBytes);
    if (getLogBytes() < space.freeBytes - 2 * reserveBytes) return;
    // Compacted entries stay in their segment files until the others are copied from there.
    const maxCopiedBytes = Math.min(Math.max(reserveBytes, checkBytes), space.freeBytes / 2);
    if (wal.status().liveBytes < maxCopiedBytes) await walrus?.reclaim();
    const { compactedIndex } = group.raft.status();
    if (attempt.waitRounds > 0 && attempt.compactedIndex === compactedIndex) return;
    const minBytes = Math.max(reserveBytes / 4, 2 * (await estimateSnapshotBytes(node)));
    if (wal.status().liveBytes < minBytes) return;
    attempt = { compactedIndex, waitRounds: retryRounds };
    await expectSpaceForSnapshot(node, "purge");
    await group.raft.snapshot({ timeoutMs: maxCallTimeoutMs, compact: "unretained" });
  }
  function check(): void {
    if (isRunning || group.stateMachine.files.index === 0 || !group.stateMachine.isWorking) return;
    if (dependencies.stateMachine.snapshot === undefined || getLogBytes() < checkBytes) return;
    isRunning = true;
    uncheckedBytes = 0;
    compactIfDue()
      .catch((error: unknown) => logger.debug({ error }, "Failed to compact the log"))
      .finally(() => (isRunning = false));
  }
  group.stateMachine.files.subscribe((change) => {
    if (change.type === "published") uncheckedBytes += change.file.size;
    if (uncheckedBytes >= checkBytes) check();
  });
  return {
    runRound() {
      attempt.waitRounds--;
      check();
    },
  };
}

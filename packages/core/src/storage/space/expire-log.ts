import { ifMissing } from "@octopii/common";
import type { NodeParts } from "../../context/node-parts.js";
import { hasSpaceForTwoSnapshots } from "./expect-space.js";
import { purgeLog } from "./purge-log.js";

const maxCheckIntervalMs = 60 * 60 * 1000;

/**
 * Keeps entries from staying in the log for longer than `logRetentionMs`, until the node closes.
 * Twice in that time, it takes a snapshot and purges the log up to the snapshot before it, so that
 * the last half of the period can still be replayed.
 *
 * A timer alone would never fire on a node that restarts often. The period therefore begins at the
 * modification time of the empty file `unpurged-since`. An idle node writes nothing.
 */
export function expireLog(node: NodeParts): void {
  const { directory, logRetentionMs } = node.config;
  const { clock, scheduler, fileSystem, logger, stateMachine } = node.dependencies;
  if (stateMachine.snapshot === undefined) return;
  const { raft } = node.group;
  const path = `${directory}/unpurged-since`;
  const intervalMs = Math.min(maxCheckIntervalMs, logRetentionMs / 16);
  let purgedIndex = 0;
  const mark = async (): Promise<void> => {
    const file = await fileSystem.open(path, { mode: "create" });
    try {
      // The file system's own clock may differ from the one that `check` reads.
      await file.setAttributes({ modifiedAtMs: clock.wallTime() });
    } finally {
      await file.close();
    }
  };
  const check = async (): Promise<void> => {
    if (raft.status().appliedIndex <= purgedIndex) return;
    const marker = await fileSystem.stat(path).catch(ifMissing(null));
    if (marker === null) return mark();
    // A time far ahead comes from a wrong clock, and must not postpone the purge indefinitely.
    if (Math.abs(clock.wallTime() - marker.modifiedAtMs) < logRetentionMs / 2) return;
    const keepsPrevious = await hasSpaceForTwoSnapshots(node);
    purgedIndex = await purgeLog(node, { timeoutMs: maxCheckIntervalMs }, keepsPrevious);
    await fileSystem.remove(path);
    if (raft.status().appliedIndex > purgedIndex) await mark();
  };
  const schedule = (): void => {
    if (raft.stoppedBy !== null) return;
    scheduler.setTimer(intervalMs, () => void check().catch(warn).then(schedule));
  };
  const warn = (error: unknown): void => {
    if (raft.stoppedBy === null) logger.warn({ error }, "Failed to purge the log; retrying later");
  };
  schedule();
}

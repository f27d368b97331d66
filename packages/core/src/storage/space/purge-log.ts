import { ifMissing } from "@octopii/common";
import { entryTopic, memberGroup } from "@octopii/raft-server/internal";
import type { NodeParts } from "../../context/node-parts.ts";
import type { FileKeeper } from "../../files/keeper/file-keeper.ts";
import { encodePurge } from "../../protocol/envelope.ts";
import type { AttemptLimits, RetryContext } from "../../protocol/retry.ts";
import { CoreError, configurationError } from "../../types/errors.ts";
import { expectSpaceForSnapshot, hasSpaceForTwoSnapshots } from "./expect-space.ts";

const pollMs = 50;
const maxCheckIntervalMs = 60 * 60 * 1000;

interface PurgeParts extends NodeParts {
  /** If present, a purge also waits for the removal of deleted files. */
  readonly files?: Pick<FileKeeper, "local" | "purger">;
}

/**
 * Runs {@link purgeLog} for an operator, who relies on the deleted values being gone afterwards.
 * @throws {CoreError} `CONFIGURATION_INVALID` with a custom log, whose files it cannot rewrite.
 */
export async function purgeLogOnRequest(
  node: PurgeParts,
  retries: RetryContext,
  propose: (entry: Uint8Array, limits: AttemptLimits) => Promise<unknown>,
): Promise<number> {
  if (node.walrus === null)
    throw configurationError([
      `purging the log needs Walrus, but node ${node.config.id} has the dependency openLog. Take a snapshot, and erase the dropped entries with that log's own tools`,
    ]);
  const { raft, stateMachine } = node.group;
  await raft.readIndex(retries.limits);
  // Every snapshot has the results that the sessions keep, and a result may quote a deleted value.
  const hasKeys = (stateMachine.hooks?.keys.bytes ?? 0) > 0;
  if (stateMachine.sessions.size > 0 || hasKeys) await propose(encodePurge(), retries.limits);
  return purgeLog(node, retries.limits);
}

/**
 * Removes every committed entry and every older snapshot from this node's files, so that they hold
 * no value that has been deleted. Waits until a continuous backup has those entries.
 * @param keepsPrevious - Keeps the node's current snapshot and the log after it. A new snapshot is
 *   still taken, so that the next call removes them.
 * @returns The last index that was removed.
 * @throws {CoreError} `TIMEOUT`, `UNAVAILABLE`, or `BACKUP_FAILED` if a snapshot does not fit.
 */
async function purgeLog(
  node: PurgeParts,
  limits: AttemptLimits,
  keepsPrevious = false,
): Promise<number> {
  const { config, dependencies, clock, group, wal, walrus, snapshots, backup, retryTimers } = node;
  const { raft } = group;
  const deadline = clock.now() + limits.timeoutMs;
  const waitUntil = async (
    isDone: () => Promise<boolean> | boolean,
    cause: string | (() => string),
  ) => {
    while (!(await isDone())) {
      if (clock.now() + 2 * pollMs >= deadline) {
        const reason = typeof cause === "string" ? cause : cause();
        throw new CoreError("OCTOPII_TIMEOUT", `Node ${config.id} kept its log: ${reason}.`);
      }
      await retryTimers.sleep(pollMs, limits.signal);
    }
  };
  const snapshotsPath = `${config.directory}/snapshots`;
  const hasOnlySnapshotsFrom = async (index: number): Promise<boolean> => {
    const current = (await snapshots.list(memberGroup)).filter(
      (snapshot) => snapshot.index >= index,
    );
    // A superseded snapshot is not listed, but its file stays until its last reader has finished.
    const names = await dependencies.fileSystem.readDirectory(snapshotsPath);
    return names.filter((name) => name.endsWith(".snapshot")).length === current.length;
  };
  const committed = await raft.readIndex(limits);
  const index = keepsPrevious ? raft.status().snapshotIndex : committed;
  // Removing entries before their upload would leave a gap in the backup. A `refusal` means that
  // this cluster may not write to the destination, so there is no upload to wait for.
  if (config.backup !== null) {
    await waitUntil(
      () => backup.refusal !== null || (backup.position?.index ?? 0) >= index,
      `the continuous backup lacks entry ${index}. Check the destination, and retry`,
    );
    // Release the entries up to `index`, which Raft may still be retaining for the backup.
    raft.retainLog(index);
  }
  if (group.stateMachine.files.index > 0) await node.files?.local.load();
  const findObstacle = node.files?.purger.findDeletedContent(index) ?? (() => null);
  await waitUntil(
    () => findObstacle() === null,
    () => `${findObstacle()}`,
  );
  await expectSpaceForSnapshot(node, "purge");
  // `previous` compacts the log up to the snapshot before the new one. `unretained` compacts up to
  // the new one, without the usual trailing entries. Both obey `retainLog`.
  const compact = keepsPrevious ? "previous" : "unretained";
  // If a snapshot is already running, `snapshot()` returns that one, which may be older than
  // `committed` and still hold deleted values. Repeat until a snapshot is new enough.
  let snapshotIndex = 0;
  while (snapshotIndex < committed) {
    const snapshot = await raft.snapshot({ ...limits, compact });
    snapshotIndex = snapshot.index;
  }
  await waitUntil(
    async () =>
      wal.bounds(entryTopic(memberGroup)).first > index && (await hasOnlySnapshotsFrom(index)),
    "a member that is catching up or a backup is reading it. Retry when that has finished",
  );
  // `walrus` is null with a custom write-ahead log, which decides itself when to rewrite its files.
  if (walrus === null) return index;
  // Compacted entries stay in their segment files. `reclaim(true)` rewrites the log however little
  // that frees, but only logs a failure. It has succeeded if all the current segments are gone.
  const { lastSegment } = walrus.status();
  await walrus.sync();
  await walrus.reclaim(true);
  // A removal is durable only after an fsync of the directory. Without it, a power loss could bring
  // back the files with the deleted values.
  for (const path of [snapshotsPath, walrus.status().directory])
    await dependencies.fileSystem.syncDirectory(path);
  if (walrus.status().firstSegment > lastSegment) return index;
  const message = `Node ${config.id} could not rewrite its log files. Its log messages name the cause. Fix that, and retry.`;
  throw new CoreError("OCTOPII_UNAVAILABLE", message);
}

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

import { getErrorCode, getErrorMessage } from "@octopii/common";
import type { BackupMessages } from "../../client/write-backup.js";
import { toCallerError } from "../../protocol/error-mapping.js";
import { maxCallTimeoutMs } from "../../protocol/retry.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { encodeBackup } from "./backup-format.js";
import { expectSpaceForSnapshot } from "./backup-space.js";

/** The dependencies of {@link takeBackup}. */
interface BackupDependencies {
  readonly context: NodeContext;
  /** Resolves when the node has applied every write that was acknowledged before the call. */
  catchUp(): Promise<unknown>;
  /** Rejects if the state at `index` must not be backed up. */
  checkState(index: number): Promise<void>;
  /** @throws {CoreError} `CLOSED`. */
  expectRunning(): RunningNode;
}

/** A snapshot is missing if a newer one replaced it before it was opened, which is rare. */
const maxAttempts = 3;

/**
 * Takes a snapshot and streams its file. A slow consumer therefore holds one file open, but no
 * transaction or memory of the state machine.
 */
export async function* takeBackup(deps: BackupDependencies, signal?: AbortSignal): BackupMessages {
  const { config, dependencies } = deps.context;
  const manifest = {
    cluster: config.cluster,
    stateMachine: dependencies.stateMachine.name ?? null,
    createdAt: Math.floor(dependencies.clock.wallTime()),
  };
  await deps.catchUp();
  const {
    group: { raft },
    snapshots,
  } = deps.expectRunning();
  const { appliedIndex } = raft.status();
  // `snapshotStallMs` limits a snapshot that makes no progress.
  const limits = { timeoutMs: maxCallTimeoutMs, ...(signal && { signal }) };
  let hasStarted = false;
  for (let attempt = 1; !hasStarted; attempt++) {
    try {
      await expectSpaceForSnapshot(deps.context, deps.expectRunning());
      let metadata = await raft.snapshot(limits);
      // The call may have joined a snapshot that began before the last write.
      while (metadata.index < appliedIndex) metadata = await raft.snapshot(limits);
      const { info, chunks } = encodeBackup(manifest, metadata, {
        fileBytes: await snapshots.getFileBytes(0, metadata.index),
        chunks: snapshots.read(0, metadata.index),
      });
      for await (const chunk of chunks) {
        // The file is open now, so a newer snapshot cannot remove it during the wait.
        if (!hasStarted) await deps.checkState(metadata.index);
        deps.expectRunning();
        if (!hasStarted) yield info;
        hasStarted = true;
        yield chunk;
      }
    } catch (error) {
      signal?.throwIfAborted();
      const isReplaced = getErrorCode(error) === "OCTOPII_CORE_SNAPSHOT_MISSING";
      if (isReplaced && !hasStarted && attempt < maxAttempts) continue;
      const cause = toCallerError(error);
      if (isCoreError(cause)) throw cause;
      const message = `Node ${config.id} could not read its snapshot for the backup: ${getErrorMessage(cause)}`;
      throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause });
    }
  }
}

import { getErrorCode, getErrorMessage, getParentDirectory, orAborted } from "@octopii/common";
import type { RpcRouter } from "@octopii/rpc";
import { type BackupMessages, writeBackup } from "../../client/write-backup.js";
import type { Settings } from "../../options/settings.js";
import { toCallerError, toRpcError } from "../../protocol/error-mapping.js";
import { backupMethod, historyMethod } from "../../protocol/methods.js";
import { maxCallTimeoutMs, type RetryContext, RetryState } from "../../protocol/retry.js";
import { readIndexForClient } from "../../replication/read-index.js";
import type { BackupInfo, BackupOptions, BackupTarget } from "../../types/backup.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import { expectSpaceForFile, expectSpaceForSnapshot } from "../space/expect-space.js";
import { type BackupParts, type BackupSettings, createBackedUpNode } from "./backed-up-node.js";
import type { EncodedBackup } from "./backup-format.js";
import {
  confirmationTimeoutMs,
  copyGroup,
  openSnapshotBackup,
  waitForConfirmation,
} from "./snapshot-backup.js";

type Context = BackupSettings & Settings<"continuousBackup">;

/** The dependencies of {@link NodeBackups}. */
interface NodeBackupsDependencies {
  /** @throws {CoreError} `CLOSED`, or `UNAVAILABLE` before the node has been admitted. */
  expectReady(): BackupParts;
  attempts(options: CallOptions): RetryContext;
}

/** A snapshot is missing if a newer one replaced it before it was opened, which is rare. */
const maxAttempts = 3;

/** Takes a backup file of a node, for its own process or a remote client. */
export class NodeBackups {
  readonly #context: Context;
  readonly #deps: NodeBackupsDependencies;
  /** The temporary snapshot that is being written. Concurrent backups share it. */
  #copying: Promise<number> | null = null;
  /** The calls that are writing a temporary snapshot, or have yet to open one. */
  #holders = 0;

  constructor(context: Context, deps: NodeBackupsDependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  write(target: BackupTarget, options: BackupOptions): Promise<BackupInfo> {
    const open = (signal?: AbortSignal): BackupMessages =>
      typeof target === "string" ? this.#takeForFile(target, signal) : this.#take(signal, false);
    return writeBackup(open, target, options, this.#context.dependencies);
  }

  /** Serves clients. */
  start(router: RpcRouter): void {
    router.handleStream(backupMethod, (_requests, { signal }) => this.#serve(signal));
    router.handleStream(historyMethod, (_requests, { signal }) => this.#serveHistory(signal));
  }

  async *#serveHistory(signal: AbortSignal): AsyncGenerator<Uint8Array | string, void, void> {
    const { config, dependencies } = this.#context;
    try {
      if (dependencies.continuousBackup === null)
        throw new CoreError(
          "OCTOPII_CORE_BACKUP_FAILED",
          `Node ${config.id} cannot send its snapshot and log. Pass continuousBackup of @octopii/backup to createNode().`,
        );
      await this.#catchUp(signal, true);
      const node = createBackedUpNode(this.#context, this.#deps.expectReady());
      yield* dependencies.continuousBackup.streamHistory(node);
    } catch (error) {
      signal.throwIfAborted();
      const cause = toCallerError(error);
      if (isCoreError(cause)) throw toRpcError(cause);
      const message = `Node ${config.id} could not send its snapshot and log: ${getErrorMessage(cause).replace(/\.$/, "")}. Retry, or read a continuous backup.`;
      throw toRpcError(new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause }));
    }
  }

  async *#serve(signal: AbortSignal): BackupMessages {
    try {
      yield* this.#take(signal, true);
    } catch (error) {
      throw toRpcError(error);
    }
  }

  async *#takeForFile(path: string, signal: AbortSignal | undefined): BackupMessages {
    for await (const message of this.#take(signal, false)) {
      if (!(message instanceof Uint8Array))
        await expectSpaceForFile(this.#context, getParentDirectory(path) ?? ".", message.bytes);
      yield message;
    }
  }

  /**
   * Takes a snapshot and streams its file. A slow consumer therefore holds one file open, but no
   * transaction or memory of the state machine.
   */
  async *#take(signal: AbortSignal | undefined, isRemote: boolean): BackupMessages {
    const context = this.#context;
    const { config, dependencies } = context;
    const time = Math.floor(dependencies.clock.wallTime());
    await this.#catchUp(signal, isRemote);
    let hasStarted = false;
    for (let attempt = 1; !hasStarted; attempt++) {
      try {
        const running = this.#deps.expectReady();
        const { info, chunks, first } = await this.#holdCopies(running, async () => {
          const backup = await this.#open(running, time, signal);
          // A temporary snapshot may be removed as soon as this callback returns. Read the first
          // chunk now, because that opens the file and keeps it until `chunks` is closed.
          return { ...backup, first: await backup.chunks.next() };
        });
        try {
          await this.#expectConfirmed(info.index, signal);
          hasStarted = true;
          yield info;
          for (let next = first; next.done !== true; next = await chunks.next()) {
            this.#deps.expectReady();
            yield next.value;
          }
        } finally {
          await chunks.return?.();
        }
      } catch (error) {
        signal?.throwIfAborted();
        const isReplaced = getErrorCode(error) === "OCTOPII_RAFT_SNAPSHOT_MISSING";
        if (isReplaced && !hasStarted && attempt < maxAttempts) continue;
        const cause = toCallerError(error);
        if (isCoreError(cause)) throw cause;
        const message = `Node ${config.id} could not read its snapshot for the backup: ${getErrorMessage(cause)}`;
        throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause });
      }
    }
  }

  /**
   * Opens a snapshot of everything that has been applied. A new one is only temporary: as the
   * node's own, it would compact the log, from which an operator may need to undo a mistake. The
   * snapshot storage keeps temporary ones apart, under the group ID `copyGroup`.
   */
  async #open(running: BackupParts, time: number, signal?: AbortSignal): Promise<EncodedBackup> {
    const context = this.#context;
    const { raft } = running.group;
    const { appliedIndex, snapshotIndex } = raft.status();
    if (snapshotIndex >= appliedIndex)
      return openSnapshotBackup(context, running, { index: snapshotIndex, time });
    let index = 0;
    // A snapshot that another backup has started may lack the last writes. Repeat until one has
    // them.
    while (index < appliedIndex) {
      this.#copying ??= this.#holdCopies(running, async () => {
        await expectSpaceForSnapshot(context, running);
        return (await raft.copySnapshot(copyGroup, { timeoutMs: maxCallTimeoutMs })).index;
      }).finally(() => {
        this.#copying = null;
      });
      index = await (signal ? orAborted(this.#copying, signal) : this.#copying);
    }
    return openSnapshotBackup(context, running, { index, time }, copyGroup);
  }

  /** Keeps the temporary snapshots during `work`. The last call to finish removes them. */
  async #holdCopies<Result>(
    { snapshots }: BackupParts,
    work: () => Promise<Result>,
  ): Promise<Result> {
    this.#holders++;
    try {
      return await work();
    } finally {
      if (--this.#holders === 0) await snapshots.removeBelow(copyGroup, Infinity);
    }
  }

  /** Resolves when the node has applied every write that was acknowledged before the call. */
  #catchUp(signal: AbortSignal | undefined, isRemote: boolean): Promise<void> {
    // A remote client can try another member, so its call fails quickly: it is not retried, and
    // `readIndexForClient` does not wait for a leader. A local call is retried as idempotent.
    const limits = isRemote
      ? { timeoutMs: 2 * this.#context.config.electionTimeoutMs, retry: false }
      : {};
    return this.#deps.attempts({ ...limits, ...(signal && { signal }) }).run(async (attempt) => {
      const { group } = this.#deps.expectReady();
      // A read index shows only that this node has applied enough entries. Also refuse the backup
      // if its log is known to contradict the leader's, or its state that of the majority.
      group.expectConsistentLog();
      group.expectMajorityState();
      await (isRemote ? readIndexForClient(group.raft, attempt) : group.raft.readIndex(attempt));
      group.stateMachine.expectWorking();
    }, new RetryState(true));
  }

  async #expectConfirmed(index: number, signal: AbortSignal | undefined): Promise<void> {
    if (await waitForConfirmation(this.#context, this.#deps.expectReady(), { index }, signal))
      return;
    const message = `Node ${this.#context.config.id} takes no backup, because no majority of the voters confirmed its state within ${confirmationTimeoutMs} ms. Check "octopii status" for diverged or halted nodes, then retry. To save this state anyway, stop the node and copy its data directory.`;
    throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message);
  }
}

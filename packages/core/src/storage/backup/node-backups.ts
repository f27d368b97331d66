import { getErrorCode, getErrorMessage, getParentDirectory, orAborted } from "@octopii/common";
import type { RpcRouter } from "@octopii/rpc";
import { type BackupMessages, writeBackup } from "../../client/write-backup.ts";
import type { Lifecycle } from "../../context/lifecycle.ts";
import type { NodeContext } from "../../context/node-context.ts";
import { readSmallFiles } from "../../files/disk/read-small-files.ts";
import { toCallerError, toRpcError } from "../../protocol/error-mapping.ts";
import type { FileRecord } from "../../protocol/file-entry.ts";
import { splitBytes } from "../../protocol/file-methods.ts";
import { backupMethod, historyMethod } from "../../protocol/methods.ts";
import { maxCallTimeoutMs, RetryState } from "../../protocol/retry.ts";
import { readIndexForClient } from "../../replication/read-index.ts";
import type { BackupInfo, BackupOptions, BackupTarget } from "../../types/backup.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import { expectSpaceForFile, expectSpaceForSnapshot } from "../space/expect-space.ts";
import { type BackupParts, createBackedUpNode } from "./backed-up-node.ts";
import { describeFiles, encodeFiles, LostFileError, measureFiles } from "./backup-files.ts";
import {
  confirmationTimeoutMs,
  copyGroup,
  openSnapshotBackup,
  type SnapshotBackup,
  waitForConfirmation,
} from "./snapshot-backup.ts";

/** A snapshot is missing if a newer one replaced it before it was opened, which is rare. */
const maxAttempts = 3;

/** Takes a backup file of a node, for its own process or a remote client. */
export class NodeBackups {
  readonly #context: NodeContext;
  readonly #life: Lifecycle<BackupParts>;
  /** The temporary snapshot that is being written. Concurrent backups share it. */
  #copying: Promise<number> | null = null;
  /** The calls that are writing a temporary snapshot, or have yet to open one. */
  #holders = 0;

  constructor(life: Lifecycle<BackupParts>) {
    this.#context = life.context;
    this.#life = life;
  }

  write(target: BackupTarget, options: BackupOptions): Promise<BackupInfo> {
    const open = (signal?: AbortSignal): BackupMessages => {
      const messages = this.#take(signal, false, options.files !== false);
      return typeof target === "string" ? this.#expectSpace(target, messages) : messages;
    };
    return writeBackup(open, target, options, this.#context.dependencies);
  }

  /** Serves clients. */
  start(router: RpcRouter): void {
    router.handleStream(backupMethod, (requests, { signal }) => this.#serve(requests, signal));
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
      const node = createBackedUpNode(this.#life.expectReady());
      yield* this.#fitInFrames(dependencies.continuousBackup.streamHistory(node));
    } catch (error) {
      signal.throwIfAborted();
      const cause = toCallerError(error);
      if (isCoreError(cause)) throw toRpcError(cause);
      const message = `Node ${config.id} could not send its snapshot and log: ${getErrorMessage(cause).replace(/\.$/, "")}. Retry, or read a continuous backup.`;
      throw toRpcError(new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause }));
    }
  }

  async *#serve(requests: AsyncIterable<unknown>, signal: AbortSignal): BackupMessages {
    let hasFiles = true;
    for await (const _request of requests) hasFiles = false;
    try {
      yield* this.#fitInFrames(this.#take(signal, true, hasFiles));
    } catch (error) {
      throw toRpcError(error);
    }
  }

  /** A frame's limit follows `maxEntryBytes`, which may be far below the size of a chunk. */
  async *#fitInFrames<Other>(
    messages: AsyncIterable<Other | Uint8Array>,
  ): AsyncGenerator<Other | Uint8Array, void, void> {
    const { maxEntryBytes } = this.#context.config;
    for await (const message of messages)
      if (message instanceof Uint8Array) yield* splitBytes(message, maxEntryBytes);
      else yield message;
  }

  async *#expectSpace(path: string, messages: BackupMessages): BackupMessages {
    let isFirst = true;
    for await (const message of messages) {
      if (isFirst && !(message instanceof Uint8Array))
        await expectSpaceForFile(this.#context, getParentDirectory(path) ?? ".", message.bytes);
      isFirst = false;
      yield message;
    }
  }

  /**
   * Takes a snapshot and streams its file. A slow consumer therefore holds one file open, but no
   * transaction or memory of the state machine.
   */
  async *#take(
    signal: AbortSignal | undefined,
    isRemote: boolean,
    hasFiles: boolean,
  ): BackupMessages {
    const { config, clock } = this.#context;
    const time = Math.floor(clock.wallTime());
    await this.#catchUp(signal, isRemote);
    let hasStarted = false;
    for (let attempt = 1; !hasStarted; attempt++) {
      let releaseFiles: (() => void) | undefined;
      try {
        const running = this.#life.expectReady();
        // The snapshot's files may be deleted while the backup is read, so keep their copies.
        const { appliedIndex } = running.group.raft.status();
        releaseFiles = running.files.local.cleaner.retain(() => appliedIndex);
        const { info, chunks, first, files } = await this.#holdCopies(running, async () => {
          const backup = await this.#open(running, time, hasFiles, signal);
          // A temporary snapshot may be removed as soon as this callback returns. Read the first
          // chunk now, because that opens the file and keeps it until `chunks` is closed.
          return { ...backup, first: await backup.chunks.next() };
        });
        try {
          await this.#expectConfirmed(info.index, signal);
          hasStarted = true;
          const published = hasFiles ? files.listPublished() : [];
          const described = published.length > 0 && { files: describeFiles(published.length, []) };
          yield { ...info, bytes: info.bytes + measureFiles(published), ...described };
          for (let next = first; next.done !== true; next = await chunks.next()) {
            this.#life.expectReady();
            yield next.value;
          }
          if (described) yield* this.#appendFiles(info, published, signal);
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
      } finally {
        releaseFiles?.();
      }
    }
  }

  /**
   * Yields the bytes of the files. A lost one shortens the backup, so a new description follows.
   */
  async *#appendFiles(
    info: BackupInfo,
    files: readonly FileRecord[],
    signal: AbortSignal | undefined,
  ): BackupMessages {
    const running = this.#life.expectReady();
    async function* read(file: FileRecord): AsyncGenerator<Uint8Array, void, void> {
      try {
        yield* running.files.reader.read(file, { ...(signal && { signal }) });
      } catch (cause) {
        // A deleted file is not lost to the cluster, and the next backup will not need it.
        const isDeleted = running.group.stateMachine.files.get(file.id) === undefined;
        if (!isDeleted && isCoreError(cause, "OCTOPII_CORE_FILE_LOST")) throw new LostFileError();
        const problem = isDeleted ? "it was deleted meanwhile. Retry." : getErrorMessage(cause);
        const message = `The backup cannot read the file ${JSON.stringify(file.name)}: ${problem}`;
        throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause });
      }
    }
    const lost: string[] = [];
    let { bytes } = info;
    const readSmall = readSmallFiles.bind(null, running.files.local);
    for await (const chunk of encodeFiles(files, read, lost, readSmall)) {
      this.#life.expectReady();
      bytes += chunk.length;
      yield chunk;
    }
    if (lost.length > 0) yield { ...info, bytes, files: describeFiles(files.length, lost) };
  }

  /**
   * Opens a snapshot of everything that has been applied. A new one is only temporary: as the
   * node's own, it would compact the log, from which an operator may need to undo a mistake. The
   * snapshot storage keeps temporary ones apart, under the group ID `copyGroup`.
   */
  async #open(
    running: BackupParts,
    time: number,
    hasFiles: boolean,
    signal?: AbortSignal,
  ): Promise<SnapshotBackup> {
    const { raft } = running.group;
    const { appliedIndex, snapshotIndex } = raft.status();
    if (snapshotIndex >= appliedIndex)
      return openSnapshotBackup(running, { index: snapshotIndex, time }, hasFiles);
    let index = 0;
    // A snapshot that another backup has started may lack the last writes. Repeat until one has
    // them.
    while (index < appliedIndex) {
      this.#copying ??= this.#holdCopies(running, async () => {
        await expectSpaceForSnapshot(running);
        return (await raft.copySnapshot(copyGroup, { timeoutMs: maxCallTimeoutMs })).index;
      }).finally(() => {
        this.#copying = null;
      });
      index = await (signal ? orAborted(this.#copying, signal) : this.#copying);
    }
    return openSnapshotBackup(running, { index, time }, hasFiles, copyGroup);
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
    return this.#life
      .createRetryContext({ ...limits, ...(signal && { signal }) })
      .run(async (attempt) => {
        const { group } = this.#life.expectReady();
        // A read index shows only that this node has applied enough entries. Also refuse the backup
        // if its log is known to contradict the leader's, or its state that of the majority.
        group.expectConsistentLog();
        group.expectMajorityState();
        await (isRemote ? readIndexForClient(group.raft, attempt) : group.raft.readIndex(attempt));
        group.stateMachine.expectWorking();
      }, new RetryState(true));
  }

  async #expectConfirmed(index: number, signal: AbortSignal | undefined): Promise<void> {
    if (await waitForConfirmation(this.#life.expectReady(), index, signal)) return;
    const message = `Node ${this.#context.config.id} takes no backup, because no majority of the voters confirmed its state within ${confirmationTimeoutMs} ms. Check "octopii status" for diverged or halted nodes, then retry. To save this state anyway, stop the node and copy its data directory.`;
    throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message);
  }
}

import { getErrorCode, getErrorMessage, getParentDirectory, ifMissing } from "@octopii/common";
import type { RpcRouter } from "@octopii/rpc";
import { type BackupMessages, writeBackup } from "../../client/write-backup.js";
import { toCallerError, toRpcError } from "../../protocol/error-mapping.js";
import { backupMethod } from "../../protocol/methods.js";
import { maxCallTimeoutMs, type RetryContext, RetryState } from "../../protocol/retry.js";
import { readIndexForClient } from "../../replication/read-index.js";
import type { TaskContext } from "../../runtime/task.js";
import type {
  BackupInfo,
  BackupOptions,
  BackupSchedule,
  BackupTarget,
} from "../../types/backup.js";
import type { CallOptions } from "../../types/call-options.js";
import { CoreError, isCoreError } from "../../types/errors.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { encodeBackup } from "./backup-format.js";
import { expectSpaceForFile, expectSpaceForSnapshot, getMissingBytes } from "./backup-space.js";
import { verifyBackup } from "./restore-backup.js";

/** The dependencies of {@link NodeBackups}. */
interface NodeBackupsDependencies {
  /** @throws {CoreError} `CLOSED`, or `UNAVAILABLE` before the node has been admitted. */
  expectReady(): RunningNode;
  attempts(options: CallOptions): RetryContext;
  /** Returns 0 until the node knows its cluster. */
  getClusterId(): number;
}

/** What requested a backup. */
type Origin = "local" | "remote" | "schedule";

/** A snapshot is missing if a newer one replaced it before it was opened, which is rare. */
const maxAttempts = 3;
const maxRetryDelayMs = 60_000;
/** Members exchange hashes once a second. */
const confirmationTimeoutMs = 5_000;
/**
 * A file name after the cluster name and node ID: the time in milliseconds and the
 * cluster ID. The ID keeps a cluster that starts empty after a total loss from deleting the backups
 * of its predecessor.
 */
const namePattern = /^(\d+)-(\d+)\.backup(\.\d+\.tmp)?$/;

/** Takes a node's backups: on request, for remote clients, and on a schedule. */
export class NodeBackups {
  /** When the newest scheduled backup began, in milliseconds since 1970. */
  lastScheduledAt: number | null = null;
  readonly #context: NodeContext;
  readonly #deps: NodeBackupsDependencies;
  readonly #prefix: string;
  readonly #stopping = new AbortController();

  constructor(context: NodeContext, deps: NodeBackupsDependencies) {
    this.#context = context;
    this.#deps = deps;
    this.#prefix = `${context.config.cluster}.${context.config.id}.`;
  }

  write(target: BackupTarget, options: BackupOptions): Promise<BackupInfo> {
    const open = (signal?: AbortSignal): BackupMessages =>
      typeof target === "string"
        ? this.#takeForFile(target, signal, "local")
        : this.#take(signal, "local");
    return writeBackup(open, target, options, this.#context.dependencies);
  }

  /** Serves clients and starts the schedule. */
  start(router: RpcRouter): void {
    router.handleStream(backupMethod, (_requests, { signal }) => this.#serve(signal));
    const { backup } = this.#context.config;
    if (backup === null) return;
    const run = (task: TaskContext): Promise<void> => this.#runSchedule(backup, task);
    const options = { name: "backups", onClose: "cancel", signal: this.#stopping.signal } as const;
    this.#context.dependencies.tasks.spawn(run, options);
  }

  /** Cancels the schedule. Call it before the node rejects calls, which would fail a backup. */
  stop(): void {
    this.#stopping.abort();
  }

  async *#serve(signal: AbortSignal): BackupMessages {
    try {
      yield* this.#take(signal, "remote");
    } catch (error) {
      throw toRpcError(error);
    }
  }

  async *#takeForFile(
    path: string,
    signal: AbortSignal | undefined,
    origin: Origin,
  ): BackupMessages {
    for await (const message of this.#take(signal, origin)) {
      if (!(message instanceof Uint8Array))
        await expectSpaceForFile(this.#context, getParentDirectory(path) ?? ".", message.bytes);
      yield message;
    }
  }

  /**
   * Takes a snapshot and streams its file. A slow consumer therefore holds one file open, but no
   * transaction or memory of the state machine.
   */
  async *#take(signal: AbortSignal | undefined, origin: Origin): BackupMessages {
    const { config, dependencies } = this.#context;
    const manifest = {
      cluster: config.cluster,
      stateMachine: dependencies.stateMachine.name ?? null,
      createdAt: Math.floor(dependencies.clock.wallTime()),
    };
    await this.#catchUp(signal, origin === "remote");
    const {
      group: { raft },
      snapshots,
    } = this.#deps.expectReady();
    const { appliedIndex } = raft.status();
    // `snapshotStallMs` limits a snapshot that makes no progress.
    const limits = { timeoutMs: maxCallTimeoutMs, ...(signal && { signal }) };
    let hasStarted = false;
    for (let attempt = 1; !hasStarted; attempt++) {
      try {
        await expectSpaceForSnapshot(this.#context, this.#deps.expectReady());
        let metadata = await raft.snapshot(limits);
        // The call may have joined a snapshot that began before the last write.
        while (metadata.index < appliedIndex) metadata = await raft.snapshot(limits);
        const { info, chunks } = encodeBackup(manifest, metadata, {
          fileBytes: await snapshots.getFileBytes(0, metadata.index),
          chunks: snapshots.read(0, metadata.index),
        });
        for await (const chunk of chunks) {
          // The file is open now, so a newer snapshot cannot remove it during the wait.
          // The schedule confirms the state afterwards, and keeps the older files if that fails.
          if (!hasStarted && origin !== "schedule")
            await this.#expectConfirmed(metadata.index, signal);
          this.#deps.expectReady();
          if (!hasStarted) yield info;
          hasStarted = true;
          yield chunk;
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

  /** Resolves when the node has applied every write that was acknowledged before the call. */
  #catchUp(signal: AbortSignal | undefined, isRemote: boolean): Promise<void> {
    // Fail quickly without a leader, so that the client tries another member.
    const limits = isRemote
      ? { timeoutMs: 2 * this.#context.config.electionTimeoutMs, retry: false }
      : {};
    return this.#deps.attempts({ ...limits, ...(signal && { signal }) }).run(async (attempt) => {
      const { group } = this.#deps.expectReady();
      group.expectConsistentLog();
      group.expectMajorityState();
      await (isRemote ? readIndexForClient(group.raft, attempt) : group.raft.readIndex(attempt));
      group.stateMachine.expectWorking();
    }, new RetryState(true));
  }

  async #expectConfirmed(index: number, signal: AbortSignal | undefined): Promise<void> {
    if (await this.#waitForConfirmation(index, signal)) return;
    const message = `Node ${this.#context.config.id} takes no backup, because no majority of the voters confirmed its state within ${confirmationTimeoutMs} ms. Check "octopii status" for diverged or halted nodes, then retry. To save this state anyway, use the backup option, or stop the node and copy its data directory.`;
    throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message);
  }

  async #runSchedule(schedule: Required<BackupSchedule>, task: TaskContext): Promise<void> {
    const { clock, logger } = this.#context.dependencies;
    const { directory, intervalMs } = schedule;
    while (this.#deps.getClusterId() === 0) await task.sleep(this.#context.config.tickMs);
    for (let isFirst = true; ; isFirst = false) {
      try {
        // Continue the schedule of the last run, so that restarts neither delay nor add backups.
        if (isFirst) this.lastScheduledAt = (await this.#list(directory)).at(-1)?.time ?? null;
        const dueInMs = (this.lastScheduledAt ?? -Infinity) + intervalMs - clock.wallTime();
        await task.sleep(Math.ceil(Math.min(Math.max(dueInMs, 0), intervalMs)));
        await this.#writeScheduled(schedule, task);
      } catch (error) {
        if (task.signal.aborted) return;
        const retryMs = Math.min(intervalMs, maxRetryDelayMs);
        logger.error({ error, directory, retryMs }, "Scheduled backup failed");
        await task.sleep(retryMs);
      }
    }
  }

  async #writeScheduled(
    { directory, keep }: Required<BackupSchedule>,
    task: TaskContext,
  ): Promise<void> {
    const { clock, fileSystem, logger } = this.#context.dependencies;
    const time = Math.floor(clock.wallTime());
    await this.#makeDirectory(directory);
    // Names must sort in the order of the backups, even if the clock has been set back.
    const nameTime = Math.max(time, ((await this.#list(directory)).at(-1)?.time ?? 0) + 1);
    const path = `${directory}/${this.#prefix}${nameTime}-${this.#deps.getClusterId()}.backup`;
    const { index, bytes } = await this.#writeOrPrune(directory, path, task);
    const isConfirmed = await this.#confirmState(index, task).catch(async (error: unknown) => {
      if (isCoreError(error, "OCTOPII_UNAVAILABLE")) await fileSystem.remove(path);
      throw error;
    });
    this.lastScheduledAt = time;
    logger.info({ path, index, bytes }, "Scheduled backup written");
    if (!isConfirmed) return;
    for (const file of (await this.#list(directory)).slice(0, -keep))
      await fileSystem.remove(file.path);
  }

  async #writeOrPrune(directory: string, path: string, task: TaskContext): Promise<BackupInfo> {
    for (;;) {
      try {
        const open = (signal?: AbortSignal) => this.#takeForFile(path, signal, "schedule");
        return await writeBackup(open, path, { signal: task.signal }, this.#context.dependencies);
      } catch (error) {
        const missingBytes = getMissingBytes(error);
        if (missingBytes === 0) throw error;
        const { appliedIndex } = this.#deps.expectReady().group.raft.status();
        const isConfirmed = await this.#confirmState(appliedIndex, task);
        if (!isConfirmed || !(await this.#prune(directory, missingBytes))) throw error;
      }
    }
  }

  /**
   * Waits until a majority of the voters has confirmed the state at `index`. The absence of an
   * alarm is not enough: it comes late, and a restart clears it.
   * @returns False after a timeout.
   * @throws {CoreError} `UNAVAILABLE` if a majority has another state.
   */
  async #waitForConfirmation(index: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { config, dependencies, retryTimers } = this.#context;
    const deadline = dependencies.clock.now() + confirmationTimeoutMs;
    for (;;) {
      const { group, isStateConfirmed } = this.#deps.expectReady();
      group.expectMajorityState();
      if (isStateConfirmed(index)) return true;
      if (dependencies.clock.now() >= deadline) return false;
      await retryTimers.sleep(config.tickMs, signal);
    }
  }

  /** Whether old backups may be deleted. Without a confirmation they may be the only good ones. */
  async #confirmState(index: number, task: TaskContext): Promise<boolean> {
    if (await this.#waitForConfirmation(index, task.signal)) return true;
    this.#context.dependencies.logger.warn(
      { index },
      "Keeping old backups, because no majority of the voters has confirmed this node's state",
    );
    return false;
  }

  /**
   * Deletes this node's oldest backups to free `missingBytes`, except for the newest valid one.
   * @returns False, with nothing deleted, if they are too small.
   */
  async #prune(directory: string, missingBytes: number): Promise<boolean> {
    const { fileSystem, logger } = this.#context.dependencies;
    const paths = (await this.#list(directory)).map(({ path }) => path);
    const kept = await this.#findNewestValid(paths);
    const obsolete = [];
    let freedBytes = 0;
    for (const path of paths) {
      if (path === kept || freedBytes >= missingBytes) continue;
      obsolete.push(path);
      freedBytes += (await fileSystem.stat(path, { mayHang: true })).size;
    }
    if (kept === null || freedBytes < missingBytes) return false;
    for (const path of obsolete) {
      await fileSystem.remove(path);
      logger.warn({ path }, "Deleted a backup early to free space");
    }
    return true;
  }

  async #findNewestValid(paths: readonly string[]): Promise<string | null> {
    const { fileSystem } = this.#context.dependencies;
    for (const path of paths.toReversed()) {
      try {
        await verifyBackup(path, { fileSystem });
        return path;
      } catch (error) {
        if (!isCoreError(error, "OCTOPII_CORE_BACKUP_INVALID")) throw error;
        // A file that could not be read may be valid.
        if (getErrorCode(error.cause) !== undefined) throw error;
      }
    }
    return null;
  }

  /** Creates a directory and its missing parents durably. */
  async #makeDirectory(path: string): Promise<void> {
    const { fileSystem } = this.#context.dependencies;
    const parent = getParentDirectory(path);
    if (parent === null || (await fileSystem.readDirectory(path).catch(ifMissing(null)))) return;
    await this.#makeDirectory(parent);
    await fileSystem.makeDirectory(path);
    await fileSystem.syncDirectory(parent);
  }

  /** Lists this node's backups, oldest first. Removes the partial files that a crash left. */
  async #list(directory: string): Promise<{ path: string; time: number }[]> {
    const { fileSystem } = this.#context.dependencies;
    const files = [];
    for (const name of await fileSystem.readDirectory(directory).catch(ifMissing([]))) {
      const match =
        name.startsWith(this.#prefix) && namePattern.exec(name.slice(this.#prefix.length));
      if (!match || Number(match[2]) !== this.#deps.getClusterId()) continue;
      const path = `${directory}/${name}`;
      if (match[3] !== undefined) await fileSystem.remove(path);
      else files.push({ path, time: Number(match[1]) });
    }
    return files.sort((a, b) => a.time - b.time);
  }
}

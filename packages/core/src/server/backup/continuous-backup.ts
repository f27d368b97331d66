import { getErrorMessage, sleep } from "@octopii/common";
import { raftDefaults } from "@octopii/raft";
import type { BackupConfig } from "../../types/node-options.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { AppliedMoments } from "./applied-moments.js";
import { BackupUploader } from "./backup-uploader.js";
import { describeDestination } from "./open-destination.js";

/** The precision of a restore to a time. */
const pollMs = 100;
/** A shorter delay raises no alarm, because an election can cause one. */
const minLateMs = 10_000;

/**
 * Runs the continuous backup on one node. Only the leader uploads. Every member records times and
 * keeps the entries that the backup lacks, so that it can continue as the next leader.
 */
export class ContinuousBackup {
  readonly #context: NodeContext;
  readonly #running: RunningNode;
  readonly #options: BackupConfig;
  readonly #moments: AppliedMoments;
  #leading: { term: number; uploader: BackupUploader; stopping: AbortController } | null = null;
  /** The wall time at which the backup last had everything. */
  #completeAt = 0;
  #isStopped = false;

  constructor(context: NodeContext, running: RunningNode, options: BackupConfig) {
    this.#context = context;
    this.#running = running;
    this.#options = options;
    this.#moments = new AppliedMoments(
      context.dependencies.clock,
      running.group.raft.status().lastIndex,
    );
    this.#poll();
  }

  /** The newest moment that can be restored, in milliseconds since 1970; null if none is known. */
  get restorableAt(): number | null {
    const { position } = this.#running.backup;
    return position && Math.max(position.time, this.#completeAt);
  }

  /** Uploads the last entries if this node still leads, for at most `timeoutMs`, and stops. */
  async flush(timeoutMs: number): Promise<void> {
    const { clock, scheduler, logger } = this.#context.dependencies;
    const deadline = clock.now() + timeoutMs;
    const { raft } = this.#running.group;
    const { appliedIndex } = raft.status();
    while ((this.#running.backup.position?.index ?? 0) < appliedIndex) {
      this.#followLeadership();
      if (this.#leading === null) break;
      this.#recordMoment();
      this.#leading.uploader.isUrgent = true;
      if (clock.now() >= deadline) {
        logger.warn({ timeoutMs }, "Closing before the backup has the last writes");
        break;
      }
      await sleep(scheduler, pollMs / 4);
    }
    this.#isStopped = true;
    this.#leading?.stopping.abort();
  }

  /** Runs an uploader exactly while this node leads. */
  #followLeadership(): void {
    const { group, bootstrapper } = this.#running;
    const { role, currentTerm } = group.raft.status();
    this.#isStopped ||= group.raft.stoppedBy !== null;
    const isLeader = role === "leader" && bootstrapper.clusterId !== 0 && !this.#isStopped;
    if (!isLeader || this.#leading?.term !== currentTerm) {
      this.#leading?.stopping.abort();
      this.#leading = null;
    }
    if (isLeader && this.#leading === null) this.#startUploader(currentTerm);
  }

  #poll(): void {
    const { config, dependencies } = this.#context;
    const { group, backup, wal } = this.#running;
    const { leaderId, commitIndex, snapshotIndex } = group.raft.status();
    this.#followLeadership();
    if (this.#isStopped) return;
    dependencies.polls.setTimer(pollMs, () => this.#poll());
    this.#recordMoment();
    this.#moments.dropBefore(Math.min(snapshotIndex, backup.position?.index ?? 0));
    if (leaderId !== 0 && (backup.position?.index ?? 0) >= commitIndex)
      this.#completeAt = Math.floor(dependencies.clock.wallTime());
    // Beyond this size, a gap in the backup is better than a full disk.
    const { maxCatchUpBytes = raftDefaults.maxCatchUpBytes } = config.raft;
    const mayRetain = wal.status().liveBytes < maxCatchUpBytes;
    // The backup's last entry stays too, so that the next leader can compare it with its own.
    group.raft.retainLog(mayRetain ? Math.max(0, (backup.position?.index ?? 0) - 1) : Infinity);
    this.#updateAlarm();
  }

  #recordMoment(): void {
    const { raft, stateMachine } = this.#running.group;
    // Raft counts the entries that a halted or damaged replica ignores as applied.
    if (stateMachine.halt !== null || stateMachine.damage.description !== null) return;
    const { appliedIndex } = raft.status();
    const { revisions } = this.#context.dependencies.stateMachine;
    // The cluster's time follows a majority, so one wrong clock does not misdate the backup.
    const time = appliedIndex > this.#moments.lastIndex ? this.#running.timekeeper.now() : null;
    if (time === null) return;
    const revision = revisions?.getCurrent() ?? null;
    this.#moments.record({ index: appliedIndex, time: Math.ceil(time), revision });
  }

  #startUploader(term: number): void {
    const stopping = new AbortController();
    const { signal } = stopping;
    const uploader = new BackupUploader(this.#context, this.#running, this.#moments, signal);
    this.#leading = { term, uploader, stopping };
    void uploader.run();
  }

  #updateAlarm(): void {
    const { group, backup } = this.#running;
    const { clock } = this.#context.dependencies;
    const lateMs = Math.max(minLateMs, 2 * this.#options.maxLagMs);
    const oldest = this.#moments.find((backup.position?.index ?? 0) + 1);
    const isLate = oldest !== undefined && clock.now() - oldest.recordedAt > lateMs;
    const failure = this.#leading?.uploader.failure;
    if (failure === undefined && !isLate) return group.alarms.clear("backupLate");
    const problem =
      failure === undefined
        ? `is more than ${lateMs} ms behind. Check the destination, and that the leader has the backup option`
        : `is failing: ${getErrorMessage(failure).replace(/\.$/, "")}. Check the destination`;
    const message = `The backup to ${describeDestination(this.#options)} ${problem}. Writes continue, but the newest ones cannot be restored.`;
    group.alarms.raise({ type: "backupLate", message });
  }
}

import { getErrorMessage, sleep } from "@octopii/common";
import type { BackedUpNode, RunningBackup } from "@octopii/core/embedding";
import { AppliedMoments } from "./applied-moments.js";
import { BackupUploader } from "./backup-uploader.js";
import { describeDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";

/** The precision of a restore to a time. */
const pollMs = 100;
/** A shorter delay raises no alarm, because an election can cause one. */
const minLateMs = 10_000;

/**
 * Runs the continuous backup on one node. Only the leader uploads. Every member records times and
 * keeps the entries that the backup lacks, so that it can continue as the next leader.
 */
export class NodeBackup implements RunningBackup {
  readonly #node: BackedUpNode;
  readonly #options: BackupConfig;
  readonly #moments: AppliedMoments;
  #leading: { term: number; uploader: BackupUploader; stopping: AbortController } | null = null;
  /** The wall time at which the backup last had everything. */
  #completeAt = 0;
  #isStopped = false;

  constructor(node: BackedUpNode, options: BackupConfig) {
    this.#node = node;
    this.#options = options;
    this.#moments = new AppliedMoments(node.dependencies.clock, node.status().lastIndex);
    this.#poll();
  }

  /** The newest moment that can be restored, in milliseconds since 1970; null if none is known. */
  get restorableAt(): number | null {
    const { position } = this.#node;
    return position && Math.max(position.time, this.#completeAt);
  }

  /** Uploads the last entries if this node still leads, for at most `timeoutMs`, and stops. */
  async flush(timeoutMs: number): Promise<void> {
    const { clock, scheduler, logger } = this.#node.dependencies;
    const deadline = clock.now() + timeoutMs;
    const { appliedIndex } = this.#node.status();
    while ((this.#node.position?.index ?? 0) < appliedIndex) {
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
    const { role, currentTerm } = this.#node.status();
    this.#isStopped ||= this.#node.isStopped;
    const isLeader = role === "leader" && this.#node.clusterId !== 0 && !this.#isStopped;
    if (!isLeader || this.#leading?.term !== currentTerm) {
      this.#leading?.stopping.abort();
      this.#leading = null;
    }
    if (isLeader && this.#leading === null) this.#startUploader(currentTerm);
  }

  #poll(): void {
    const { dependencies } = this.#node;
    const { leaderId, commitIndex, snapshotIndex } = this.#node.status();
    this.#followLeadership();
    if (this.#isStopped) return;
    dependencies.polls.setTimer(pollMs, () => this.#poll());
    this.#recordMoment();
    this.#moments.dropBefore(Math.min(snapshotIndex, this.#node.position?.index ?? 0));
    if (leaderId !== 0 && (this.#node.position?.index ?? 0) >= commitIndex)
      this.#completeAt = Math.floor(dependencies.clock.wallTime());
    // The backup's last entry stays too, so that the next leader can compare it with its own.
    this.#node.retainLog(Math.max(0, (this.#node.position?.index ?? 0) - 1));
    this.#updateAlarm();
  }

  #recordMoment(): void {
    if (!this.#node.isApplying) return;
    const { appliedIndex } = this.#node.status();
    const { revisions } = this.#node.dependencies.stateMachine;
    // The cluster's time follows a majority, so one wrong clock does not misdate the backup.
    const time = appliedIndex > this.#moments.lastIndex ? this.#node.getClusterTime() : null;
    if (time === null) return;
    const revision = revisions?.getCurrent() ?? null;
    this.#moments.record({ index: appliedIndex, time: Math.ceil(time), revision });
  }

  #startUploader(term: number): void {
    const stopping = new AbortController();
    const { signal } = stopping;
    const uploader = new BackupUploader(this.#node, this.#options, this.#moments, signal);
    this.#leading = { term, uploader, stopping };
    void uploader.run();
  }

  #updateAlarm(): void {
    const { clock } = this.#node.dependencies;
    const lateMs = Math.max(minLateMs, 2 * this.#options.maxLagMs);
    const oldest = this.#moments.find((this.#node.position?.index ?? 0) + 1);
    const isLate = oldest !== undefined && clock.now() - oldest.recordedAt > lateMs;
    const failure = this.#leading?.uploader.failure;
    if (failure === undefined && !isLate) return this.#node.setAlarm(null);
    const problem =
      failure === undefined
        ? `is more than ${lateMs} ms behind. Check the destination, and that the leader has the backup option`
        : `is failing: ${getErrorMessage(failure).replace(/\.$/, "")}. Check the destination`;
    const message = `The backup to ${describeDestination(this.#options)} ${problem}. Writes continue, but the newest ones cannot be restored.`;
    this.#node.setAlarm(message);
  }
}

import { getBackoffMs, orAborted, PendingWork, sleep } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { SnapshotReport } from "../../core/input-output.ts";
import type { InstallSnapshot, SnapshotResumeOffset } from "../../messages.ts";
import type { Index, SnapshotMetadata } from "../../types.ts";
import { yieldPeriodically } from "../async-iterables.ts";
import { snapshotFailed } from "../call-errors.ts";
import { skipPrefix } from "./prefix.ts";
import type { RetainedLog } from "./retained-log.ts";
import { type SnapshotContext, throttle } from "./snapshot-context.ts";

/** Callbacks of the {@link SnapshotSender}. */
export interface SnapshotSendEvents {
  reported(report: SnapshotReport): void;
  /** A transfer resumes further into the snapshot than any since the last `progressLost`. */
  advanced(peer: NodeId): void;
  /** The follower's partial snapshot was lost, or is useless because a newer one is sent. */
  progressLost(peer: NodeId): void;
  /** The local snapshot at `index` is corrupt or missing. */
  unreadable(index: Index): void;
}

/** The retry state of one follower, kept until a snapshot is delivered. */
interface RetryState {
  /** Consecutive failures without progress. */
  failures: number;
  /** The snapshot of the last attempt. */
  snapshot: SnapshotMetadata;
  /**
   * Until when this snapshot is retried instead of a newer one; null until it fails. The follower
   * may notice the interruption and report its offset much later, and a switch to a newer snapshot
   * would waste the data that it has.
   */
  pinnedUntil: number | null;
  /** The bytes skipped in the last resumed attempt. */
  omittedBytes: number;
  /** The resume offset reported by the follower. */
  resumeOffset: SnapshotResumeOffset | null;
}

/** The bounds of the exponential backoff after a failed delivery. */
const retryAfterMs = { min: 100, max: 10_000 };

/**
 * The watchdog sees progress only when the network takes the next chunk. On a slow link, a large
 * chunk would therefore look like a stall.
 */
const maxChunkBytes = 64 * 1024;

/** Sends snapshots to followers, one at a time per follower. */
export class SnapshotSender {
  readonly #context: SnapshotContext;
  readonly #retained: RetainedLog;
  readonly #events: SnapshotSendEvents;
  /** Reads of local snapshots that storage has not closed yet. */
  readonly #reading = new PendingWork();
  /** The abort controller of each follower's transfer. */
  readonly #sending = new Map<NodeId, AbortController>();
  readonly #retries = new Map<NodeId, RetryState>();

  constructor(context: SnapshotContext, retained: RetainedLog, events: SnapshotSendEvents) {
    this.#context = context;
    this.#retained = retained;
    this.#events = events;
  }

  /** Sends `message.snapshot` and reports the result. */
  send(message: InstallSnapshot): void {
    const { to } = message;
    if (this.#sending.has(to)) return this.#events.reported({ peer: to, delivered: false });
    const cancellation = new AbortController();
    this.#sending.set(to, cancellation);
    const reported = this.#send(message, cancellation.signal).then((delivered) => {
      // The follower was removed, and perhaps added again, so this result is obsolete.
      if (this.#sending.get(to) !== cancellation) return;
      this.#sending.delete(to);
      if (!this.#context.stopping.aborted) this.#events.reported({ peer: to, delivered });
    });
    void this.#context.track(reported);
  }

  /** Records a follower's resume offset for the next attempt. */
  handleResumeOffset(message: SnapshotResumeOffset): void {
    const retry = this.#retries.get(message.from);
    if (retry !== undefined) retry.resumeOffset = message;
  }

  /** Aborts transfers to removed nodes. A node that is added again starts from scratch. */
  keepOnly(members: ReadonlySet<NodeId>): void {
    for (const [to, cancellation] of this.#sending) {
      if (members.has(to)) continue;
      this.#sending.delete(to);
      cancellation.abort(snapshotFailed(`node ${to} is no longer a member`));
    }
    for (const peer of this.#retries.keys()) {
      if (members.has(peer)) continue;
      this.#retries.delete(peer);
      this.#retained.release(peer);
    }
  }

  /**
   * Aborts all transfers.
   * @param why - a clause without a full stop.
   */
  abortAll(why: string): void {
    for (const cancellation of this.#sending.values()) cancellation.abort(snapshotFailed(why));
    this.#retries.clear();
    this.#retained.releaseAll();
  }

  /**
   * Waits for reads that outlived their aborted transfers, so that closing the node closes its
   * files.
   */
  async readsEnded(): Promise<void> {
    await this.#context.waitWithTimeout(this.#reading.waitUntilIdle());
  }

  /**
   * @returns whether this snapshot, or an older interrupted one, was delivered. On failure it
   *   resolves after the backoff.
   */
  async #send(message: InstallSnapshot, cancellation: AbortSignal): Promise<boolean> {
    const { to, snapshot } = message;
    const retry = this.#retries.get(to) ?? {
      failures: 0,
      snapshot,
      pinnedUntil: null,
      omittedBytes: 0,
      resumeOffset: null,
    };
    this.#retries.set(to, retry);
    try {
      const isResumed =
        retry.resumeOffset !== null &&
        (await this.#resume(
          { ...message, snapshot: retry.snapshot },
          retry,
          retry.resumeOffset,
          cancellation,
        ));
      if (!isResumed) await this.#begin(message, retry, cancellation);
      this.#retries.delete(to);
      this.#retained.delivered(to);
      return true;
    } catch (error) {
      if (cancellation.aborted) return false;
      const { clock, logger, scheduler } = this.#context.dependencies;
      const { snapshotResumeMs } = this.#context.config;
      this.#retained.interrupted(to, snapshotResumeMs);
      retry.pinnedUntil ??= clock.now() + snapshotResumeMs;
      const failures = ++retry.failures;
      const retryMs = getBackoffMs(failures - 1, retryAfterMs.min, retryAfterMs.max);
      const details = { peer: to, index: retry.snapshot.index, failures, retryMs, error };
      logger?.warn(details, "Failed to send a snapshot; retrying");
      await sleep(scheduler, retryMs, cancellation);
      return false;
    }
  }

  #begin(message: InstallSnapshot, retry: RetryState, cancellation: AbortSignal): Promise<void> {
    const { to } = message;
    cancellation.throwIfAborted();
    const isPinned =
      this.#context.dependencies.clock.now() < (retry.pinnedUntil ?? 0) &&
      this.#retained.holds(to, retry.snapshot.index);
    const { snapshot } = isPinned ? retry : message;
    if (snapshot.index !== retry.snapshot.index) {
      this.#resetProgress(to, retry);
      retry.pinnedUntil = null;
    }
    retry.snapshot = snapshot;
    this.#retained.hold(to, snapshot.index);
    return this.#deliver({ ...message, snapshot }, this.#readOwn(snapshot.index), cancellation);
  }

  /**
   * Resumes a transfer if the follower's prefix matches and the log after the snapshot is still
   * retained.
   * @returns whether it did.
   */
  async #resume(
    message: InstallSnapshot,
    retry: RetryState,
    { index, term, prefix }: SnapshotResumeOffset,
    cancellation: AbortSignal,
  ): Promise<boolean> {
    const { to, snapshot } = message;
    retry.resumeOffset = null;
    if (index !== snapshot.index || term !== message.term || !this.#retained.holds(to, index))
      return false;
    this.#retained.hold(to, index);
    const source = this.#readOwn(index);
    const watchdog = this.#context.watchdog(cancellation);
    try {
      const rest = await skipPrefix(source, prefix, (chunks) =>
        watchdog.watch(yieldPeriodically(chunks, this.#context.dependencies)),
      );
      if (rest === null) return false;
      watchdog.end();
      this.#reached(to, retry, prefix.bytes);
      await this.#deliver({ ...message, omitted: prefix }, rest, cancellation);
      return true;
    } finally {
      watchdog.end();
      // Not awaited, because a hung read would block here too.
      source.return().catch(() => undefined);
    }
  }

  /** Resets the failure count if the follower made progress. */
  #reached(peer: NodeId, retry: RetryState, bytes: number): void {
    if (bytes < retry.omittedBytes) this.#resetProgress(peer, retry);
    if (bytes === retry.omittedBytes) return;
    retry.omittedBytes = bytes;
    retry.failures = 0;
    retry.pinnedUntil = null;
    this.#events.advanced(peer);
  }

  #resetProgress(peer: NodeId, retry: RetryState): void {
    if (retry.omittedBytes > 0) this.#events.progressLost(peer);
    retry.omittedBytes = 0;
  }

  async #deliver(
    message: InstallSnapshot,
    source: AsyncIterable<Uint8Array>,
    cancellation: AbortSignal,
  ): Promise<void> {
    const { config, dependencies } = this.#context;
    const watchdog = this.#context.watchdog(cancellation);
    const { signal } = watchdog;
    try {
      const chunks = watchdog.watch(
        throttle(source, config.snapshotBytesPerSecond, dependencies, signal, maxChunkBytes),
      );
      await orAborted(
        dependencies.network.sendSnapshot(message.to, message, chunks, signal),
        signal,
      );
    } finally {
      watchdog.end();
    }
  }

  /**
   * Reads a local snapshot. An unreadable one is reported so that it gets replaced; otherwise
   * followers would wait indefinitely.
   */
  async *#readOwn(index: Index): AsyncGenerator<Uint8Array, void, void> {
    const { storage, group } = this.#context.dependencies;
    this.#reading.begin();
    try {
      yield* storage.read(group, index);
    } catch (error) {
      // No transfer of this snapshot can be resumed.
      for (const [peer, { snapshot }] of this.#retries)
        if (snapshot.index === index) this.#retained.release(peer);
      this.#events.unreadable(index);
      throw error;
    } finally {
      this.#reading.end();
    }
  }
}

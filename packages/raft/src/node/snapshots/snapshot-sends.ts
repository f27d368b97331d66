import type { NodeId } from "@octopii/interfaces";
import type { SnapshotReport } from "../../core/input-output.js";
import type { InstallSnapshot, SnapshotResumeOffset } from "../../messages.js";
import type { Index, SnapshotMetadata } from "../../types.js";
import { orAborted, untilAborted } from "../or-aborted.js";
import { snapshotFailed } from "../refusals.js";
import { takingTurns } from "../taking-turns.js";
import { behindPrefix } from "./prefix.js";
import type { RetainedLog } from "./retained-log.js";
import type { SnapshotWork } from "./snapshot-work.js";

/** Callbacks of the {@link SnapshotSender}. */
export interface SnapshotSendEvents {
  reported(report: SnapshotReport): void;
  advanced(peer: NodeId): void;
  setBack(peer: NodeId): void;
  /** The local snapshot at `index` is corrupt or missing. */
  unreadable(index: Index): void;
}

/** The retry state of one follower, kept until a snapshot is delivered. */
interface Tries {
  /** Consecutive failures without progress. */
  failures: number;
  /** The snapshot of the last attempt. */
  snapshot: SnapshotMetadata;
  /**
   * Until when this snapshot is retried instead of a newer one, since the follower may notice the
   * interruption much later. Null until it fails.
   */
  insistUntil: number | null;
  /** The bytes skipped in the last resumed attempt. */
  omittedBytes: number;
  /** The resume offset reported by the follower. */
  kept: SnapshotResumeOffset | null;
}

/** The bounds of the exponential backoff after a failed delivery. */
const retryAfterMs = { least: 100, most: 10_000 };

/** Sends snapshots to followers, one at a time per follower. */
export class SnapshotSends {
  readonly #work: SnapshotWork;
  readonly #retained: RetainedLog;
  readonly #events: SnapshotSendEvents;
  /** Reads of local snapshots that storage has not closed yet. */
  readonly #reading = new Set<Promise<void>>();
  /** The abort controller of each follower's transfer. */
  readonly #sending = new Map<NodeId, AbortController>();
  readonly #tries = new Map<NodeId, Tries>();

  constructor(work: SnapshotWork, retained: RetainedLog, events: SnapshotSendEvents) {
    this.#work = work;
    this.#retained = retained;
    this.#events = events;
  }

  /** Sends `message.snapshot` and reports the result. */
  send(message: InstallSnapshot): void {
    const { to } = message;
    if (this.#sending.has(to)) return this.#events.reported({ peer: to, delivered: false });
    const given = new AbortController();
    this.#sending.set(to, given);
    const reported = this.#send(message, given.signal).then((delivered) => {
      // The follower was removed, and perhaps added again, so this result is obsolete.
      if (this.#sending.get(to) !== given) return;
      this.#sending.delete(to);
      if (!this.#work.stopping.aborted) this.#events.reported({ peer: to, delivered });
    });
    void this.#work.track(reported);
  }

  /** Records a follower's resume offset for the next attempt. */
  kept(message: SnapshotResumeOffset): void {
    const tries = this.#tries.get(message.from);
    if (tries !== undefined) tries.kept = message;
  }

  /** Aborts transfers to removed nodes. A node that is added again starts from scratch. */
  keepOnly(members: ReadonlySet<NodeId>): void {
    for (const [to, given] of this.#sending) {
      if (members.has(to)) continue;
      this.#sending.delete(to);
      given.abort(snapshotFailed(`node ${to} is no longer a member`));
    }
    for (const peer of this.#tries.keys()) {
      if (members.has(peer)) continue;
      this.#tries.delete(peer);
      this.#retained.release(peer);
    }
  }

  /** Aborts all transfers. @param why - a clause without a full stop. */
  giveUp(why: string): void {
    for (const given of this.#sending.values()) given.abort(snapshotFailed(why));
    this.#tries.clear();
    this.#retained.releaseAll();
  }

  /**
   * Waits for reads that outlived their aborted transfers, so that closing the node closes its
   * files.
   */
  async readsEnded(): Promise<void> {
    await this.#work.ended(Promise.all(this.#reading));
  }

  /**
   * @returns whether this snapshot, or an older interrupted one, was delivered. On failure it
   *   resolves after the backoff.
   */
  async #send(message: InstallSnapshot, given: AbortSignal): Promise<boolean> {
    const { to, snapshot } = message;
    const tries = this.#tries.get(to) ?? {
      failures: 0,
      snapshot,
      insistUntil: null,
      omittedBytes: 0,
      kept: null,
    };
    this.#tries.set(to, tries);
    try {
      const isResumed =
        tries.kept !== null &&
        (await this.#resume({ ...message, snapshot: tries.snapshot }, tries, tries.kept, given));
      if (!isResumed) await this.#begin(message, tries, given);
      this.#tries.delete(to);
      this.#retained.delivered(to);
      return true;
    } catch (error) {
      if (given.aborted) return false;
      this.#retained.interrupted(to, this.#work.config.snapshotResumeMs);
      tries.insistUntil ??= this.#work.ports.clock.now() + this.#work.config.snapshotResumeMs;
      const failures = ++tries.failures;
      const retryMs = Math.min(
        retryAfterMs.most,
        retryAfterMs.least * 2 ** Math.min(10, failures - 1),
      );
      const details = { peer: to, index: tries.snapshot.index, failures, retryMs, error };
      this.#work.ports.logger?.warn(details, "Failed to send a snapshot; retrying");
      await this.#pause(retryMs, given);
      return false;
    }
  }

  #begin(message: InstallSnapshot, tries: Tries, given: AbortSignal): Promise<void> {
    const { to } = message;
    given.throwIfAborted();
    const insists =
      this.#work.ports.clock.now() < (tries.insistUntil ?? 0) &&
      this.#retained.holds(to, tries.snapshot.index);
    const { snapshot } = insists ? tries : message;
    if (snapshot.index !== tries.snapshot.index) {
      this.#setBack(to, tries);
      tries.insistUntil = null;
    }
    tries.snapshot = snapshot;
    this.#retained.hold(to, snapshot.index);
    return this.#deliver({ ...message, snapshot }, this.#readOwn(snapshot.index), given);
  }

  /**
   * Resumes a transfer if the follower's prefix matches and the log after the snapshot is still
   * retained. @returns whether it did.
   */
  async #resume(
    message: InstallSnapshot,
    tries: Tries,
    { index, term, prefix }: SnapshotResumeOffset,
    given: AbortSignal,
  ): Promise<boolean> {
    const { to, snapshot } = message;
    tries.kept = null;
    if (index !== snapshot.index || term !== message.term || !this.#retained.holds(to, index))
      return false;
    this.#retained.hold(to, index);
    const source = this.#readOwn(index);
    const watchdog = this.#work.watchdog();
    try {
      const rest = await behindPrefix(source, prefix, (chunks) =>
        untilAborted(watchdog.watch(takingTurns(chunks, this.#work.ports)), given),
      );
      if (rest === null) return false;
      watchdog.end();
      this.#reached(to, tries, prefix.bytes);
      await this.#deliver({ ...message, omitted: prefix }, rest, given);
      return true;
    } finally {
      watchdog.end();
      // Not awaited, because a hung read would block here too.
      source.return().catch(() => undefined);
    }
  }

  /** Resets the failure count if the follower made progress. */
  #reached(peer: NodeId, tries: Tries, bytes: number): void {
    if (bytes < tries.omittedBytes) this.#setBack(peer, tries);
    if (bytes === tries.omittedBytes) return;
    tries.omittedBytes = bytes;
    tries.failures = 0;
    tries.insistUntil = null;
    this.#events.advanced(peer);
  }

  #setBack(peer: NodeId, tries: Tries): void {
    if (tries.omittedBytes > 0) this.#events.setBack(peer);
    tries.omittedBytes = 0;
  }

  async #deliver(
    message: InstallSnapshot,
    source: AsyncIterable<Uint8Array>,
    given: AbortSignal,
  ): Promise<void> {
    const watchdog = this.#work.watchdog();
    try {
      const chunks = untilAborted(
        watchdog.watch(this.#work.throttle().limit(source, watchdog.signal)),
        given,
      );
      const sent = this.#work.ports.network.sendSnapshot(
        message.to,
        message,
        chunks,
        watchdog.signal,
      );
      await orAborted(orAborted(sent, watchdog.signal), given);
    } finally {
      watchdog.end();
    }
  }

  /**
   * Reads a local snapshot. An unreadable one is reported so that it gets replaced; otherwise
   * followers would wait indefinitely.
   */
  async *#readOwn(index: Index): AsyncGenerator<Uint8Array, void, void> {
    let over = (): void => undefined;
    const reading = new Promise<void>((resolve) => {
      over = resolve;
    });
    this.#reading.add(reading);
    try {
      yield* this.#work.ports.storage.read(this.#work.ports.group, index);
    } catch (error) {
      // No transfer of this snapshot can be resumed.
      for (const [peer, { snapshot }] of this.#tries)
        if (snapshot.index === index) this.#retained.release(peer);
      this.#events.unreadable(index);
      throw error;
    } finally {
      this.#reading.delete(reading);
      over();
    }
  }

  /** Sleeps for `delayMs`, or until aborted. */
  #pause(delayMs: number, given: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#work.ports.scheduler.setTimer(delayMs, resolve);
      const over = (): void => {
        timer.cancel();
        resolve();
      };
      given.addEventListener("abort", over, { once: true });
    });
  }
}

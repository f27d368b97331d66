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

/** What the sender of snapshots tells. */
export interface SnapshotSendEvents {
  reported(report: SnapshotReport): void;
  advanced(peer: NodeId): void;
  setBack(peer: NodeId): void;
  /** Our own snapshot of `index` is damaged, or gone. */
  unreadable(index: Index): void;
}

/** The attempts to bring a follower a snapshot, until one has arrived. */
interface Tries {
  /** In a row, without coming further. */
  failures: number;
  /** The one that was tried last. */
  snapshot: SnapshotMetadata;
  /**
   * Until when it is tried again in the place of a newer one: the follower may notice a break much
   * later than we. Null until it fails.
   */
  insistUntil: number | null;
  /** What could be left out of it last. */
  omittedBytes: number;
  /** What the follower has of it, by its own word. */
  kept: SnapshotResumeOffset | null;
}

/**
 * How long a follower is not tried again after a snapshot that did not reach it: longer with each
 * failure.
 */
const retryAfterMs = { least: 100, most: 10_000 };

/** Sends our snapshots to followers that need one: one at a time to each. */
export class SnapshotSends {
  readonly #work: SnapshotWork;
  readonly #retained: RetainedLog;
  readonly #events: SnapshotSendEvents;
  /** Snapshots of our own that are being read, until storage has let go of them. */
  readonly #reading = new Set<Promise<void>>();
  /** To whom, and what ends it. */
  readonly #sending = new Map<NodeId, AbortController>();
  readonly #tries = new Map<NodeId, Tries>();

  constructor(work: SnapshotWork, retained: RetainedLog, events: SnapshotSendEvents) {
    this.#work = work;
    this.#retained = retained;
    this.#events = events;
  }

  /** A follower needs `message.snapshot`. */
  send(message: InstallSnapshot): void {
    const { to } = message;
    if (this.#sending.has(to)) return this.#events.reported({ peer: to, delivered: false });
    const given = new AbortController();
    this.#sending.set(to, given);
    const reported = this.#send(message, given.signal).then((delivered) => {
      // Of one that was taken out, and may be a member again, nobody waits for it.
      if (this.#sending.get(to) !== given) return;
      this.#sending.delete(to);
      if (!this.#work.stopping.aborted) this.#events.reported({ peer: to, delivered });
    });
    void this.#work.track(reported);
  }

  /** It counts for the next try. */
  kept(message: SnapshotResumeOffset): void {
    const tries = this.#tries.get(message.from);
    if (tries !== undefined) tries.kept = message;
  }

  /** Gives up those to nodes that are not members any more: one that is added again begins anew. */
  keepOnly(members: ReadonlySet<NodeId>): void {
    for (const [to, given] of this.#sending) {
      if (members.has(to)) continue;
      this.#sending.delete(to);
      given.abort(snapshotFailed(`node ${to} is no member any more`));
    }
    for (const peer of this.#tries.keys()) {
      if (members.has(peer)) continue;
      this.#tries.delete(peer);
      this.#retained.release(peer);
    }
  }

  /** Gives up all of them. @param why - a clause without a full stop. */
  giveUp(why: string): void {
    for (const given of this.#sending.values()) given.abort(snapshotFailed(why));
    this.#tries.clear();
    this.#retained.releaseAll();
  }

  /**
   * A transfer that was given up does not wait for the read that it was in; whoever closes the node
   * wants its files closed.
   */
  async readsEnded(): Promise<void> {
    await this.#work.ended(Promise.all(this.#reading));
  }

  /**
   * @returns whether it was delivered, or the older one that had broken off; if not, when it is
   *   time to try again.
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
      this.#work.ports.logger?.warn(
        details,
        "A snapshot could not be delivered; it is sent again.",
      );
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
   * Delivers what a follower lacks of it, if what it has kept are our very bytes, and we still have
   * the log behind. @returns whether it is so.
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
      // Not awaited: a read that hangs would hang here as well.
      source.return().catch(() => undefined);
    }
  }

  /** Tries that bring a follower further are no failures. */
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
   * If it is damaged, everybody who needs it would wait for ever: whoever is told has a new one
   * take its place.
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
      // Nobody can go on with this one.
      for (const [peer, { snapshot }] of this.#tries)
        if (snapshot.index === index) this.#retained.release(peer);
      this.#events.unreadable(index);
      throw error;
    } finally {
      this.#reading.delete(reading);
      over();
    }
  }

  /** Less if it is given up meanwhile. */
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

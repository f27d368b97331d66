import type { NodeId } from "@octopii/interfaces";
import { begun } from "../../begun.js";
import { membersOf } from "../../configuration/index.js";
import type { SnapshotReport } from "../../core/input-output.js";
import type { InstallSnapshot, SnapshotResumeOffset } from "../../messages.js";
import type { SnapshotWriter } from "../../ports.js";
import type { TraceEvent } from "../../trace.js";
import { type Entry, entryMemoryBytes, type Index, type SnapshotMetadata } from "../../types.js";
import type { RaftNodeConfig } from "../node-options.js";
import { orAborted, untilAborted } from "../or-aborted.js";
import { snapshotFailed } from "../refusals.js";
import { RetainedLog } from "./retained-log.js";
import { SnapshotReceptions } from "./snapshot-receptions.js";
import { SnapshotSends } from "./snapshot-sends.js";
import { type SnapshotPorts, SnapshotWork } from "./snapshot-work.js";

/** Callbacks of {@link Snapshots}. */
export interface SnapshotEvents {
  /** A local snapshot is stored. Entries up to `compactTo` may be compacted. */
  taken(snapshot: SnapshotMetadata, compactTo: Index): void;
  reported(report: SnapshotReport): void;
  /** A failed transfer still made progress. */
  advanced(peer: NodeId): void;
  /** A follower's partial snapshot was lost to a newer snapshot or a restart. */
  setBack(peer: NodeId): void;
  /** A new snapshot should be taken as soon as possible. */
  wanted(): void;
  /** Returns a follower's match index; 0 if unknown or not a follower of this node. */
  matchIndexOf(peer: NodeId): Index;
}

/**
 * Takes snapshots when a threshold is reached, sends them to followers and stores incoming ones.
 * All three are throttled streams that run in the background and never block proposals.
 */
export class Snapshots {
  readonly receptions: SnapshotReceptions;
  readonly #work: SnapshotWork;
  readonly #events: SnapshotEvents;
  readonly #retained: RetainedLog;
  readonly #sends: SnapshotSends;
  #taking: Promise<SnapshotMetadata> | null = null;
  #lastIndex: Index;
  #entriesSince = 0;
  #bytesSince = 0;
  /**
   * The index of the newest local snapshot if it was unreadable and must be replaced; otherwise 0.
   */
  #unreadableIndex: Index = 0;

  /** @param lastIndex - the index of the newest snapshot; 0 for none. */
  constructor(
    ports: SnapshotPorts,
    config: RaftNodeConfig,
    lastIndex: Index,
    events: SnapshotEvents,
  ) {
    const limits = { maxBytes: config.maxCatchUpBytes, stallMs: config.snapshotStallMs };
    this.#work = new SnapshotWork(ports, config);
    this.receptions = new SnapshotReceptions(this.#work);
    this.#lastIndex = lastIndex;
    this.#events = events;
    this.#retained = new RetainedLog(ports.clock, ports.logger, limits, lastIndex);
    this.#sends = new SnapshotSends(this.#work, this.#retained, {
      reported: (report) => events.reported(report),
      advanced: (peer) => events.advanced(peer),
      setBack: (peer) => events.setBack(peer),
      unreadable: (index) => this.#replace(index),
    });
  }

  /** Counts an applied batch. @returns whether a snapshot threshold is reached. */
  isDueAfter(entries: readonly Entry[]): boolean {
    this.#entriesSince += entries.length;
    let bytes = 0;
    for (const entry of entries) bytes += entry.data.length + entryMemoryBytes;
    this.#bytesSince += bytes;
    this.#retained.applied(bytes);
    if (this.#taking !== null || this.#work.ports.stateMachine.snapshot === undefined) return false;
    const { snapshotThreshold, snapshotBytes } = this.#work.config;
    return (
      (snapshotThreshold > 0 && this.#entriesSince >= snapshotThreshold) ||
      (snapshotBytes > 0 && this.#bytesSince >= snapshotBytes)
    );
  }

  /**
   * Takes a snapshot. The state machine must be idle at `metadata.index`. If a snapshot is in
   * progress, returns its promise. Never throws synchronously.
   */
  take(metadata: SnapshotMetadata): Promise<SnapshotMetadata> {
    if (this.#taking !== null) return this.#taking;
    if (metadata.index === this.#lastIndex && metadata.index !== this.#unreadableIndex)
      return Promise.resolve(metadata);
    this.#entriesSince = 0;
    this.#bytesSince = 0;
    this.#retained.snapshotAt(metadata.index);
    const taking = this.#work.track(this.#takeNow(metadata));
    this.#taking = taking;
    const done = (): void => {
      this.#taking = null;
    };
    taking.then(done, done);
    return taking;
  }

  /** Starts the state machine's snapshot before the first `await`. */
  async #takeNow(metadata: SnapshotMetadata): Promise<SnapshotMetadata> {
    const watchdog = this.#work.watchdog();
    try {
      const snapshot = this.#work.ports.stateMachine.snapshot?.();
      if (snapshot === undefined) throw new Error("The state machine has no `snapshot` method.");
      const source = begun(snapshot);
      const { signal } = watchdog;
      const chunks = this.#work.throttle().limit(untilAborted(source, signal), signal);
      const writer = await this.#work.create(metadata, signal).catch(async (error: unknown) => {
        // Close the unread iterator, which may hold resources.
        await this.#work.ended(source.return());
        throw error;
      });
      await this.#fill(writer, watchdog.watch(chunks), signal);
    } catch (error) {
      throw snapshotFailed("the state could not be read or stored; see the cause", error);
    } finally {
      watchdog.end();
    }
    return this.#taken(metadata);
  }

  #taken(metadata: SnapshotMetadata): SnapshotMetadata {
    if (metadata.index >= this.#unreadableIndex) this.#unreadableIndex = 0;
    // A newer snapshot may have arrived from the leader.
    if (this.#work.stopping.aborted || metadata.index <= this.#lastIndex) return metadata;
    this.#lastIndex = metadata.index;
    const { trailingEntries, snapshotBytes } = this.#work.config;
    const wanted = Math.max(
      metadata.index - trailingEntries,
      snapshotBytes === 0 ? 0 : this.#retained.snapshotBefore(snapshotBytes),
    );
    const compactTo = this.#retained.compactableTo(metadata.index, wanted, (peer) =>
      this.#events.matchIndexOf(peer),
    );
    this.#events.taken(metadata, compactTo);
    return metadata;
  }

  /** Requests a replacement for an unreadable snapshot. */
  #replace(index: Index): void {
    if (index !== this.#lastIndex) return;
    this.#unreadableIndex = index;
    this.#events.wanted();
  }

  /** Sends `message.snapshot` to a follower. */
  send(message: InstallSnapshot): void {
    this.#sends.send(message);
  }

  /** Records a follower's resume offset. */
  kept(message: SnapshotResumeOffset): void {
    this.#sends.kept(message);
  }

  /** Aborts transfers when this node loses leadership or their receiver is removed. */
  observe(event: TraceEvent): void {
    this.receptions.observe(event);
    if (event.type === "role" && event.role !== "leader")
      this.#sends.giveUp("this node is no longer the leader");
    else if (event.type === "configuration")
      this.#sends.keepOnly(new Set(membersOf(event.configuration)));
  }

  /** Records that the leader's snapshot at `index` replaced the log. */
  installed(index: Index): void {
    this.#lastIndex = Math.max(this.#lastIndex, index);
    this.#entriesSince = 0;
    this.#bytesSince = 0;
    this.#retained.snapshotAt(index);
  }

  /** Removes snapshots below `index`, except those whose transfer may be resumed. */
  async removeBelow(index: Index): Promise<void> {
    const below =
      this.#work.config.snapshotResumeMs === 0
        ? index
        : Math.min(index, this.#retained.oldestUndelivered);
    const removed = this.#work.ports.storage.removeBelow(this.#work.ports.group, below);
    await this.#work.track(this.#work.ended(removed));
    return removed;
  }

  /** Aborts all operations and waits for them to end. */
  async stop(): Promise<void> {
    this.#sends.giveUp("the node was closed");
    this.receptions.discard();
    await this.#work.stop();
    await this.#sends.readsEnded();
  }

  async #fill(
    writer: SnapshotWriter,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    try {
      for await (const chunk of chunks) {
        this.#work.stopping.throwIfAborted();
        await orAborted(writer.write(chunk), signal);
      }
      await orAborted(writer.commit(), signal);
    } finally {
      await this.#work.ended(writer.abort());
    }
  }
}

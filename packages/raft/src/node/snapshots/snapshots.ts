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

/** What the keeper of snapshots tells its node. */
export interface SnapshotEvents {
  /** A snapshot of our own is safe; entries up to `compactTo` may go. */
  taken(snapshot: SnapshotMetadata, compactTo: Index): void;
  reported(report: SnapshotReport): void;
  /** A transfer that failed has brought a follower further all the same. */
  advanced(peer: NodeId): void;
  /** What a follower had of a snapshot is lost: to a newer one, or to its restart. */
  setBack(peer: NodeId): void;
  /** A new snapshot is wanted, at the next moment at which one can be begun. */
  wanted(): void;
  /** How much of the log a follower is known to hold; 0 for nothing, or for none of ours. */
  matchIndexOf(peer: NodeId): Index;
}

/**
 * Takes snapshots when enough was applied, sends them to followers that need one, and stores those
 * that come in. All three are streams, held to a rate, and beside the log: none of them makes a
 * proposal wait.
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
   * The newest of our own, if it could not be read when a follower needed it: another must take its
   * place. 0 for none.
   */
  #unreadableIndex: Index = 0;

  /** @param lastIndex - of the newest snapshot; 0 for none. */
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

  /**
   * Whether enough was applied for the next one. Called for every batch, with what is applied now.
   */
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
   * Takes a snapshot of the state machine, which is idle at `metadata.index` at this very moment.
   * One at a time: while one is being taken, its promise is given. Never throws.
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

  /** Asks the state machine, and has it begin, before the first `await`. */
  async #takeNow(metadata: SnapshotMetadata): Promise<SnapshotMetadata> {
    const watchdog = this.#work.watchdog();
    try {
      const snapshot = this.#work.ports.stateMachine.snapshot?.();
      if (snapshot === undefined) throw new Error("The state machine has no `snapshot` method.");
      const source = begun(snapshot);
      const { signal } = watchdog;
      const chunks = this.#work.throttle().limit(untilAborted(source, signal), signal);
      const writer = await this.#work.create(metadata, signal).catch(async (error: unknown) => {
        // Nobody reads it, and it may hold something until somebody has.
        await this.#work.ended(source.return());
        throw error;
      });
      await this.#fill(writer, watchdog.watch(chunks), signal);
    } catch (error) {
      throw snapshotFailed("it could not be taken", error);
    } finally {
      watchdog.end();
    }
    return this.#taken(metadata);
  }

  #taken(metadata: SnapshotMetadata): SnapshotMetadata {
    if (metadata.index >= this.#unreadableIndex) this.#unreadableIndex = 0;
    // One from the leader may have overtaken it.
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

  /** A snapshot that cannot be read is no use to anybody. */
  #replace(index: Index): void {
    if (index !== this.#lastIndex) return;
    this.#unreadableIndex = index;
    this.#events.wanted();
  }

  /** A follower needs `message.snapshot`. */
  send(message: InstallSnapshot): void {
    this.#sends.send(message);
  }

  /** A follower has kept the beginning of one that broke off. */
  kept(message: SnapshotResumeOffset): void {
    this.#sends.kept(message);
  }

  /**
   * What followers need of one that leads no more is another's to send, and who was taken out needs
   * nothing.
   */
  observe(event: TraceEvent): void {
    this.receptions.observe(event);
    if (event.type === "role" && event.role !== "leader")
      this.#sends.giveUp("this node does not lead any more");
    else if (event.type === "configuration")
      this.#sends.keepOnly(new Set(membersOf(event.configuration)));
  }

  /** The leader's snapshot of `index` took the place of the log. */
  installed(index: Index): void {
    this.#lastIndex = Math.max(this.#lastIndex, index);
    this.#entriesSince = 0;
    this.#bytesSince = 0;
    this.#retained.snapshotAt(index);
  }

  /** Drops what newer snapshots have replaced, but for those whose transfer may have to go on. */
  async removeBelow(index: Index): Promise<void> {
    const below =
      this.#work.config.snapshotResumeMs === 0
        ? index
        : Math.min(index, this.#retained.oldestUndelivered);
    const removed = this.#work.ports.storage.removeBelow(this.#work.ports.group, below);
    await this.#work.track(this.#work.ended(removed));
    return removed;
  }

  /** Gives up what is under way; resolves when nothing is. */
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

import type { NodeId } from "@octopii/interfaces";
import type {
  ChangeResult,
  FetchRequest,
  LogWrite,
  ProposalResult,
  RaftInput,
  ReadReady,
} from "../core/input-output.js";
import type { RaftCore } from "../core/raft-core.js";
import { isWellFormed } from "../core/well-formed.js";
import type {
  ForwardProposals,
  ForwardProposalsResponse,
  Heartbeat,
  InstallSnapshot,
  Message,
} from "../messages.js";
import type { DropReason } from "../trace.js";
import type { Entry, GroupId, Index, SnapshotMetadata } from "../types.js";
import type { Applier } from "./applier.js";
import type { Inbox } from "./inbox.js";
import type { CompletePorts } from "./node-ports.js";
import { Outbox } from "./outbox.js";
import type { Snapshots } from "./snapshots/snapshots.js";
import { maxHoldMs, takingTurns } from "./taking-turns.js";
import { WriteQueue } from "./write-queue.js";

/** The maximum number of extra steps per turn for work that completed synchronously. */
const maxStepsPerTurn = 16;
/** Applying this many entries may take a while, so the turn's messages are sent first. */
const longApply = 256;
const nothing: readonly never[] = [];

/** The driver's callbacks into its node. */
export interface DriverHost {
  /** Builds the input of the next turn. */
  takeInput(): RaftInput;
  proposed(result: ProposalResult): void;
  changed(result: ChangeResult): void;
  read(ready: ReadReady): void;
  /** @returns the reason for dropping the message; null if it was accepted or responded to. */
  takeForwarded(message: ForwardProposals): DropReason | null;
  forwardAnswered(message: ForwardProposalsResponse): void;
  /** Everything applied so far is in effect and the state machine is idle. */
  atRest(): void;
  /** A turn has ended. */
  turned(): void;
  /** A fatal error occurred. The node must not acknowledge anything more. */
  failed(error: unknown): void;
}

/**
 * Steps the core once per event loop turn and performs its output: one write to storage, one batch
 * per peer and one range for the state machine. It is the only code that steps the core, so no term
 * is held across an `await` (invariant: single writer).
 */
export class Driver<Result> {
  readonly #core: RaftCore;
  readonly #group: GroupId;
  readonly #id: NodeId;
  readonly #ports: CompletePorts<Result>;
  readonly #inbox: Inbox;
  readonly #host: DriverHost;
  readonly #applier: Applier<Result>;
  readonly #snapshots: Snapshots | null;
  readonly #writes: WriteQueue;
  readonly #outbox = new Outbox();
  readonly #sendBatch: (peer: NodeId, messages: readonly Message[]) => void;
  #turnPending = false;
  /** Shared by all turns to avoid an allocation. */
  readonly #onTurn = (): void => {
    this.#turnPending = false;
    if (!this.#stopped) this.#turn();
  };
  #inTurn = false;
  /** Work completed in this turn requires another step. */
  #goesOn = false;
  #stopped = false;
  /** Resolves when no compaction is running. */
  #compacted: Promise<unknown> = Promise.resolve();

  constructor(parts: {
    core: RaftCore;
    id: NodeId;
    group: GroupId;
    ports: CompletePorts<Result>;
    inbox: Inbox;
    host: DriverHost;
    applier: Applier<Result>;
    snapshots: Snapshots | null;
  }) {
    this.#core = parts.core;
    this.#id = parts.id;
    this.#group = parts.group;
    this.#ports = parts.ports;
    const { network } = parts.ports;
    this.#sendBatch = (peer, messages) => network.send(peer, messages);
    this.#inbox = parts.inbox;
    this.#host = parts.host;
    this.#applier = parts.applier;
    this.#snapshots = parts.snapshots;
    this.#writes = new WriteQueue(parts.ports.storage, parts.group, {
      durable: (sequence) => {
        this.#inbox.durableSequence = sequence;
        this.completed(false);
      },
      installed: (snapshot) => this.#restore(snapshot),
      failed: (error) => this.#host.failed(error),
    });
  }

  /**
   * Reports that a write or an apply has completed. Outside a turn this schedules one. Inside a
   * turn it adds a step if `somethingFollows`; otherwise the completion waits for the next input.
   */
  completed(somethingFollows: boolean): void {
    if (!this.#inTurn) this.wake();
    else if (somethingFollows) this.#goesOn = true;
  }

  /** Schedules a turn unless one is pending. */
  wake(): void {
    if (this.#turnPending || this.#stopped) return;
    this.#turnPending = true;
    this.#ports.scheduler.nextTurn(this.#onTurn);
  }

  /**
   * Accepts incoming messages. @param dropped - called for each dropped message, with null for a
   * value that is not a message.
   */
  receive(
    from: NodeId,
    messages: readonly Message[],
    dropped: (message: Message | null, reason: DropReason) => void,
  ): void {
    for (const message of messages) {
      if (typeof message !== "object" || message === null) dropped(null, "malformed");
      else if (message.from !== from) dropped(message, "unknownSender");
      else {
        const reason = this.#take(message);
        if (reason !== null) dropped(message, reason);
      }
    }
    this.wake();
  }

  /**
   * @returns the reason for dropping the message; null if it was handled or queued for the core.
   */
  #take(message: Message): DropReason | null {
    switch (message.type) {
      case "ForwardProposals":
        return this.#misfitOf(message) ?? this.#host.takeForwarded(message);
      case "ForwardProposalsResponse": {
        const misfit = this.#misfitOf(message);
        if (misfit === null) this.#host.forwardAnswered(message);
        return misfit;
      }
      case "SnapshotResumeOffset": {
        const misfit =
          this.#misfitOf(message) ?? (this.#core.knows(message.from) ? null : "unknownSender");
        if (misfit === null) this.#snapshots?.kept(message);
        return misfit;
      }
      case "InstallSnapshot":
        // This message is only valid through receiveSnapshot(), together with its data.
        return "unexpected";
      default:
        if (message.type === "Heartbeat") this.#reportKept(message);
        return this.#inbox.add(message) ? null : "inboxFull";
    }
  }

  #reportKept(heartbeat: Heartbeat): void {
    const report = this.#snapshots?.receptions.reportFor(heartbeat) ?? null;
    if (report !== null) this.#outbox.add(report);
  }

  #misfitOf(message: Message): DropReason | null {
    if (message.group !== this.#group || message.to !== this.#id) return "wrongRecipient";
    return isWellFormed(message) ? null : "malformed";
  }

  /** Stores an incoming snapshot's data, then passes its message to the core. */
  async receiveSnapshot(
    from: NodeId,
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { currentTerm, commitIndex } = this.#core.status();
    const isOurs =
      message.type === "InstallSnapshot" &&
      message.from === from &&
      this.#misfitOf(message) === null;
    if (!isOurs || message.term < currentTerm || this.#stopped)
      throw new Error(
        "Snapshot rejected: it is invalid, stale or addressed to another node, or this node has stopped.",
      );
    // An already committed snapshot needs no data. The core responds with its commit index.
    if (message.snapshot.index > commitIndex) {
      // Check now, before the snapshot replaces a valid log.
      if (this.#snapshots === null || this.#ports.stateMachine.restore === undefined) {
        throw new Error(
          "Snapshot rejected: this node has no snapshot storage, or its state machine has no restore() method.",
        );
      }
      await this.#snapshots.receptions.receive(message, chunks);
    }
    if (this.#stopped || !this.#inbox.add(message))
      throw new Error("Snapshot rejected: this node has stopped or its inbox is full.");
    this.wake();
  }

  /** Stops stepping immediately. Writes already submitted to storage continue. */
  stop(): void {
    this.#stopped = true;
  }

  /** Writes the pending commit index and waits for all storage operations. */
  async settle(): Promise<void> {
    await Promise.all([this.#writes.settle(), this.#compacted]);
  }

  /** Waits for running storage operations without starting new ones. */
  async atRest(): Promise<void> {
    await Promise.all([this.#writes.atRest(), this.#compacted]);
  }

  /**
   * Resolves when all writes so far are on stable storage. @returns `undefined` if they already
   * are.
   */
  flush(): Promise<void> | undefined {
    return this.#writes.flush();
  }

  #turn(): void {
    this.#inTurn = true;
    try {
      this.#step(this.#host.takeInput());
      // Lazy writes and synchronous state machines complete immediately, so continue in the same
      // turn.
      const { clock } = this.#ports;
      const giveWayAt = this.#goesOn ? clock.now() + maxHoldMs : 0;
      for (let again = 0; again < maxStepsPerTurn && this.#goesOn && !this.#stopped; again++) {
        this.#goesOn = false;
        this.#step(this.#inbox.take(undefined, nothing, nothing, nothing));
        if (clock.now() >= giveWayAt) break;
      }
      this.#outbox.sendAll(this.#sendBatch);
      this.#host.turned();
    } catch (error) {
      this.#host.failed(error);
    }
    this.#inTurn = false;
    if (this.#goesOn) this.wake();
    this.#goesOn = false;
  }

  #step(input: RaftInput): void {
    const output = this.#core.step(input);
    // An event listener closed the node during this step. Discard the output, as a crash would,
    // because close() would not wait for its write.
    if (this.#stopped) return;
    // Start the write first so that disk and network work in parallel.
    if (output.write !== null) this.#write(output.write);
    // These arrays are usually empty, and a length check is cheaper than an iterator.
    if (output.messages.length > 0) for (const message of output.messages) this.#gather(message);
    if (output.proposed !== null) this.#host.proposed(output.proposed);
    if (output.changed !== null) this.#host.changed(output.changed);
    if (output.reads.length > 0) for (const ready of output.reads) this.#host.read(ready);
    if (output.fetch.length > 0) for (const request of output.fetch) this.#fetch(request);
    if (input.compactTo !== undefined) this.#compact(input.compactTo);
    if (this.#applier.isIdle) this.#host.atRest();
    if (output.apply !== null) {
      if (output.apply.to - output.apply.from >= longApply) this.#outbox.sendAll(this.#sendBatch);
      this.#applier.start(output.apply);
    }
    if (output.commitBroadcastPending) this.wake();
    if (output.write !== null) this.#stored(output.write);
  }

  /** Handles a write that completed synchronously, usually without another step. */
  #stored({ awaited, sequence }: LogWrite): void {
    if (!awaited || this.#goesOn || this.#inbox.durableSequence !== sequence) return;
    const released = this.#core.completeWrite(sequence);
    if (released === null) this.#goesOn = true;
    else {
      this.#inbox.durableSequence = undefined;
      for (const message of released) this.#gather(message);
    }
  }

  #write(write: LogWrite): void {
    if (write.snapshot !== null) this.#applier.supersede();
    this.#writes.push(write);
  }

  /** Queues a message from the driver, to be sent with the turn's other messages. */
  post(message: Message): void {
    this.#gather(message);
  }

  #gather(message: Message): void {
    if (message.type === "InstallSnapshot") return this.#snapshots?.send(message);
    this.#outbox.add(message);
  }

  #fetch({ peer, from, to, maxBytes }: FetchRequest): void {
    this.#ports.storage.read(this.#group, from, to, maxBytes).then(
      (entries: readonly Entry[]) => {
        this.#inbox.fetched.push({ peer, from, entries });
        this.wake();
      },
      (error: unknown) => this.#host.failed(error),
    );
  }

  #restore(snapshot: SnapshotMetadata): void {
    if (this.#snapshots === null || this.#ports.snapshots === undefined) return;
    this.#snapshots.installed(snapshot.index);
    this.#applier.restore(
      snapshot,
      takingTurns(this.#ports.snapshots.read(this.#group, snapshot.index), this.#ports),
    );
  }

  #compact(index: Index): void {
    const failed = (error: unknown): void => this.#host.failed(error);
    const { compactedIndex, snapshotIndex, appliedIndex } = this.#core.status();
    // A snapshot is being installed. A crash could revert to the old log, which needs the old
    // snapshots.
    if (appliedIndex < compactedIndex) return;
    if (index > 0) {
      const compacting = this.#ports.storage.compact(this.#group, compactedIndex).catch(failed);
      this.#compacted = this.#compacted.then(() => compacting);
    }
    this.#snapshots?.removeBelow(snapshotIndex).catch(failed);
  }
}

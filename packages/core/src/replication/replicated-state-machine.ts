import type { Entry, Index, StateMachine as RaftStateMachine } from "@octopii/raft";
import { decodeEnvelope, type Envelope } from "../protocol/envelope.js";
import { ChunkReader } from "../storage/snapshots/chunk-reader.js";
import { CoreError, findBytesError } from "../types/errors.js";
import {
  type EmbeddedStateMachine,
  type Halt,
  haltedError,
  isRejection,
  type Restorable,
} from "../types/state-machine.js";
import { AddressBook } from "./address-book.js";
import type { ApplyResult } from "./apply-result.js";
import type { Checkpointer } from "./checkpointer.js";
import { Damage, type DamageObserver, damagedError } from "./damage.js";
import { DigestSamples, describeForStatus } from "./divergence/digest-samples.js";
import type { ReplicaHashes } from "./divergence/divergence-detector.js";
import { ResultHashes } from "./divergence/result-hashes.js";
import type { History } from "./history.js";
import {
  captureInitialState,
  concatChunks,
  endAfter,
  readUntilAborted,
  restoreMachine,
} from "./machine-snapshots.js";
import { RevokedCertificates } from "./revoked-certificates.js";
import { type CachedResult, SessionTable } from "./session-table.js";
import { SkippedEntries } from "./skipped-entries.js";

/** Receives state changes of a {@link ReplicatedStateMachine}. */
export interface StateMachineObserver extends DamageObserver {
  /** The address book may have changed. */
  addressesChanged(): void;
  halted(halt: Halt, error: unknown): void;
  /** A halted state machine is applying entries again. */
  resumed(): void;
}

/**
 * The largest initial state kept for rollback. With a larger one, skipping an entry needs a
 * restart.
 */
const maxInitialStateBytes = 1024 * 1024;
const nothing = new Uint8Array(0);
const skippedResult = {
  rejection: "The command was skipped by an operator because no replica could apply it.",
};

/**
 * Converts a Buffer to a plain Uint8Array view. A proposed Buffer stays a Buffer only on the
 * leader, and some transports deliver Buffers. Its `toString` and `slice` behave differently, so
 * replicas that called them would diverge.
 */
const plainView = (bytes: Uint8Array): Uint8Array =>
  bytes.constructor === Uint8Array
    ? bytes
    : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * Adapts the application's state machine to Raft. It turns rejections into results, deduplicates
 * session commands, and replicates the sessions and member addresses along with the state.
 *
 * If the state machine throws anything but a rejection, the replica halts at that entry. It stays
 * in the group and ignores later entries until a skip entry names the failing one. The throw may
 * have left the state half modified, so the replica then rolls back and replays the log without
 * that entry. Every replica does this at the same skip entry, whether or not it halted, so all
 * reach the same state.
 *
 * A replica whose state is damaged ignores entries in the same way, until {@link repair} has
 * replayed them.
 */
export class ReplicatedStateMachine {
  readonly revoked: RevokedCertificates = new RevokedCertificates();
  readonly damage: Damage;
  readonly #machine: EmbeddedStateMachine;
  readonly #addressBook: AddressBook;
  readonly #history: History;
  readonly #events: StateMachineObserver;
  readonly #sessions = new SessionTable();
  readonly #skipped = new SkippedEntries();
  readonly #results = new ResultHashes();
  readonly #digests: DigestSamples;
  readonly #checkpointer: Checkpointer | null;
  /** Resets the state machine to its initial state; null if only a restart can do that. */
  #reset: (() => void | Promise<void>) | null = null;
  #halt: Halt | null = null;
  /** True while the state is being replaced. Queries must not see a partial state. */
  #isRestoring = false;
  /** The last command that Raft has passed. Raft's applied index advances only after a batch. */
  #receivedIndex: Index = 0;

  constructor(
    machine: EmbeddedStateMachine,
    addressBook: AddressBook,
    history: History,
    events: StateMachineObserver,
    checkpointer: Checkpointer | null = null,
  ) {
    this.#checkpointer = checkpointer;
    this.#machine = machine;
    this.#addressBook = addressBook;
    this.#history = history;
    this.#events = events;
    this.#digests = new DigestSamples(machine);
    this.damage = new Damage(events);
    machine.integrity?.onDamage((description) => this.damage.report(description));
  }

  /** Where the state machine halted; null while it is applying entries. */
  get halt(): Halt | null {
    return this.#halt;
  }

  get #isWhole(): boolean {
    return !this.#isRestoring && this.damage.description === null;
  }

  /** @throws {CoreError} `UNAVAILABLE` if the state is damaged, or `HALTED`. */
  expectWorking(): void {
    if (this.damage.description !== null) throw damagedError(this.damage.description, "failed");
    if (this.#halt !== null) throw haltedError(this.#halt, "failed");
  }

  hasSkipped(index: Index): boolean {
    return this.#skipped.has(index);
  }

  /** Returns the hashes to compare with other replicas; null while the state is being replaced. */
  getHashes(): ReplicaHashes | null {
    if (!this.#isWhole) return null;
    const skips = this.#skipped.checksum;
    return { skips, results: this.#results.list(), digests: this.#digests.list() };
  }

  /**
   * Samples `digest()`, unless the state may be half modified. Call it once per round of reports.
   * @returns Why the last call to `digest()` failed, or null.
   */
  sampleDigest(): string | null {
    if (this.#isWhole && this.#halt === null)
      this.#digests.startRound(this.#results.count, this.#results.index);
    return this.#digests.failure;
  }

  /** Resets the state machine. Call it before anything is restored or applied. */
  async initialize(): Promise<void> {
    const machine = this.#machine;
    this.#reset =
      machine.reset === undefined
        ? await captureInitialState(machine, maxInitialStateBytes)
        : () => machine.reset?.();
    await this.#checkpointer?.discardStored();
    await machine.reset?.();
  }

  /** Continues from a persisted state, in place of {@link initialize}. */
  async resume(state: Uint8Array): Promise<void> {
    this.#reset = () => this.#machine.reset?.();
    await this.#restoreOwnState(new ChunkReader(concatChunks([], [state])), this.#addressBook);
    this.#events.addressesChanged();
  }

  /** Encodes the state that this class replicates; null if the state machine has halted. */
  encodeOwnState(): Uint8Array[] | null {
    return this.#halt === null ? this.#encodeOwnState() : null;
  }

  /**
   * Registers a committed skip found in the log at startup, so that replay does not halt at that
   * entry.
   */
  expectSkipped(index: Index): void {
    this.#skipped.decide(index);
  }

  /** @throws {CoreError} `HALTED`, or `UNAVAILABLE` while the state is being restored. */
  query(request: Uint8Array): Uint8Array {
    if (this.#isRestoring)
      throw new CoreError(
        "OCTOPII_UNAVAILABLE",
        "This node is restoring its state. Retry shortly.",
      );
    this.expectWorking();
    const result = this.#machine.query(plainView(request));
    const invalid = findBytesError("The return value of query()", result);
    if (invalid !== null) throw invalid;
    return result;
  }

  /** Returns the state machine interface that `@octopii/raft` drives. */
  forRaft(): RaftStateMachine<ApplyResult> {
    const machine: RaftStateMachine<ApplyResult> = {
      apply: (commands) =>
        this.#checkpointer?.beforeApply(commands)?.then(() => this.#apply(commands, 0, [])) ??
        this.#apply(commands, 0, []),
      onApplied: (index, term) => this.#checkpointer?.afterApply(index, term),
      membershipApplied: (entries) => {
        for (const { index } of entries) this.#checkpointer?.addControlIndex(index);
        if (this.#addressBook.applyChanges(entries)) this.#events.addressesChanged();
      },
    };
    if (this.#machine.snapshot === undefined || this.#machine.restore === undefined) return machine;
    return {
      ...machine,
      snapshot: () => this.#snapshot(this.#machine as Restorable),
      restore: (chunks) => this.damage.preempt(() => this.#install(chunks)),
    };
  }

  #apply(
    commands: readonly Entry[],
    from: number,
    results: ApplyResult[],
  ): ApplyResult[] | Promise<ApplyResult[]> {
    for (let i = from; i < commands.length; i++) {
      const room = this.damage.pause ?? this.#backPressure();
      if (room !== null) return room.then(() => this.#apply(commands, i, results));
      const entry = commands[i] as Entry;
      const envelope = decodeEnvelope(entry.data);
      this.#receivedIndex = entry.index;
      if (envelope.kind === "skip") this.#checkpointer?.addControlIndex(entry.index);
      // A skip entry can only refer to an earlier entry.
      if (
        envelope.kind === "skip" &&
        envelope.index < entry.index &&
        !this.#skipped.has(envelope.index)
      ) {
        return this.damage
          .preempt(() => this.#skipEntry(envelope.index, entry.index))
          .then(() => this.#apply(commands, i + 1, [...results, { result: nothing }]));
      }
      const damage = this.damage.description;
      const isControl = envelope.kind === "skip" || envelope.kind === "revoke";
      if (damage !== null && !isControl) results.push({ damage });
      else if (this.#halt !== null && !isControl) results.push({ halted: this.#halt });
      else results.push(this.#applyOne(entry, envelope));
    }
    return results;
  }

  #backPressure(): Promise<void> | null {
    return this.#machine.backPressure?.() ?? null;
  }

  #applyOne(entry: Entry, envelope: Envelope): ApplyResult {
    const { signal } = this.damage;
    try {
      return this.#applyEnvelope(entry, envelope);
    } catch (error) {
      // The fault is this node's, not the entry's.
      if (signal.aborted) return { damage: this.damage.description as string };
      const reason = `${describeForStatus(error)}. Every replica will halt at this entry. Restart the nodes with a state machine that can apply it, or skip the entry.`;
      this.#halt = { index: entry.index, term: entry.term, reason, needsRestart: false };
      this.#events.halted(this.#halt, error);
      return { halted: this.#halt };
    }
  }

  #applyEnvelope(entry: Entry, envelope: Envelope): ApplyResult {
    switch (envelope.kind) {
      case "plain":
        return this.#applyCommand(entry, envelope.command);
      case "command": {
        const outcome = this.#sessions.apply(envelope, () =>
          this.#applyCommand(entry, envelope.command),
        );
        return typeof outcome === "string" ? { sessionError: outcome } : outcome;
      }
      case "open":
        this.#sessions.open(envelope.base + entry.index);
        return { result: new TextEncoder().encode(String(envelope.base + entry.index)) };
      case "close":
        this.#sessions.close(envelope.session);
        return { result: nothing };
      case "skip":
        return { result: nothing };
      case "revoke":
        this.revoked.apply([envelope.serialNumber]);
        return { result: nothing };
      case "malformed":
        return {
          rejection: `The command has a malformed envelope: ${envelope.problem}.`,
        };
    }
  }

  #applyCommand(entry: Entry, command: Uint8Array): CachedResult {
    const outcome = this.#callApply(entry, command);
    this.#results.add(entry.index, outcome);
    this.#digests.sampleIfDue(this.#results.count, entry.index);
    return outcome;
  }

  #callApply({ index, term }: Entry, command: Uint8Array): CachedResult {
    if (this.#skipped.trySkip(index)) return skippedResult;
    try {
      const result = this.#machine.apply(plainView(command), { index, term });
      // Check here, so that the mistake shows on the first command and not when the bytes are first
      // needed.
      const invalid = findBytesError("The return value of apply()", result);
      if (invalid !== null) throw invalid;
      return { result };
    } catch (error) {
      if (isRejection(error)) return { rejection: error.message };
      throw error;
    }
  }

  /**
   * Rebuilds a damaged state, and clears the damage unless new damage is found meanwhile.
   * @throws if the snapshot or the log cannot be read, or the state cannot be written.
   */
  repair(): Promise<void> {
    const getEnd = (): Index => Math.max(this.#receivedIndex, this.#history.appliedIndex);
    return this.damage.runIfIdle(() => this.#rebuild(Infinity, getEnd, () => this.damage.clear()));
  }

  /** Rebuilds the state without the entry at `index`, as the skip entry at `decidedAt` orders. */
  async #skipEntry(index: Index, decidedAt: Index): Promise<void> {
    this.#skipped.decide(index);
    this.#isRestoring = true;
    try {
      await this.#rebuild(index, () => decidedAt - 1);
    } finally {
      this.#isRestoring = false;
    }
  }

  /**
   * Rolls back to a point before `index`, and replays the log up to an end that may advance.
   * @param onDone - Called before Raft can pass another entry.
   */
  async #rebuild(index: Index, getEnd: () => Index, onDone?: () => void): Promise<void> {
    const { signal } = this.damage;
    const wasHalted = this.#halt !== null;
    try {
      for (let start = -1, applied = -1; applied !== getEnd(); ) {
        const end = getEnd();
        if (applied >= 0 && (await this.#replay(applied + 1, end, signal))) {
          applied = end;
          // A replay waits for the disk, so under steady load it would never reach a moving end.
          this.damage.pauseEntries();
          continue;
        }
        // If the log was compacted during the replay, start again from the newer snapshot.
        const from = await this.#rollBackBefore(index, signal);
        if (from === null) return this.#awaitRestart(Math.min(index, end));
        // The snapshot is the leader's, and Raft is about to install it.
        if (from > getEnd()) return;
        if (from === start)
          throw new Error(`Cannot rebuild the state: entry ${from + 1} is missing from the log.`);
        this.#halt = null;
        start = applied = from;
      }
      signal.throwIfAborted();
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    onDone?.();
    if (wasHalted && this.#halt === null) this.#events.resumed();
  }

  #awaitRestart(index: Index): void {
    const reason =
      "the cluster has skipped this entry, but the state machine cannot roll back. Restart this node.";
    this.#halt = { index, term: this.#halt?.term ?? 0, reason, needsRestart: true };
  }

  /**
   * Rolls the state back to a point before `index`.
   * @returns The last index in the restored state; null if only a restart can roll back.
   */
  async #rollBackBefore(index: Index, signal: AbortSignal): Promise<Index | null> {
    if (this.#checkpointer !== null) await this.#checkpointer.invalidate();
    const { snapshotIndex } = this.#history;
    if (snapshotIndex >= index) {
      const message = `Cannot skip entry ${index}: this node has applied it and has no earlier snapshot. Remove the node and add a new one with a different ID.`;
      throw new Error(message);
    }
    if (snapshotIndex > 0) {
      const chunks = readUntilAborted(this.#history.snapshot(snapshotIndex), signal);
      // Keep the current member addresses, which are newer than those in the snapshot.
      await this.#restore(chunks, new AddressBook([]));
      return snapshotIndex;
    }
    if (this.#reset === null) return null;
    this.#sessions.clear();
    this.#skipped.restart();
    this.#results.clear();
    this.#digests.restart(0);
    await this.#reset();
    return 0;
  }

  /**
   * Applies the entries in `[from, to]`.
   * @returns False if some of them have been compacted.
   */
  async #replay(from: Index, to: Index, signal: AbortSignal): Promise<boolean> {
    for (let next = from; next <= to; ) {
      const entries = await this.#history.read(next, to);
      if (entries.length === 0) return false;
      for (const entry of entries) {
        for (let room = this.#backPressure(); room !== null; room = this.#backPressure())
          await room;
        signal.throwIfAborted();
        if (entry.kind === "command" && this.#halt === null)
          this.#applyOne(entry, decodeEnvelope(entry.data));
      }
      next += entries.length;
      // Empties the state machine's write buffer.
      if (this.#checkpointer !== null) await this.#checkpointer.invalidate();
    }
    return true;
  }

  #snapshot(machine: Restorable): AsyncIterable<Uint8Array> {
    this.expectWorking();
    const chunks = concatChunks(this.#encodeOwnState(), machine.snapshot());
    return this.#checkpointer === null ? chunks : endAfter(chunks, this.#checkpointer.flush());
  }

  #encodeOwnState(): Uint8Array[] {
    return [
      this.#addressBook.encode(),
      this.#skipped.encode(),
      ...this.#sessions.encode(),
      this.#results.encode(),
      this.revoked.encode(),
    ];
  }

  /** Replaces the state with a snapshot, loaded at startup or sent by the leader. */
  async #install(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isRestoring = true;
    if (this.#checkpointer !== null) await this.#checkpointer.invalidate();
    await this.#restore(chunks, this.#addressBook);
    this.#isRestoring = false;
    this.#checkpointer?.expectApplied();
    this.damage.clear();
    const wasHalted = this.#halt !== null;
    this.#halt = null;
    this.#events.addressesChanged();
    if (wasHalted) this.#events.resumed();
  }

  async #restore(chunks: AsyncIterable<Uint8Array>, addressBook: AddressBook): Promise<void> {
    const reader = new ChunkReader(chunks);
    try {
      await this.#restoreOwnState(reader, addressBook);
      await restoreMachine(this.#machine, reader.remaining());
    } finally {
      // The state machine may stop reading early, which would leave the snapshot file open.
      await reader.end();
    }
  }

  async #restoreOwnState(reader: ChunkReader, addressBook: AddressBook): Promise<void> {
    await addressBook.restore(reader);
    await this.#skipped.restore(reader);
    await this.#sessions.restore(reader);
    await this.#results.restore(reader);
    await this.revoked.restore(reader);
    this.#digests.restart(this.#results.count);
  }
}

/** Reads past what a snapshot has before the state of the application's state machine. */
export async function skipOwnState(reader: ChunkReader): Promise<void> {
  await new AddressBook([]).restore(reader);
  for (const Part of [SkippedEntries, SessionTable, ResultHashes, RevokedCertificates])
    await new Part().restore(reader);
}

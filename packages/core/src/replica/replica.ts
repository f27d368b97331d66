import type { Entry, Index, StateMachine as RaftStateMachine } from "@octopii/raft";
import { CoreError, notBytes } from "../errors.js";
import { decodeEnvelope, type Envelope } from "../sessions/envelope.js";
import { type KeptResult, type SessionRefusal, SessionTable } from "../sessions/session-table.js";
import { rememberBeginning } from "../state-machine/beginning.js";
import { ChunkReader } from "../state-machine/chunk-reader.js";
import { concatenated } from "../state-machine/concatenated.js";
import { isRejection, type StateMachine } from "../state-machine/state-machine.js";
import { AddressBook } from "./address-book.js";
import { type Halt, haltedError } from "./halt.js";
import type { History } from "./history.js";
import { SkippedEntries } from "./skipped-entries.js";

/** What became of one command: its result, the state machine's refusal, that its session does not admit it, or that nothing is applied here. */
export type ApplyResult =
  | KeptResult
  | { readonly refused: SessionRefusal }
  | { readonly halted: Halt };

/** Whom a replica tells what became of it. */
export interface ReplicaEvents {
  /** The address book has news. */
  addressesChanged(): void;
  halted(halt: Halt, error: unknown): void;
  /** It applies again. */
  resumed(): void;
}

/** A state machine that begins with more is built anew by a restart of its node. */
const maxBeginningBytes = 1024 * 1024;
const nothing = new Uint8Array(0);
const skippedResult = {
  rejection:
    "The command was skipped: no replica could apply it, and an operator had the cluster leave it out.",
};

/**
 * A Buffer that is proposed stays one only on the leader, until its restart, and its `toString` and `slice` do other things than a Uint8Array's:
 * replicas that use them would part. Some transports deliver Buffers, too.
 */
const plainView = (bytes: Uint8Array): Uint8Array =>
  bytes.constructor === Uint8Array
    ? bytes
    : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * A replica of the application's state, as Raft sees it: refusals become results, commands of sessions are applied once, and the sessions and
 * the members' addresses are replicated along with the state.
 *
 * What a state machine throws, unless it is a rejection, halts the replica before that entry. It keeps its place in the group: entries pass by
 * unapplied until one of them says that the cluster skips the poisonous one. Then the state, which the throw may have left half changed, is
 * built anew from before it. Every replica does that at the same entry, whether it had halted or not, so all of them come to one state.
 */
export class Replica {
  readonly #machine: StateMachine;
  readonly #book: AddressBook;
  readonly #history: History;
  readonly #events: ReplicaEvents;
  readonly #sessions = new SessionTable();
  readonly #skipped = new SkippedEntries();
  /** Puts the state machine back to where it was when it was new; null if only a restart does that. */
  #reset: (() => void | Promise<void>) | null = null;
  #halt: Halt | null = null;
  /** The state is being replaced; nobody may see what is half of the old and half of the new. */
  #isInFlux = false;

  constructor(machine: StateMachine, book: AddressBook, history: History, events: ReplicaEvents) {
    this.#machine = machine;
    this.#book = book;
    this.#history = history;
    this.#events = events;
  }

  /** Where it has stopped; null while it applies what is committed. */
  get halt(): Halt | null {
    return this.#halt;
  }

  hasSkipped(index: Index): boolean {
    return this.#skipped.has(index);
  }

  /** To be called before anything is restored or applied. */
  async begin(): Promise<void> {
    const machine = this.#machine;
    this.#reset =
      machine.reset === undefined
        ? await rememberBeginning(machine, maxBeginningBytes)
        : () => machine.reset?.();
    await machine.reset?.();
  }

  /** The log that was read back says, as far as it is known to be committed, that the cluster skips the entry: then it need not halt us first. */
  expectSkipped(index: Index): void {
    this.#skipped.decide(index);
  }

  /** @throws {CoreError} `HALTED`; `UNAVAILABLE` for a moment, while the state is being replaced. */
  query(request: Uint8Array): Uint8Array {
    if (this.#isInFlux)
      throw new CoreError(
        "OCTOPII_CORE_UNAVAILABLE",
        "This node's state is being replaced; ask again in a moment.",
      );
    if (this.#halt !== null) throw haltedError(this.#halt, "failed");
    return this.#machine.query(plainView(request));
  }

  /** What Raft applies to. */
  forRaft(): RaftStateMachine<ApplyResult> {
    const machine: RaftStateMachine<ApplyResult> = {
      apply: (commands) => this.#apply(commands, 0, []),
      membershipApplied: (entries) => {
        if (this.#book.learn(entries)) this.#events.addressesChanged();
      },
    };
    if (this.#machine.snapshot === undefined || this.#machine.restore === undefined) return machine;
    return {
      ...machine,
      snapshot: () => this.#snapshot(),
      restore: (chunks) => this.#install(chunks),
    };
  }

  #apply(
    commands: readonly Entry[],
    from: number,
    results: ApplyResult[],
  ): ApplyResult[] | Promise<ApplyResult[]> {
    for (let i = from; i < commands.length; i++) {
      const room = this.#backPressure();
      if (room !== null) return room.then(() => this.#apply(commands, i, results));
      const entry = commands[i] as Entry;
      const envelope = decodeEnvelope(entry.data);
      // No later entry can be meant: nobody has seen it.
      if (
        envelope.kind === "skip" &&
        envelope.index < entry.index &&
        !this.#skipped.has(envelope.index)
      ) {
        return this.#leaveOut(envelope.index, entry.index).then(() =>
          this.#apply(commands, i + 1, [...results, { result: nothing }]),
        );
      }
      results.push(
        this.#halt === null || envelope.kind === "skip"
          ? this.#applyOne(entry, envelope)
          : { halted: this.#halt },
      );
    }
    return results;
  }

  #backPressure(): Promise<void> | null {
    return this.#machine.backPressure?.() ?? null;
  }

  #applyOne(entry: Entry, envelope: Envelope): ApplyResult {
    try {
      return this.#outcomeOf(entry, envelope);
    } catch (error) {
      const reason = `${error instanceof Error ? error.message : String(error)}. Every replica will stop there: start the nodes with a state machine that takes the entry, or have the cluster skip it.`;
      this.#halt = { index: entry.index, term: entry.term, reason, needsRestart: false };
      this.#events.halted(this.#halt, error);
      return { halted: this.#halt };
    }
  }

  #outcomeOf(entry: Entry, envelope: Envelope): ApplyResult {
    switch (envelope.kind) {
      case "plain":
        return this.#applyCommand(entry, envelope.command);
      case "command": {
        const outcome = this.#sessions.apply(envelope, () =>
          this.#applyCommand(entry, envelope.command),
        );
        return typeof outcome === "string" ? { refused: outcome } : outcome;
      }
      case "open":
        this.#sessions.open(entry.index);
        return { result: new TextEncoder().encode(String(entry.index)) };
      case "close":
        this.#sessions.close(envelope.session);
        return { result: nothing };
      case "skip":
        return { result: nothing };
      case "malformed":
        return {
          rejection: `The command is an envelope that cannot be read: ${envelope.problem}.`,
        };
    }
  }

  #applyCommand({ index, term }: Entry, command: Uint8Array): KeptResult {
    if (this.#skipped.passes(index)) return skippedResult;
    try {
      const result = this.#machine.apply(plainView(command), { index, term });
      // Here, and not where somebody first needs bytes: that may be long after the program was tried out.
      const misuse = notBytes("What apply returns", result);
      if (misuse !== null) throw misuse;
      return { result };
    } catch (error) {
      if (isRejection(error)) return { rejection: error.message };
      throw error;
    }
  }

  /** The entry at `decidedAt` says that the one at `index` is skipped, and our state has it, or a part of it, in it. */
  async #leaveOut(index: Index, decidedAt: Index): Promise<void> {
    this.#skipped.decide(index);
    const wasHalted = this.#halt !== null;
    this.#isInFlux = true;
    try {
      for (let before: Index | null = -1; ; ) {
        const from = await this.#goBackBefore(index);
        if (from === null) return this.#awaitRestart(index);
        if (from === before)
          throw new Error(
            `The log gave no entry ${from + 1}, from which the state is to be built anew.`,
          );
        if (await this.#replay(from + 1, decidedAt - 1)) break;
        // A newer snapshot has taken the place of what was to be read: from there, then.
        before = from;
      }
    } finally {
      this.#isInFlux = false;
    }
    if (wasHalted && this.#halt === null) this.#events.resumed();
  }

  #awaitRestart(index: Index): void {
    const reason =
      "the cluster skips it now; start this node again, for its state machine cannot go back by itself.";
    this.#halt = { index, term: this.#halt?.term ?? 0, reason, needsRestart: true };
  }

  /** Puts the state back to where it was before an entry. @returns the last index that it holds; null if only a restart can do that. */
  async #goBackBefore(index: Index): Promise<Index | null> {
    const { snapshotIndex } = this.#history;
    if (snapshotIndex >= index) {
      const message = `This node has applied entry ${index}, which the cluster skips, and has no snapshot from before it; remove the node, and add a new one under another id.`;
      throw new Error(message);
    }
    if (snapshotIndex > 0) {
      // Where the members are today, we know better than the snapshot.
      await this.#restore(this.#history.snapshot(snapshotIndex), new AddressBook([]));
      return snapshotIndex;
    }
    if (this.#reset === null) return null;
    this.#sessions.clear();
    this.#skipped.restart();
    await this.#reset();
    return 0;
  }

  /** @returns false if the log does not reach back so far any more. */
  async #replay(from: Index, to: Index): Promise<boolean> {
    this.#halt = null;
    for (let next = from; next <= to; ) {
      const entries = await this.#history.read(next, to);
      if (entries.length === 0) return false;
      for (const entry of entries) {
        for (let room = this.#backPressure(); room !== null; room = this.#backPressure())
          await room;
        if (entry.kind === "command" && this.#halt === null)
          this.#applyOne(entry, decodeEnvelope(entry.data));
      }
      next += entries.length;
    }
    return true;
  }

  #snapshot(): AsyncIterable<Uint8Array> {
    if (this.#halt !== null) throw haltedError(this.#halt, "failed");
    const head = [this.#book.encode(), this.#skipped.encode(), ...this.#sessions.encode()];
    return concatenated(head, this.#machine.snapshot?.() ?? []);
  }

  /** A snapshot takes the place of the state, when the node starts, or because the leader sent it. */
  async #install(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isInFlux = true;
    await this.#restore(chunks, this.#book);
    this.#isInFlux = false;
    const wasHalted = this.#halt !== null;
    this.#halt = null;
    this.#events.addressesChanged();
    if (wasHalted) this.#events.resumed();
  }

  async #restore(chunks: AsyncIterable<Uint8Array>, book: AddressBook): Promise<void> {
    const reader = new ChunkReader(chunks);
    try {
      await book.restore(reader);
      await this.#skipped.restore(reader);
      await this.#sessions.restore(reader);
      await this.#machine.restore?.(reader.remaining());
    } finally {
      // A state machine need not read to the end, and the snapshot's file stays open until somebody has.
      await reader.end();
    }
  }
}

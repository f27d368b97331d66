import { ChunkReader } from "@octopii/common";
import type { Index } from "@octopii/raft";
import { openChunks, restoreMachine } from "@octopii/raft/internal";
import { AddressBook } from "@octopii/raft-server/internal";
import type { EmbeddedStateMachine, Halt } from "../types/state-machine.ts";
import type { Checkpointer } from "./checkpointer.ts";
import type { ApplyWork, CommandApplier } from "./command-applier.ts";
import type { Damage, DamageObserver } from "./damage.ts";
import type { History } from "./history.ts";
import { captureInitialState, readUntilAborted } from "./machine-snapshots.ts";
import type { OwnState } from "./snapshot-layout.ts";

/** Receives state changes of a `ReplicatedStateMachine`. */
export interface StateMachineObserver extends DamageObserver {
  /** The address book may have changed. */
  addressesChanged(): void;
  readonly halted: (halt: Halt, error: unknown) => void;
  /** A halted state machine is applying entries again. */
  resumed(): void;
}

/** The parts of a `ReplicatedStateMachine` that a rebuild uses. */
interface Replica extends OwnState {
  readonly machine: EmbeddedStateMachine;
  readonly history: History;
  readonly events: StateMachineObserver;
  readonly applier: CommandApplier;
  readonly checkpointer: Checkpointer | null;
  readonly damage: Damage;
  readonly onChange: (() => void) | undefined;
}

/**
 * The largest initial state kept for rollback. With a larger one, skipping an entry needs a
 * restart.
 */
const maxInitialStateBytes = 1024 * 1024;

/**
 * Replaces a replica's state: at the start, with a snapshot, for a skip and for a repair.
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
export class StateRebuilder {
  /** True while the state is being replaced. Queries must not see a partial state. */
  isRestoring = false;
  readonly #replica: Replica;
  /** Resets the state machine to its initial state; null if only a restart can do that. */
  #reset: (() => void | Promise<void>) | null = null;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /** Resets the state machine. Call it before anything is restored or applied. */
  async initialize(): Promise<void> {
    const { machine, checkpointer } = this.#replica;
    this.#reset =
      machine.reset === undefined
        ? await captureInitialState(machine, maxInitialStateBytes)
        : () => machine.reset?.();
    await checkpointer?.discardStored();
    await machine.reset?.();
  }

  /** Continues from a persisted state, in place of {@link initialize}. */
  async resume(state: Uint8Array): Promise<void> {
    const { machine, events } = this.#replica;
    this.#reset = () => machine.reset?.();
    await this.#restoreOwnState(new ChunkReader(openChunks("resume()", [state])));
    events.addressesChanged();
  }

  /**
   * Rebuilds a damaged state, and clears the damage unless new damage is found meanwhile.
   * @throws if the snapshot or the log cannot be read, or the state cannot be written.
   */
  repair(): Promise<void> {
    const { applier, history, damage } = this.#replica;
    const getEnd = (): Index => Math.max(applier.receivedIndex, history.appliedIndex);
    // A repair skips no entry, so any snapshot may be its start (`Infinity`).
    return damage.runIfIdle(() => this.#rebuild(Infinity, getEnd, () => damage.clear()));
  }

  /** Rebuilds the state without the entry at `index`, as the skip entry at `decidedAt` orders. */
  async skipEntry(index: Index, decidedAt: Index): Promise<void> {
    this.#replica.skipped.decide(index);
    this.isRestoring = true;
    try {
      await this.#rebuild(index, () => decidedAt - 1);
    } finally {
      this.isRestoring = false;
    }
  }

  /**
   * Rolls back to a point before `index`, and replays the log up to an end that may advance.
   * @param onDone - Called before Raft can pass another entry.
   */
  async #rebuild(index: Index, getEnd: () => Index, onDone?: () => void): Promise<void> {
    const { applier, damage, events } = this.#replica;
    const { signal } = damage;
    const wasHalted = applier.halt !== null;
    try {
      // `start` is the index of the last rollback, and `applied` the end of the replay since then.
      // Both are -1 at first, so the first pass rolls back.
      for (let start = -1, applied = -1; applied !== getEnd();) {
        const end = getEnd();
        if (applied >= 0 && (await this.#replay(applied + 1, end, signal))) {
          applied = end;
          // Raft keeps passing entries during a repair, which moves the end. A replay waits for the
          // disk, so under steady load it would never catch up. Hold back new entries for the rest.
          damage.pauseEntries();
          continue;
        }
        // If the log was compacted during the replay, start again from the newer snapshot.
        const from = await this.#rollBackBefore(index, signal);
        if (from === null) return this.#awaitRestart(Math.min(index, end));
        // A snapshot beyond the last entry that Raft has passed came from the leader. Raft is about
        // to install it, which replaces the state, so there is nothing to replay.
        if (from > getEnd()) return;
        if (from === start)
          throw new Error(`Cannot rebuild the state: entry ${from + 1} is missing from the log.`);
        applier.halt = null;
        start = applied = from;
      }
      signal.throwIfAborted();
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    onDone?.();
    this.#replica.onChange?.();
    if (wasHalted && applier.halt === null) events.resumed();
  }

  #awaitRestart(index: Index): void {
    const reason =
      "the cluster has skipped this entry, but the state machine cannot roll back. Restart this node.";
    const { applier } = this.#replica;
    applier.halt = { index, term: applier.halt?.term ?? 0, reason, needsRestart: true };
  }

  /**
   * Rolls the state back to a point before `index`.
   * @returns The last index in the restored state; null if only a restart can roll back.
   */
  async #rollBackBefore(index: Index, signal: AbortSignal): Promise<Index | null> {
    const { applier, checkpointer, history, sessions, skipped, hashes } = this.#replica;
    await applier.lock.drain();
    if (checkpointer !== null) await checkpointer.invalidate();
    const { snapshotIndex } = history;
    if (snapshotIndex >= index) {
      const message = `Cannot skip entry ${index}: this node has applied it and has no earlier snapshot. Remove the node and add a new one with a different ID.`;
      throw new Error(message);
    }
    if (snapshotIndex > 0) {
      const chunks = readUntilAborted(history.snapshot(snapshotIndex), signal);
      // Keep the current member addresses, which are newer than those in the snapshot.
      await this.#restore(chunks, new AddressBook([]));
      return snapshotIndex;
    }
    if (this.#reset === null) return null;
    sessions.clear();
    skipped.restart();
    hashes.clear();
    applier.digests.restart(0);
    await this.#reset();
    return 0;
  }

  /**
   * Applies the entries in `[from, to]`.
   * @returns False if some of them have been compacted.
   */
  async #replay(from: Index, to: Index, signal: AbortSignal): Promise<boolean> {
    const { applier, checkpointer, history } = this.#replica;
    for (let next = from; next <= to;) {
      const entries = await history.read(next, to);
      if (entries.length === 0) return false;
      const commands = entries.filter(({ kind }) => kind === "command");
      const work: ApplyWork = { commands, results: [], replay: signal };
      while (work.results.length < commands.length) await applier.applyBatch(work);
      signal.throwIfAborted();
      next += entries.length;
      // A state machine buffers its writes until `persist()`, so a long replay would pile them up
      // in memory. Persist them with an empty checkpoint, because the state is not complete yet.
      if (checkpointer !== null) await checkpointer.invalidate();
    }
    return true;
  }

  /** Replaces the state with a snapshot, loaded at startup or sent by the leader. */
  async install(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { applier, checkpointer, damage, events } = this.#replica;
    this.isRestoring = true;
    await applier.lock.drain();
    if (checkpointer !== null) await checkpointer.invalidate();
    await this.#restore(chunks);
    this.isRestoring = false;
    // Clearing the damage allows checkpoints again, but the checkpointer still has the index of the
    // old state. Block it until Raft reports the snapshot's index.
    checkpointer?.expectApplied();
    damage.clear();
    const wasHalted = applier.halt !== null;
    applier.halt = null;
    events.addressesChanged();
    if (wasHalted) events.resumed();
  }

  async #restore(chunks: AsyncIterable<Uint8Array>, addressBook?: AddressBook): Promise<void> {
    const reader = new ChunkReader(chunks);
    try {
      await this.#restoreOwnState(reader, addressBook);
      await restoreMachine(this.#replica.machine, reader.remaining());
    } finally {
      // A restore that fails would otherwise leave the snapshot file open.
      await reader.end();
    }
  }

  async #restoreOwnState(reader: ChunkReader, addressBook?: AddressBook): Promise<void> {
    await this.#replica.restoreOwnState(reader, addressBook);
    this.#replica.applier.digests.restart(this.#replica.hashes.count);
  }
}

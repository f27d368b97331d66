import { andThen } from "@octopii/common";
import type { Entry, StateMachine as RaftStateMachine, SnapshotSource } from "@octopii/raft";
import type { AddressBook } from "@octopii/raft-server/internal";
import { decodeEnvelope } from "../protocol/envelope.js";
import type { ExecutorHooks } from "../types/executor-hooks.js";
import type { EmbeddedStateMachine, Restorable } from "../types/state-machine.js";
import type { ApplyResult } from "./apply-result.js";
import type { Checkpointer } from "./checkpointer.js";
import { type ApplyWork, type CommandApplier, emptyResult } from "./command-applier.js";
import type { Damage } from "./damage.js";
import { toRaftSnapshot } from "./machine-snapshots.js";
import { encodeOwnState } from "./snapshot-layout.js";
import type { ReplicaParts, StateMachineObserver, StateRebuilder } from "./state-rebuilder.js";

interface Owner {
  readonly damage: Damage;
  readonly hooks: ExecutorHooks | undefined;
  readonly executionMs: number;
  readonly isWorking: boolean;
  readonly onChange: (() => void) | undefined;
  expectWorking(): void;
}

/** Adapts a `ReplicatedStateMachine` to Raft: applies the entries, and takes the snapshots. */
export class RaftAdapter {
  readonly #machine: EmbeddedStateMachine;
  readonly #addressBook: AddressBook;
  readonly #events: StateMachineObserver;
  readonly #applier: CommandApplier;
  readonly #checkpointer: Checkpointer | null;
  readonly #owner: Owner;
  readonly #rebuilder: StateRebuilder;
  /** The part of `executionMs` that Raft has received in an estimate. */
  #estimatedExecutionMs = 0;

  constructor(parts: ReplicaParts, rebuilder: StateRebuilder, owner: Owner) {
    this.#machine = parts.machine;
    this.#addressBook = parts.addressBook;
    this.#events = parts.events;
    this.#applier = parts.applier;
    this.#checkpointer = parts.checkpointer;
    this.#owner = owner;
    this.#rebuilder = rebuilder;
  }

  /** Returns the state machine interface that `@octopii/raft` drives. */
  forRaft(): RaftStateMachine<ApplyResult> {
    const machine: RaftStateMachine<ApplyResult> = {
      // Only a hand-written machine passes the entries to the application's code.
      copyCommands: this.#owner.hooks === undefined && this.#machine.copyCommands !== false,
      apply: (commands, onProgress) => this.#begin({ commands, results: [], onProgress }),
      applySome: (commands, shouldYield, onProgress) =>
        this.#begin({ commands, results: [], onProgress, shouldYield, hasYielded: false }),
      estimateReplayMs: (applyMs) => {
        // The leader reuses the collections that its handlers have copied, but a replay has to copy
        // them again. The time of the handlers is an upper bound for that.
        const totalMs = applyMs + this.#owner.executionMs - this.#estimatedExecutionMs;
        this.#estimatedExecutionMs = this.#owner.executionMs;
        // Raft takes a snapshot once a replay would take too long. A persisted state is not
        // replayed at a restart, and a halted or damaged one refuses snapshots, so neither counts.
        return this.#checkpointer === null && this.#owner.isWorking ? totalMs : 0;
      },
      onApplied: (index, term) => {
        this.#checkpointer?.afterApply(index, term);
        this.#owner.onChange?.();
      },
      membershipApplied: (entries) => {
        // A leader may continue a backup only if its log has the backup's nonce and last entry, so
        // `BackupNonces` tracks how far the applied log reaches after a nonce.
        this.#applier.nonces.extend(entries);
        // A restart from a checkpoint needs the membership and skip entries. With their indexes, it
        // does not have to scan the applied entries to find them.
        for (const { index } of entries) this.#checkpointer?.addControlIndex(index);
        if (this.#addressBook.applyChanges(entries)) this.#events.addressesChanged();
      },
    };
    if (this.#machine.snapshot === undefined || this.#machine.restore === undefined) return machine;
    return {
      ...machine,
      snapshot: (signal, isCopy) => this.#snapshot(this.#machine as Restorable, signal, isCopy),
      restore: (chunks) => this.#owner.damage.preempt(() => this.#rebuilder.install(chunks)),
    };
  }

  #begin(work: ApplyWork): ApplyResult[] | Promise<ApplyResult[]> {
    return this.#checkpointer?.beforeApply()?.then(() => this.#apply(work)) ?? this.#apply(work);
  }

  #apply(work: ApplyWork): ApplyResult[] | Promise<ApplyResult[]> {
    while (work.results.length < work.commands.length && !work.hasYielded) {
      const pending = this.#owner.damage.pause ?? this.#applyNext(work);
      if (pending !== undefined) return pending.then(() => this.#apply(work));
    }
    const applied = work.hasYielded ? work.commands.slice(0, work.results.length) : work.commands;
    this.#checkpointer?.countApplied(applied);
    this.#applier.nonces.extend(applied);
    return work.results;
  }

  /** Applies the next batch, or the skip entry that comes before it. */
  #applyNext(work: ApplyWork): void | Promise<void> {
    const { data, index } = work.commands[work.results.length] as Entry;
    const envelope = decodeEnvelope(data);
    if (envelope.kind !== "skip") return this.#applier.applyBatch(work);
    this.#applier.receivedIndex = index;
    this.#checkpointer?.addControlIndex(index);
    work.results.push(emptyResult);
    // A skip entry can only refer to an earlier entry.
    if (envelope.index < index && !this.#applier.skipped.has(envelope.index))
      return this.#owner.damage.preempt(() => this.#rebuilder.skipEntry(envelope.index, index));
  }

  /** Raft applies nothing until the capture has ended, or `signal` has aborted. */
  #snapshot(
    machine: Restorable,
    signal?: AbortSignal,
    isCopy?: boolean,
  ): SnapshotSource | Promise<SnapshotSource> {
    this.#owner.expectWorking();
    const damaged = this.#owner.damage.signal;
    const head = encodeOwnState(this.#addressBook, this.#applier, this.#applier.files.view());
    // The checkpoint records where the last snapshot began. A copy for a backup is not kept, so a
    // restart would mistake it for an unfinished snapshot, take another and compact the log.
    if (!isCopy) this.#checkpointer?.beginSnapshot();
    // Only a `concurrent` state machine includes its buffered writes in a snapshot. Any other must
    // persist them before the capture.
    const flushed = machine.persistence?.concurrent ? undefined : this.#checkpointer?.flush();
    const captured = andThen(flushed, () => {
      signal?.throwIfAborted();
      damaged.throwIfAborted();
      return machine.snapshot();
    });
    return andThen(captured, (source) => {
      // A repair does not wait for Raft, so it may have changed the state during the capture. The
      // snapshot would then not match its index. Fail it if any damage was reported meanwhile.
      const persisted = damaged.aborted ? Promise.reject(damaged.reason) : flushed;
      return toRaftSnapshot(head, source, persisted ?? this.#checkpointer?.flush(), damaged);
    });
  }
}

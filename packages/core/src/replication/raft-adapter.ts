import { andThen } from "@octopii/common";
import type { Entry, StateMachine as RaftStateMachine, SnapshotSource } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.ts";
import type { Restorable } from "../types/state-machine.ts";
import type { ApplyResult } from "./apply-result.ts";
import { type ApplyWork, emptyResult } from "./command-applier.ts";
import { callFiltered, toRaftSnapshot } from "./machine-snapshots.ts";
import type { ReplicatedStateMachine } from "./replicated-state-machine.ts";

/** Returns what `@octopii/raft` drives. It applies the entries, and takes the snapshots. */
export function adaptForRaft(replica: ReplicatedStateMachine): RaftStateMachine<ApplyResult> {
  const { machine, checkpointer } = replica;
  /** The part of `executionMs` that Raft has received in an estimate. */
  let estimatedExecutionMs = 0;
  const begin = (work: ApplyWork): ApplyResult[] | Promise<ApplyResult[]> =>
    checkpointer?.beforeApply()?.then(() => apply(replica, work)) ?? apply(replica, work);
  const adapter: RaftStateMachine<ApplyResult> = {
    // Only a hand-written machine passes the entries to the application's code.
    copyCommands: replica.hooks === undefined && machine.copyCommands !== false,
    apply: (commands, onProgress) => begin({ commands, results: [], onProgress }),
    applySome: (commands, shouldYield, onProgress) =>
      begin({ commands, results: [], onProgress, shouldYield, hasYielded: false }),
    estimateReplayMs: (applyMs) => {
      // The leader reuses the collections that its handlers have copied, but a replay has to copy
      // them again. The time of the handlers is an upper bound for that.
      const totalMs = applyMs + replica.executionMs - estimatedExecutionMs;
      estimatedExecutionMs = replica.executionMs;
      // Raft takes a snapshot once a replay would take too long. A persisted state is not
      // replayed at a restart, and a halted or damaged one refuses snapshots, so neither counts.
      return checkpointer === null && replica.isWorking ? totalMs : 0;
    },
    onApplied: (index, term) => {
      checkpointer?.afterApply(index, term);
      replica.onChange?.();
    },
    membershipApplied: (entries) => {
      // A leader may continue a backup only if its log has the backup's nonce and last entry, so
      // `BackupNonces` tracks how far the applied log reaches after a nonce.
      replica.nonces.extend(entries);
      // A restart from a checkpoint needs the membership and skip entries. With their indexes, it
      // does not have to scan the applied entries to find them.
      for (const { index } of entries) checkpointer?.addControlIndex(index);
      if (replica.addressBook.applyChanges(entries)) replica.events.addressesChanged();
    },
  };
  if (machine.snapshot === undefined || machine.restore === undefined) return adapter;
  return {
    ...adapter,
    snapshot: (signal, isCopy) => takeSnapshot(replica, signal, isCopy),
    restore: (chunks) => replica.damage.preempt(() => replica.rebuilder.install(chunks)),
  };
}

function apply(
  replica: ReplicatedStateMachine,
  work: ApplyWork,
): ApplyResult[] | Promise<ApplyResult[]> {
  while (work.results.length < work.commands.length && !work.hasYielded) {
    const pending = replica.damage.pause ?? applyNext(replica, work);
    if (pending !== undefined) return pending.then(() => apply(replica, work));
  }
  const applied = work.hasYielded ? work.commands.slice(0, work.results.length) : work.commands;
  replica.checkpointer?.countApplied(applied);
  replica.nonces.extend(applied);
  return work.results;
}

/** Applies the next batch, or the skip entry that comes before it. */
function applyNext(replica: ReplicatedStateMachine, work: ApplyWork): void | Promise<void> {
  const { data, index } = work.commands[work.results.length] as Entry;
  const envelope = decodeEnvelope(data);
  if (envelope.kind !== "skip") return replica.applier.applyBatch(work);
  replica.applier.receivedIndex = index;
  replica.checkpointer?.addControlIndex(index);
  work.results.push(emptyResult);
  // A skip entry can only refer to an earlier entry.
  if (envelope.index < index && !replica.skipped.has(envelope.index))
    return replica.damage.preempt(() => replica.rebuilder.skipEntry(envelope.index, index));
}

/** Raft applies nothing until the capture has ended, or `signal` has aborted. */
function takeSnapshot(
  replica: ReplicatedStateMachine,
  signal?: AbortSignal,
  isCopy?: boolean,
): SnapshotSource | Promise<SnapshotSource> {
  const { machine, checkpointer } = replica;
  replica.expectWorking();
  const damaged = replica.damage.signal;
  const head = replica.encodeOwnState(replica.files.view());
  // The checkpoint records where the last snapshot began. A copy for a backup is not kept, so a
  // restart would mistake it for an unfinished snapshot, take another and compact the log.
  if (!isCopy) checkpointer?.beginSnapshot();
  // Only a `concurrent` state machine includes its buffered writes in a snapshot. Any other must
  // persist them before the capture.
  const flushed = machine.persistence?.concurrent ? undefined : checkpointer?.flush();
  // The error reaches an alarm and the caller of a snapshot or a backup. That of the first snapshot
  // also reaches the commands that wait for it.
  const filterError = (error: unknown) => replica.applier.filterError("snapshot", error);
  const captured = andThen(flushed, () => {
    signal?.throwIfAborted();
    damaged.throwIfAborted();
    return callFiltered(() => (machine as Restorable).snapshot(), filterError);
  });
  return andThen(captured, (source) => {
    // A repair does not wait for Raft, so it may have changed the state during the capture. The
    // snapshot would then not match its index. Fail it if any damage was reported meanwhile.
    const persisted = damaged.aborted ? Promise.reject(damaged.reason) : flushed;
    return toRaftSnapshot(head, source, persisted ?? checkpointer?.flush(), damaged, filterError);
  });
}

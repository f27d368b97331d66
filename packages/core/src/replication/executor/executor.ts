import { DeadlineQueue, runDetached, withPromiseHook } from "@octopii/common";
import type { RaftNode } from "@octopii/raft";
import { type AttemptLimits, maxCallTimeoutMs } from "../../protocol/retry.js";
import type { BaseDependencies } from "../../types/base-dependencies.js";
import type { CheckAccess, ExecutorHooks } from "../../types/executor-hooks.js";
import type { ApplyResult } from "../apply-result.js";
import type { SessionTable } from "../session-table.js";
import { Batch, type BatchParts } from "./batch.js";
import { PendingProposals } from "./pending-proposals.js";
import { type Proposal, ProposalBuilder } from "./proposal-builder.js";
import { QueuedCall } from "./queued-call.js";
import { TimeSlice } from "./time-slice.js";
import type { Watchdog } from "./watchdog.js";

/**
 * Raft gets neither the caller's timeout nor its signal. It would drop the entry, although later
 * commands have run on its changes.
 */
const proposeOptions = { timeoutMs: maxCallTimeoutMs, copy: false };

interface ExecutedMachine {
  readonly sessions: SessionTable;
  executionMs: number;
}

const isApplied = (outcome: ApplyResult): boolean => "result" in outcome || "rejection" in outcome;

/**
 * Runs the commands of a typed machine on the leader, and logs the changes and the result of each
 * in place of the call. Calls that arrive together form a `Batch`, which runs in a microtask. Those
 * that do not fit in the turn's `TimeSlice` wait for the next turn, in order.
 *
 * Invariants, which `PendingProposals` checks:
 * - A handler runs only on the leader, while the pending proposals are all that is left to apply.
 * - A command has at most one pending proposal.
 * - Each proposal is pending from its handler's return until Raft settles it, and settles once.
 *
 * Raft may still drop a proposal after later commands have run on its changes. Each entry carries
 * its position, so the replicas refuse those later entries as out of order.
 */
export class Executor {
  readonly hooks: ExecutorHooks;
  /** Called when a command is refused because it needs other code, or a migration. */
  onCallerWaits: (() => void) | undefined;
  readonly #raft: RaftNode<ApplyResult>;
  readonly #machine: ExecutedMachine;
  readonly #parts: BatchParts;
  readonly #deadlines: DeadlineQueue;
  readonly #slice: TimeSlice;
  /** The calls that have not run yet, oldest first. */
  #queue = new Set<QueuedCall>();
  #isScheduled = false;

  constructor(
    hooks: ExecutorHooks,
    raft: RaftNode<ApplyResult>,
    machine: ExecutedMachine,
    { clock, scheduler, watchdog }: BaseDependencies & { readonly watchdog: Watchdog },
  ) {
    this.hooks = hooks;
    this.#raft = raft;
    this.#machine = machine;
    const pending = new PendingProposals(raft);
    const builder = new ProposalBuilder(hooks, machine.sessions, pending);
    this.#parts = { raft, builder, pending, watchdog, clock };
    this.#deadlines = new DeadlineQueue(clock, scheduler);
    this.#slice = new TimeSlice(scheduler, this.#runQueued);
  }

  /**
   * Proposes an encoded envelope, and takes ownership of it. May throw synchronously.
   * @param isResent - Whether an earlier attempt may have run, and so may have stopped a leader.
   */
  propose(
    data: Uint8Array,
    limits: AttemptLimits,
    isResent: boolean,
    checkAccess?: CheckAccess,
  ): Promise<Uint8Array> {
    limits.signal?.throwIfAborted();
    const now = this.#parts.clock.now();
    const call = new QueuedCall(data, isResent, checkAccess, limits, now, this.#forget);
    this.#queue.add(call);
    this.#deadlines.add(call);
    if (!this.#isScheduled) queueMicrotask(this.#runQueued);
    this.#isScheduled = true;
    return call.result;
  }

  /**
   * Migrates a typed state at once, and proposes the entry. It is refused whenever a command is.
   * @param confirm - Runs after the migration. If it returns false, the result is dropped.
   */
  async proposeMigration(limitMs: number, confirm: () => Promise<boolean>): Promise<void> {
    const { pending } = this.#parts;
    const status = this.#raft.status();
    pending.expectReady(status, null);
    const entry = this.hooks.executeMigration(pending.isEmpty, limitMs);
    pending.add(null);
    let wasApplied = false;
    try {
      if (!(await confirm())) return;
      // Commands wait for the migration, so only another leader can have changed the state.
      if (this.#raft.status().currentTerm !== status.currentTerm) return;
      wasApplied = isApplied(await this.#raft.propose(entry, proposeOptions));
    } finally {
      pending.remove(null);
      if (!wasApplied) pending.invalidate();
    }
  }

  readonly #forget = (call: QueuedCall): void => {
    if (call.isWaiting) this.#queue.delete(call);
    this.#deadlines.remove(call);
    this.#deadlines.release();
  };

  readonly #runQueued = (): void => {
    const batch = new Batch(this.#parts, this.#queue, this.#slice.remainingMs);
    withPromiseHook(() => runDetached(() => this.hooks.runBatch(() => batch.run())));
    // In V8, the discarded tables of a long-lived Set keep its deleted items alive, so renew it.
    if (this.#queue.size === 0) this.#queue = new Set();
    this.#finish(batch);
    // A slice that is used up runs the queue again in the next turn.
    this.#isScheduled = this.#slice.isUsedUp;
  };

  #finish({ proposals, refusals, elapsedMs }: Batch): void {
    const { builder } = this.#parts;
    for (const { call, error } of refusals) call.reject(error);
    for (const proposal of proposals) this.#submit(proposal);
    this.#machine.executionMs += elapsedMs;
    this.#slice.spend(elapsedMs);
    // The listener may propose a migration, which must follow the entries of this batch.
    if (builder.hasRefusedCaller) this.onCallerWaits?.();
    builder.hasRefusedCaller = false;
  }

  #submit({ call, entry, id, isHeaderOnly }: Proposal): void {
    const { pending } = this.#parts;
    this.#raft.propose(entry, proposeOptions).then(
      (outcome) => {
        pending.remove(id);
        // No handler ran for a header, so its refusal does not invalidate the pending state.
        if (!isApplied(outcome) && !isHeaderOnly) pending.invalidate();
        call.settle(outcome);
      },
      (error: unknown) => {
        pending.remove(id);
        pending.invalidate();
        call.reject(error);
      },
    );
  }
}

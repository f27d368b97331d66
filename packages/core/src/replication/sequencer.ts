import { DeadlineQueue, RenewingMap } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { RaftNode } from "@octopii/raft";
import { createEarlyError } from "../protocol/early-error.ts";
import { decodeWithdrawal, type SessionCommand, type Withdrawal } from "../protocol/envelope.ts";
import { maxResults } from "../protocol/pending-commands.ts";
import type { AttemptLimits } from "../protocol/retry.ts";
import type { BaseDependencies } from "../types/base-dependencies.ts";
import type { CheckAccess } from "../types/executor-hooks.ts";
import { isRejection } from "../types/state-machine.ts";
import type { ApplyResult } from "./apply-result.ts";
import { rejectsProposals } from "./executor/batch.ts";
import { type Executor, proposeOptions } from "./executor/executor.ts";
import { QueuedCall, type QueuedCallOwner } from "./executor/queued-call.ts";
import type { SessionTable } from "./session-table.ts";

/** How often the held calls are checked for what no call announces, such as a lost leadership. */
const reviewMs = 20;

/** The unsettled ordered calls of one session. */
interface Line {
  /** The calls that have gone on to the executor or to Raft, by their position. */
  readonly passed: RenewingMap<number, QueuedCall>;
  /** The early calls, by the position that each waits for. */
  readonly held: Map<number, QueuedCall>;
  /** For how long calls have been held while none has passed. */
  stalledMs: number;
}

export interface SequencerParts extends Pick<BaseDependencies, "clock" | "scheduler"> {
  readonly raft: RaftNode<ApplyResult>;
  readonly executor: Executor | undefined;
  readonly sessions: SessionTable;
  /** A stalled session gets its held calls back after this time. */
  readonly maxHoldMs: number;
}

const getOrder = ({ envelope }: QueuedCall): SessionCommand | null =>
  envelope.kind === "command" && envelope.position !== 0 ? envelope : null;

const formatWithdrawal = (session: number, position: number): string => `${session}:${position}`;

/**
 * Passes proposals to the executor or to Raft, with each session's commands in call order.
 *
 * Requests arrive in any order, and `SessionTable` refuses an early one. If its caller had to send
 * it again, a shuffled window would be resent once for each command. The leader therefore holds an
 * early call until the one before it has passed. Safety does not depend on this class.
 *
 * A held call goes back to its caller if the call before it is withdrawn, because only the caller
 * knows which one to name instead. The calls behind it stay. They all go back if the session
 * stalls: a withdrawal may be lost, and held calls may fill a limit that keeps the missing one out.
 */
export class Sequencer implements QueuedCallOwner {
  readonly #parts: SequencerParts;
  readonly #deadlines: DeadlineQueue;
  readonly #lines = new RenewingMap<number, Line>();
  /** The latest withdrawals, oldest first. One may arrive before the call that waits for it. */
  readonly #withdrawn = new Set<string>();
  #reviewTimer: Timer | null = null;
  #isClosed = false;

  constructor(parts: SequencerParts) {
    this.#parts = parts;
    this.#deadlines = new DeadlineQueue(parts.clock, parts.scheduler);
  }

  /** Proposes an encoded envelope, and takes ownership of it. May throw synchronously. */
  propose(data: Uint8Array, limits: AttemptLimits, checkAccess?: CheckAccess): Promise<Uint8Array> {
    limits.signal?.throwIfAborted();
    const withdrawal = decodeWithdrawal(data);
    if (withdrawal !== null) {
      this.#withdraw(withdrawal);
      return Promise.resolve(new Uint8Array(0));
    }
    const call = new QueuedCall(data, checkAccess, limits, this.#parts.clock.now(), this);
    this.#deadlines.add(call);
    const order = getOrder(call);
    if (order === null) this.#submit(call);
    else {
      const line = this.#getLine(order.session);
      if (this.#mustWait(line, call)) this.#hold(line, call);
      else this.#pass(line, call);
    }
    return call.result;
  }

  /** The call before it has passed, but was then refused or dropped. */
  onEarly(call: QueuedCall): void {
    const { session, position } = call.envelope as SessionCommand;
    const line = this.#getLine(session);
    this.#parts.executor?.remove(call);
    if (line.passed.get(position) === call) line.passed.delete(position);
    this.#hold(line, call);
  }

  onSettled(call: QueuedCall): void {
    this.#parts.executor?.remove(call);
    this.#deadlines.remove(call);
    // A single caller empties the queue after each command, and would set a new timer for the next.
    if (this.#isClosed) this.#deadlines.release();
    const order = getOrder(call);
    if (order === null) return;
    // A caller takes a rejection for the result of an entry, so it withdraws nothing after one.
    if (call.refusal !== undefined && isRejection(call.refusal)) this.#withdraw(order);
    const line = this.#lines.get(order.session);
    if (line === undefined) return;
    if (line.passed.get(order.position) === call) line.passed.delete(order.position);
    if (line.held.get(order.previous) === call) line.held.delete(order.previous);
    this.#pass(line, this.#takeReady(line, order.position));
    if (line.passed.size + line.held.size === 0) this.#lines.delete(order.session);
  }

  /** Passes the held calls to Raft, which rejects them. Stop Raft first. */
  close(): void {
    this.#isClosed = true;
    this.#deadlines.release();
    this.#reviewTimer?.cancel();
    this.#review();
  }

  #getLine(session: number): Line {
    let line = this.#lines.get(session);
    if (line === undefined) {
      line = { passed: new RenewingMap(), held: new Map(), stalledMs: 0 };
      this.#lines.set(session, line);
    }
    return line;
  }

  #mustWait(line: Line, call: QueuedCall): boolean {
    const { raft, sessions, executor } = this.#parts;
    const order = call.envelope as SessionCommand;
    const before = line.passed.get(order.previous);
    if (before !== undefined) {
      // The executor runs a resent call only in a pause, so a first attempt would overtake it.
      const wouldOvertake = before.resentId !== null && call.resentId === null && before.isWaiting;
      if (executor === undefined || !wouldOvertake) return false;
    }
    // Any other node must return Raft's error, which names the leader.
    return sessions.isEarly(order) && raft.stoppedBy === null && raft.status().role === "leader";
  }

  #hold(line: Line, call: QueuedCall): void {
    const { session, previous } = call.envelope as SessionCommand;
    // Of two calls that wait for the same one, at least one has ended or has been sent again.
    const displaced = line.held.get(previous);
    line.held.set(previous, call);
    displaced?.reject(createEarlyError());
    if (this.#withdrawn.has(formatWithdrawal(session, previous))) call.reject(createEarlyError());
    else this.#reviewTimer ??= this.#parts.scheduler.setTimer(reviewMs, this.#review);
  }

  /** Passes a call on, and then the held calls that follow it. */
  #pass(line: Line, first: QueuedCall | null): void {
    for (let call = first; call !== null;) {
      const { position } = call.envelope as SessionCommand;
      line.passed.set(position, call);
      line.stalledMs = 0;
      this.#submit(call);
      call = this.#takeReady(line, position);
    }
  }

  /** Removes and returns the call that is held for `previous`, unless it must still wait. */
  #takeReady(line: Line, previous: number): QueuedCall | null {
    const call = line.held.get(previous);
    if (call === undefined || this.#mustWait(line, call)) return null;
    line.held.delete(previous);
    return call;
  }

  #submit(call: QueuedCall): void {
    const { raft, executor } = this.#parts;
    // A follower cannot announce the pause for a resent call, and must return Raft's error.
    const needsRaftError = call.resentId !== null && rejectsProposals(raft, raft.status());
    if (executor !== undefined && !needsRaftError) {
      executor.add(call);
      return;
    }
    call.isWaiting = false;
    raft.propose(call.data, proposeOptions).then(
      (outcome) => call.settle(outcome),
      (error: unknown) => call.reject(error),
    );
  }

  #withdraw({ session, position }: Withdrawal): void {
    this.#withdrawn.add(formatWithdrawal(session, position));
    const [oldest] = this.#withdrawn;
    if (this.#withdrawn.size > maxResults) this.#withdrawn.delete(oldest as string);
    this.#lines.get(session)?.held.get(position)?.reject(createEarlyError());
  }

  readonly #review = (): void => {
    this.#reviewTimer = null;
    for (const line of this.#lines.values()) {
      for (const previous of line.held.keys()) this.#pass(line, this.#takeReady(line, previous));
      line.stalledMs = line.held.size === 0 ? 0 : line.stalledMs + reviewMs;
      if (line.stalledMs >= this.#parts.maxHoldMs) {
        line.stalledMs = 0;
        for (const call of line.held.values()) call.reject(createEarlyError());
      }
      if (line.held.size > 0)
        this.#reviewTimer ??= this.#parts.scheduler.setTimer(reviewMs, this.#review);
    }
  };
}

import { DeadlineQueue, runDetached, Slab, withPromiseHook } from "@octopii/common";
import type { RaftNode, RaftStatus } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.js";
import { type AttemptLimits, maxCallTimeoutMs } from "../protocol/retry.js";
import type { BaseDependencies } from "../types/base-dependencies.js";
import { CoreError, isCoreError } from "../types/errors.js";
import type { ScreenHooks } from "../types/screened.js";
import type { ApplyResult } from "./apply-result.js";
import { plainView } from "./command-applier.js";
import { ScreenedCall } from "./screened-call.js";
import type { SessionTable } from "./session-table.js";

/** How long screening may block the event loop: half of the default heartbeat interval. */
const sliceMs = 50;
/**
 * Raft gets neither the caller's timeout nor its signal. It would drop the command, although later
 * ones were screened on its result.
 */
const proposeOptions = { timeoutMs: maxCallTimeoutMs, copy: false };

interface ScreenedMachine {
  readonly sessions: SessionTable;
  screenMs: number;
}

interface ScreenedEntry {
  readonly call: ScreenedCall;
  readonly entry: Uint8Array;
  /** Equal for all attempts of a session's command. Null for any other entry. */
  readonly key: string | null;
}

/**
 * Screens commands: the leader runs each one, and logs its changes and its result in place of the
 * call. Only the state machines of `defineStateMachine` have the hooks for this.
 *
 * The hook runs a command on the state that the earlier commands will produce, so it must have seen
 * exactly the commands that are still to be applied. After an election or a failed proposal, those
 * are unknown. Proposals then fail with a retryable error until the leader has applied its whole
 * log. A command that was already screened after a dropped one is an orphan. Replicas recognize it
 * by the position that the hook has added, and refuse it.
 *
 * Calls that arrive together are screened in one loop, in a microtask. A burst of slow commands
 * would delay heartbeats until the leader is deposed. After `sliceMs` of screening, the remaining
 * calls therefore wait for the next event loop turn, in order.
 */
export class CommandScreen {
  readonly hooks: ScreenHooks;
  /** Called when a command is refused because it needs other code, or a migration. */
  onCallerWaits: (() => void) | undefined;
  readonly #raft: RaftNode<ApplyResult>;
  readonly #machine: ScreenedMachine;
  readonly #dependencies: BaseDependencies;
  readonly #deadlines: DeadlineQueue;
  readonly #entrySlab = new Slab(16 * 1024);
  /** The calls that have not been screened yet, oldest first. */
  readonly #waiting = new Set<ScreenedCall>();
  /** The number of screened entries whose proposals have not settled. */
  #pendingCount = 0;
  readonly #pendingKeys = new Set<string>();
  /** The term in which the pending proposals are exactly the unapplied ones; 0 for none. */
  #exactTerm = 0;
  #isScheduled = false;
  #isInSlice = false;
  #sliceSpentMs = 0;
  #hasRefusedCaller = false;

  constructor(
    hooks: ScreenHooks,
    raft: RaftNode<ApplyResult>,
    machine: ScreenedMachine,
    dependencies: BaseDependencies,
  ) {
    this.hooks = hooks;
    this.#raft = raft;
    this.#machine = machine;
    this.#dependencies = dependencies;
    this.#deadlines = new DeadlineQueue(dependencies.clock, dependencies.scheduler);
  }

  /** Proposes an encoded envelope, and takes ownership of it. May throw synchronously. */
  propose(data: Uint8Array, limits: AttemptLimits): Promise<Uint8Array> {
    limits.signal?.throwIfAborted();
    const now = this.#dependencies.clock.now();
    const call = new ScreenedCall(data, limits, now, this.#forget);
    this.#waiting.add(call);
    this.#deadlines.add(call);
    if (!this.#isScheduled) queueMicrotask(this.#submitWaiting);
    this.#isScheduled = true;
    return call.result;
  }

  /** Proposes the entry that migrates a typed state. It is refused whenever a command is. */
  async proposeMigration(): Promise<void> {
    this.#expectExact(this.#raft.status(), null);
    const entry = this.hooks.screenMigration(this.#pendingCount === 0);
    this.#pendingCount++;
    let outcome: ApplyResult | null = null;
    try {
      outcome = await this.#raft.propose(entry, proposeOptions);
    } finally {
      this.#endPending(null, outcome);
    }
  }

  readonly #forget = (call: ScreenedCall): void => {
    if (call.isWaiting) this.#waiting.delete(call);
    this.#deadlines.remove(call);
    this.#deadlines.release();
  };

  readonly #submitWaiting = (): void => {
    const entries = withPromiseHook(() => runDetached(() => this.#screenWaiting()));
    for (const entry of entries) this.#submit(entry);
    // The calls that arrive after the slice is spent wait for `#endSlice`.
    this.#isScheduled = this.#sliceSpentMs >= sliceMs;
    if (!this.#isInSlice) this.#dependencies.scheduler.nextTurn(this.#endSlice);
    this.#isInSlice = true;
    // The listener may propose a migration, which must follow the entries screened before it.
    if (this.#hasRefusedCaller) this.onCallerWaits?.();
    this.#hasRefusedCaller = false;
  };

  /** Time from earlier turns must not end a slice, which would split a batch into two writes. */
  readonly #endSlice = (): void => {
    const wasSpent = this.#sliceSpentMs >= sliceMs;
    this.#isInSlice = false;
    this.#sliceSpentMs = 0;
    if (wasSpent) this.#submitWaiting();
  };

  /** Screens calls until none waits or the slice ends. Submit every returned entry, in order. */
  #screenWaiting(): ScreenedEntry[] {
    const { clock } = this.#dependencies;
    const status = this.#raft.status();
    const entries: ScreenedEntry[] = [];
    const startedAt = clock.now();
    let elapsedMs = 0;
    for (const call of this.#waiting) {
      this.#waiting.delete(call);
      call.isWaiting = false;
      try {
        const screened = this.#screenCall(call, status);
        entries.push(screened);
        this.#pendingCount++;
        if (screened.key !== null) this.#pendingKeys.add(screened.key);
      } catch (error) {
        call.reject(error);
      }
      elapsedMs = clock.now() - startedAt;
      if (this.#sliceSpentMs + elapsedMs >= sliceMs) break;
    }
    this.#machine.screenMs += elapsedMs;
    this.#sliceSpentMs += elapsedMs;
    return entries;
  }

  #screenCall(call: ScreenedCall, status: RaftStatus): ScreenedEntry {
    const { data } = call;
    const { role } = status;
    // Raft rejects a proposal in these states, so pass it on unscreened to get that error. A
    // candidate is not included: it may lead by the time that Raft takes the proposal, and would
    // then log an unscreened command.
    if (role === "follower" || role === "preCandidate" || this.#raft.stoppedBy !== null)
      return { call, entry: data, key: null };
    const envelope = decodeEnvelope(data);
    const inSession = envelope.kind === "command";
    const key = inSession ? `${envelope.session}/${envelope.sequence}` : null;
    this.#expectExact(status, key);
    if (!("command" in envelope)) return { call, entry: data, key };
    const headerBytes = data.length - envelope.command.length;
    // A duplicate, or a command without an open session, should not reach the state machine, so
    // the hook must not count it. A pending entry may still open that session, however, and the
    // command would then be applied unscreened. Log only its header, which is all that the
    // session table needs to respond.
    if (inSession && !this.#machine.sessions.isNew(envelope))
      return { call, entry: data.subarray(0, headerBytes), key };
    const changes = this.#runCommand(plainView(envelope.command));
    const entry = this.#entrySlab.allocate(headerBytes + changes.length);
    if (headerBytes > 0) entry.set(data.subarray(0, headerBytes));
    entry.set(changes, headerBytes);
    return { call, entry, key };
  }

  /** @throws {CoreError} `UNAVAILABLE` unless the hooks have seen exactly the unapplied entries. */
  #expectExact(status: RaftStatus, key: string | null): void {
    const { role, currentTerm, appliedIndex, lastIndex } = status;
    const isLeader = role === "leader";
    if (isLeader && this.#pendingCount === 0 && appliedIndex === lastIndex)
      this.#exactTerm = currentTerm;
    // Also refuse a retry while its first attempt is pending. The hook would run the command twice,
    // but the replicas would apply it once.
    const isPending = key !== null && this.#pendingKeys.has(key);
    if (isLeader && this.#exactTerm === currentTerm && !isPending) return;
    const message = "No leader has applied the earlier commands yet. Retry shortly.";
    throw new CoreError("OCTOPII_UNAVAILABLE", message, { outcome: "failed" });
  }

  #runCommand(command: Uint8Array): Uint8Array {
    try {
      return this.hooks.screen(command, this.#pendingCount === 0);
    } catch (error) {
      if (isCoreError(error, "OCTOPII_UNAVAILABLE")) this.#hasRefusedCaller = true;
      throw error;
    }
  }

  #submit({ call, entry, key }: ScreenedEntry): void {
    this.#raft.propose(entry, proposeOptions).then(
      (outcome) => {
        this.#endPending(key, outcome);
        call.settle(outcome);
      },
      (error: unknown) => {
        this.#endPending(key, null);
        call.reject(error);
      },
    );
  }

  /** @param outcome - Null if the proposal failed. */
  #endPending(key: string | null, outcome: ApplyResult | null): void {
    this.#pendingCount--;
    if (key !== null) this.#pendingKeys.delete(key);
    const isApplied = outcome !== null && ("result" in outcome || "rejection" in outcome);
    if (!isApplied) this.#exactTerm = 0;
  }
}

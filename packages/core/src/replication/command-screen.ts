import { concatBytes, orAborted, settlesWithin } from "@octopii/common";
import type { RaftNode } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.js";
import { type AttemptLimits, maxCallTimeoutMs } from "../protocol/retry.js";
import type { BaseDependencies } from "../types/base-dependencies.js";
import { CoreError, isCoreError } from "../types/errors.js";
import { getScreenHooks, type ScreenHooks } from "../types/screened.js";
import type { StateMachine } from "../types/state-machine.js";
import type { ApplyResult } from "./apply-result.js";
import { plainView } from "./command-applier.js";
import type { SessionTable } from "./session-table.js";

/** How long screening may block the event loop: half of the default heartbeat interval. */
const sliceMs = 50;

/**
 * Screens commands: the leader runs each one, and logs its changes and its result in place of the
 * call. Only the state machines of `defineStateMachine` have the hooks for this. Other proposals go
 * straight to Raft.
 *
 * The hook runs a command on the state that the earlier commands will produce, so it must have seen
 * exactly the commands that are still to be applied. After an election or a failed proposal, those
 * are unknown. Proposals then fail with a retryable error until the leader has applied its whole
 * log. A command that was already screened after a dropped one is an orphan. Replicas recognize it
 * by the position that the hook has added, and refuse it.
 *
 * A burst of slow commands would delay heartbeats until the leader is deposed. After `sliceMs` of
 * screening, proposals therefore wait for the next event loop turn, in order.
 */
export class CommandScreen {
  /** Undefined for a hand-written state machine. */
  readonly hooks: ScreenHooks | undefined;
  /** The total time spent screening. */
  elapsedMs = 0;
  /** Called when a command is refused because it needs other code, or a migration. */
  onCallerWaits: (() => void) | undefined;
  readonly #sessions: SessionTable;
  /** One key for each unsettled proposal. The attempts of a session's command have equal keys. */
  readonly #pending = new Set<unknown>();
  /** The term in which the pending proposals are exactly the unapplied ones; 0 for none. */
  #exactTerm = 0;
  readonly #waiting = new Set<() => void>();
  #sliceSpentMs = 0;

  constructor(machine: StateMachine, sessions: SessionTable) {
    this.hooks = getScreenHooks(machine);
    this.#sessions = sessions;
  }

  /** Proposes an encoded envelope, and takes ownership of it. May throw synchronously. */
  propose(
    raft: RaftNode<ApplyResult>,
    data: Uint8Array,
    limits: AttemptLimits,
    deps: BaseDependencies,
  ): Promise<ApplyResult> {
    if (this.hooks === undefined) return raft.propose(data, { ...limits, copy: false });
    const { signal, timeoutMs } = limits;
    signal?.throwIfAborted();
    const waitMs = Math.min(timeoutMs, maxCallTimeoutMs);
    const submit = (): Promise<ApplyResult> => this.#submit(raft, data, limits, deps);
    let start: (() => void) | undefined;
    const proposed =
      this.#sliceSpentMs < sliceMs && this.#waiting.size === 0
        ? submit()
        : new Promise<ApplyResult>((resolve) => {
            const submitAsync = async (): Promise<ApplyResult> => submit();
            start = () => resolve(submitAsync());
            this.#waiting.add(start);
          });
    const limited = settlesWithin(proposed, waitMs, deps.scheduler).then((isSettled) => {
      if (isSettled) return proposed;
      if (start !== undefined && this.#waiting.has(start)) {
        this.#waiting.delete(start);
        const message = `The command waited ${Math.round(waitMs)} ms for earlier ones, and was not run. Send fewer commands at once, or raise timeoutMs.`;
        throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "failed" });
      }
      const message = `The command was not applied within ${Math.round(waitMs)} ms, but may still be.`;
      throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
    });
    return signal === undefined ? limited : orAborted(limited, signal);
  }

  /** Proposes the entry that migrates a typed state. It is refused whenever a command is. */
  async proposeMigration(raft: RaftNode<ApplyResult>): Promise<void> {
    const key = Symbol();
    this.#expectExact(raft.status(), key);
    const entry = (this.hooks as ScreenHooks).screenMigration(this.#pending.size === 0);
    await this.#track(key, raft.propose(entry, { timeoutMs: maxCallTimeoutMs, copy: false }));
  }

  #startSlice(): void {
    this.#sliceSpentMs = 0;
    for (const start of this.#waiting) {
      this.#waiting.delete(start);
      start();
      if (this.#sliceSpentMs >= sliceMs) return;
    }
  }

  #submit(
    raft: RaftNode<ApplyResult>,
    data: Uint8Array,
    limits: AttemptLimits,
    { clock, scheduler }: BaseDependencies,
  ): Promise<ApplyResult> {
    const status = raft.status();
    const { role } = status;
    // Raft rejects a proposal in these states, so pass it on unscreened to get that error. A
    // candidate is not included: it may lead by the time that Raft takes the proposal, and would
    // then log an unscreened command.
    if (role === "follower" || role === "preCandidate" || raft.stoppedBy !== null)
      return raft.propose(data, limits);
    limits.signal?.throwIfAborted();
    const envelope = decodeEnvelope(data);
    const inSession = envelope.kind === "command";
    const key = inSession ? `${envelope.session}/${envelope.sequence}` : Symbol();
    this.#expectExact(status, key);
    let entry = data;
    if ("command" in envelope) {
      const startedAt = clock.now();
      const header = data.subarray(0, data.length - envelope.command.length);
      // A duplicate, or a command without an open session, should not reach the state machine, so
      // the hook must not count it. A pending entry may still open that session, however, and the
      // command would then be applied unscreened. Log only its header, which is all that the
      // session table needs to respond.
      entry =
        inSession && !this.#sessions.isNew(envelope)
          ? header
          : concatBytes([header, this.#screen(plainView(envelope.command))]);
      const elapsedMs = clock.now() - startedAt;
      this.elapsedMs += elapsedMs;
      this.#sliceSpentMs += elapsedMs;
      if (this.#sliceSpentMs >= sliceMs) scheduler.nextTurn(() => this.#startSlice());
    }
    // Do not give Raft the caller's timeout or signal. It would drop the command, although later
    // ones were screened on its result.
    return this.#track(key, raft.propose(entry, { timeoutMs: maxCallTimeoutMs, copy: false }));
  }

  /** @throws {CoreError} `UNAVAILABLE` unless the hooks have seen exactly the unapplied entries. */
  #expectExact(status: ReturnType<RaftNode<ApplyResult>["status"]>, key: unknown): void {
    const { role, currentTerm, appliedIndex, lastIndex } = status;
    const isLeader = role === "leader";
    if (isLeader && this.#pending.size === 0 && appliedIndex === lastIndex)
      this.#exactTerm = currentTerm;
    // Also refuse a retry while its first attempt is pending. The hook would run the command twice,
    // but the replicas would apply it once.
    if (isLeader && this.#exactTerm === currentTerm && !this.#pending.has(key)) return;
    const message = "No leader has applied the earlier commands yet. Retry shortly.";
    throw new CoreError("OCTOPII_UNAVAILABLE", message, { outcome: "failed" });
  }

  #screen(call: Uint8Array): Uint8Array {
    try {
      return (this.hooks as ScreenHooks).screen(call, this.#pending.size === 0);
    } catch (error) {
      if (isCoreError(error, "OCTOPII_UNAVAILABLE")) this.onCallerWaits?.();
      throw error;
    }
  }

  async #track(key: unknown, proposed: Promise<ApplyResult>): Promise<ApplyResult> {
    this.#pending.add(key);
    let isApplied = false;
    try {
      const outcome = await proposed;
      isApplied = "result" in outcome || "rejection" in outcome;
      return outcome;
    } finally {
      this.#pending.delete(key);
      if (!isApplied) this.#exactTerm = 0;
    }
  }
}

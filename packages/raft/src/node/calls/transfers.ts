import type { NodeId, Outcome } from "@octopii/interfaces";
import { RaftError } from "../../errors.js";
import type { TraceEvent } from "../../trace.js";
import { timeoutError } from "../refusals.js";
import type { Waiter } from "./waiter.js";

interface PendingTransfer {
  readonly target: NodeId;
  readonly waiter: Waiter<void>;
  /** Until when to wait for a leader; null while one is known. */
  leaderBy: number | null;
  /**
   * The core has heard of it. Until then, a transfer to the same target that runs out is an earlier
   * one.
   */
  isBegun: boolean;
}

/** Callers that wait for leadership to pass to somebody. */
export class Transfers {
  readonly #electionTimeoutMs: number;
  #pending: PendingTransfer[] = [];
  /** The leader stepped down, and nobody is known to lead. */
  #isLeaderless = false;
  /**
   * Who was told to campaign at once, and may be elected yet, whatever becomes of the transfer
   * here; 0 for nobody.
   */
  #toldTarget: NodeId = 0;

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  get count(): number {
    return this.#pending.length;
  }

  add(target: NodeId, waiter: Waiter<void>): void {
    this.#isLeaderless = false;
    this.#pending.push({ target, waiter, leaderBy: null, isBegun: false });
  }

  /** Another target was asked for before the core knew of this one. */
  replaced(target: NodeId): void {
    this.#phase("replaced", target);
  }

  observe(event: TraceEvent): void {
    if (event.type === "role") this.#toldTarget = 0;
    if (event.type === "transfer" && event.phase === "timeoutNow") this.#toldTarget = event.target;
    if (this.#pending.length === 0) return;
    if (event.type === "role" || event.type === "leader") this.#follow(event.leaderId);
    else if (event.type === "transfer") this.#phase(event.phase, event.target);
  }

  /** Whoever leads now, all transfers have come to their end. */
  #follow(leaderId: NodeId): void {
    this.#isLeaderless = leaderId === 0;
    if (leaderId === 0) return;
    this.#settle(
      () => true,
      ({ target, waiter }) =>
        target === leaderId
          ? waiter.resolve()
          : waiter.reject(failed(`node ${leaderId} was elected instead`)),
    );
  }

  #phase(phase: (TraceEvent & { type: "transfer" })["phase"], target: NodeId): void {
    if (phase === "started" || phase === "repeated")
      for (const pending of this.#pending) pending.isBegun ||= pending.target === target;
    const why =
      phase === "rejected"
        ? "the target is not a voter or is already the leader"
        : phase === "aborted"
          ? "it was not elected within an election timeout, or is no voter any more"
          : phase === "replaced"
            ? "another transfer was asked for"
            : null;
    if (why === null) return;
    const outcome = phase !== "rejected" && target === this.#toldTarget ? "unknown" : "failed";
    this.#settle(
      (pending) => pending.target === target && (pending.isBegun || phase !== "aborted"),
      ({ waiter }) => waiter.reject(failed(why, outcome)),
    );
  }

  #settle(
    isMeant: (pending: PendingTransfer) => boolean,
    settle: (pending: PendingTransfer) => void,
  ): void {
    const meant = this.#pending.filter(isMeant);
    this.#pending = this.#pending.filter((pending) => !isMeant(pending));
    for (const pending of meant) settle(pending);
  }

  expire(now: number): void {
    if (this.#isLeaderless) this.#expireLeaderless(now);
    this.#settle(
      ({ waiter }) => waiter.settled || waiter.deadline <= now,
      ({ waiter }) => waiter.reject(timeoutError("transfer")),
    );
  }

  /**
   * A leader that stepped down cannot hand anything over. Whether it had asked the target before,
   * and it is elected yet, nobody here knows.
   */
  #expireLeaderless(now: number): void {
    for (const pending of this.#pending) pending.leaderBy ??= now + this.#electionTimeoutMs;
    this.#settle(
      ({ leaderBy }) => leaderBy !== null && leaderBy <= now,
      ({ waiter }) =>
        waiter.reject(
          failed("the leader stepped down before, and nobody is known to lead", "unknown"),
        ),
    );
  }

  rejectAll(error: RaftError): void {
    this.#settle(
      () => true,
      ({ waiter }) => waiter.reject(error),
    );
  }
}

function failed(why: string, outcome: Outcome = "failed"): RaftError {
  return new RaftError("OCTOPII_RAFT_TRANSFER_FAILED", `Leadership was not handed over: ${why}.`, {
    outcome,
  });
}

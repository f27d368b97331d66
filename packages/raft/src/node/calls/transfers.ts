import type { NodeId, Outcome } from "@octopii/interfaces";
import { RaftError } from "../../errors.ts";
import type { TraceEvent } from "../../trace.ts";
import { timeoutError } from "../call-errors.ts";
import type { Waiter } from "./waiter.ts";

interface PendingTransfer {
  readonly target: NodeId;
  readonly waiter: Waiter<void>;
  /** The deadline for a new leader to appear; null while one is known. */
  leaderDeadline: number | null;
  /**
   * Whether the core has seen this request. Until then, an `aborted` event for the same target
   * belongs to an earlier transfer, and must not reject this call.
   */
  hasStarted: boolean;
}

/** Pending `transferLeadership` calls. */
export class Transfers {
  readonly #electionTimeoutMs: number;
  #pending: PendingTransfer[] = [];
  /** The leader stepped down and no new leader is known. */
  #isLeaderless = false;
  /**
   * The node that was sent TimeoutNow and may be elected even if the transfer is aborted; 0 for
   * none.
   */
  #timeoutNowTarget: NodeId = 0;

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  get count(): number {
    return this.#pending.length;
  }

  add(target: NodeId, waiter: Waiter<void>): void {
    this.#isLeaderless = false;
    this.#pending.push({ target, waiter, leaderDeadline: null, hasStarted: false });
  }

  /** Another target was requested before the core saw this one. */
  replaced(target: NodeId): void {
    this.#phase("replaced", target);
  }

  observe(event: TraceEvent): void {
    if (event.type === "role") this.#timeoutNowTarget = 0;
    if (event.type === "transfer" && event.phase === "timeoutNow")
      this.#timeoutNowTarget = event.target;
    if (this.#pending.length === 0) return;
    if (event.type === "role" || event.type === "leader") this.#follow(event.leaderId);
    else if (event.type === "transfer") this.#phase(event.phase, event.target);
  }

  /** Settles all transfers once a leader is known. */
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
      for (const pending of this.#pending) pending.hasStarted ||= pending.target === target;
    const why =
      phase === "rejected"
        ? "the target is not a voter or is already the leader, or its data directory has no vote yet"
        : phase === "aborted"
          ? "the target was not elected within an election timeout or is no longer a voter"
          : phase === "replaced"
            ? "another transfer was requested"
            : null;
    if (why === null) return;
    const outcome =
      phase !== "rejected" && target === this.#timeoutNowTarget ? "unknown" : "failed";
    this.#settle(
      (pending) => pending.target === target && (pending.hasStarted || phase !== "aborted"),
      ({ waiter }) => waiter.reject(failed(why, outcome)),
    );
  }

  #settle(
    matches: (pending: PendingTransfer) => boolean,
    settle: (pending: PendingTransfer) => void,
  ): void {
    const matching = this.#pending.filter(matches);
    this.#pending = this.#pending.filter((pending) => !matches(pending));
    for (const pending of matching) settle(pending);
  }

  expire(now: number): void {
    if (this.#isLeaderless) this.#expireLeaderless(now);
    this.#settle(
      ({ waiter }) => waiter.settled || waiter.deadline <= now,
      ({ waiter }) => waiter.reject(timeoutError("transfer")),
    );
  }

  /**
   * Times out transfers after the leader stepped down. The outcome is unknown, because the target
   * may still be elected.
   */
  #expireLeaderless(now: number): void {
    for (const pending of this.#pending) pending.leaderDeadline ??= now + this.#electionTimeoutMs;
    this.#settle(
      ({ leaderDeadline }) => leaderDeadline !== null && leaderDeadline <= now,
      ({ waiter }) =>
        waiter.reject(failed("the leader stepped down and no new leader is known", "unknown")),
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
  return new RaftError("OCTOPII_RAFT_TRANSFER_FAILED", `Leadership transfer failed: ${why}.`, {
    outcome,
  });
}

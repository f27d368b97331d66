import type { Clock } from "@octopii/interfaces";
import { readValue } from "../../data/encoding/values.js";
import type { Head, StoreMachine } from "../../data/machine/store-machine.js";
import { type Transaction, timeOffsetKey } from "./transaction.js";

/** Up to this lead over the cluster time, log time stands still until the two meet. */
const maxStandstillMs = 1_000;
/** The speed of log time beyond that lead. Stopping it would suspend every timer. */
const slewRate = 0.9;
/** The clock is read once a second. A longer step may be a jump of a clock. */
const maxSlewStepMs = 2_000;

/**
 * Returns the log time on any node. Log time follows the cluster time but never decreases. Entries,
 * tasks, batch records and idempotency keys use it. Handlers see the store time, which is the log
 * time minus the sum of all resets, so a reset rewrites none of those rows.
 */
export class StoreClock {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  readonly #getClusterTime: () => number | null;
  /** The latest log time that this node has used, and the monotonic time of its last update. */
  #time = 0;
  #updatedAt = 0;
  /** The target up to which `#time` has been slewed. */
  #slewedTo = 0;
  /** The last cluster time that was known. */
  #clusterTime: number | null = null;
  /** The sum of all resets, as of `#head`. */
  #offsetMs = 0;
  #head: Head | null = null;

  constructor(machine: StoreMachine, clock: Clock, getClusterTime: () => number | null) {
    this.#machine = machine;
    this.#clock = clock;
    this.#getClusterTime = getClusterTime;
  }

  /** Whether {@link now} may be behind, because this node waits for the clocks of the others. */
  get isWaiting(): boolean {
    return this.#getClusterTime() === null;
  }

  /** Returns the log time. It is never before the last applied entry. */
  now(): number {
    const target = this.#update();
    this.#time = Math.max(this.#time, target ?? 0);
    return Math.floor(this.#time);
  }

  /**
   * Returns by how much the store time is ahead of the cluster time. Unlike {@link now}, it does
   * not adopt the cluster time, so a wrong time that no call has seen leaves no trace.
   */
  measureLead(): number {
    try {
      const target = this.#update();
      return target === null ? 0 : this.#time - target;
    } catch {
      // An engine that cannot read fails the next call or entry, which reports the cause.
      return 0;
    }
  }

  /**
   * Forgets a lead that only this node's queries have seen, so that a new leader does not commit
   * it. A node that is cut off follows its own monotonic clock, which may be fast.
   */
  dropLocalLead(): void {
    if (this.measureLead() > maxStandstillMs) this.#time = this.#machine.head.time;
  }

  /** Sets the store time back to the cluster time. */
  reset(tx: Transaction): void {
    const offsetMs = Math.floor(tx.now - (this.#getClusterTime() ?? tx.now));
    // The offset must change, because a follower may be ahead even if the leader is not.
    tx.setTimeOffset(Math.max(offsetMs, tx.timeOffsetMs + 1));
  }

  /** Returns the log time that corresponds to the cluster time. */
  #update(): number | null {
    const { head, rows } = this.#machine;
    const readOffset = () => (head.id === "" ? 0 : (readValue<number>(rows, timeOffsetKey) ?? 0));
    const offsetMs = head === this.#head ? undefined : rows.readIfIntact(readOffset);
    if (offsetMs !== undefined) {
      if (offsetMs !== this.#offsetMs) this.#time = 0;
      this.#offsetMs = offsetMs;
      this.#head = head;
    }
    const now = this.#clock.now();
    this.#clusterTime = this.#getClusterTime() ?? this.#clusterTime;
    const target = this.#clusterTime === null ? null : this.#clusterTime + this.#offsetMs;
    if (target !== null) this.#slew(target, now - this.#updatedAt);
    this.#time = Math.max(this.#time, head.time);
    this.#updatedAt = now;
    return target;
  }

  /** Follows the progress of the cluster time. On a fast local clock, the lead would grow. */
  #slew(target: number, elapsedMs: number): void {
    const progressMs = target - this.#slewedTo;
    const hasSteppedBack = progressMs < -maxStandstillMs;
    // The cluster time makes up for a small correction before it counts as progress again.
    if (progressMs <= 0 && !hasSteppedBack) return;
    this.#slewedTo = target;
    if (this.#time - target > maxStandstillMs)
      this.#time += Math.min(hasSteppedBack ? elapsedMs : progressMs, maxSlewStepMs) * slewRate;
  }
}

import type { Clock } from "@octopii/interfaces";
import { encodeValue } from "../../data/encoding/values.ts";
import { type Head, type StoreMachine, timeOffsetKey } from "../../data/machine/store-machine.ts";
import type { Transaction } from "./transaction.ts";

/** If log time is ahead of the cluster time by at most this, it pauses until that catches up. */
const maxStandstillMs = 1_000;
/** If log time is further ahead, it runs at this speed. A long pause would suspend every timer. */
const slewRate = 0.9;
/**
 * The most elapsed time that one update counts while log time is ahead. Updates happen about once a
 * second or more, so a larger step suggests that a clock has jumped.
 */
const maxSlewStepMs = 2_000;

/**
 * Computes the log time on any node. The store uses three kinds of time:
 * - Cluster time is what the clocks of a majority of the voters say. It can go backward.
 * - Log time follows the cluster time plus an offset, but never decreases. Log entries and all
 *   deadlines in system tables use it.
 * - Store time is the log time minus that offset. Handlers see it as `context.now`.
 *
 * The offset is 0 until an operator resets the store time, after wrong clocks moved it far ahead. A
 * reset only increases the offset, so no stored deadline has to be rewritten.
 */
export class StoreClock {
  readonly #machine: StoreMachine;
  readonly #clock: Clock;
  readonly #getClusterTime: () => number | null;
  /** The latest log time that this node has used, and the monotonic time of its last update. */
  #time = 0;
  #updatedAt = 0;
  /** The cluster time plus the offset, as of the last time that `#slew` counted its progress. */
  #slewedTo = 0;
  /** The last cluster time that was known. */
  #clusterTime: number | null = null;
  /** The log time minus the store time. Cached until the machine's head differs from `#head`. */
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
   * Returns how many milliseconds the store time is ahead of the cluster time. Unlike {@link now},
   * it does not move the log time up to the cluster time. Monitoring alone therefore cannot make a
   * brief forward jump of the clocks permanent.
   */
  measureLead(): number {
    try {
      const target = this.#update();
      return target === null ? 0 : this.#time - target;
    } catch {
      // Ignore a failed engine read here. The next call or log entry hits it too, and reports it.
      return 0;
    }
  }

  /**
   * Called on a new leader. While a node is partitioned it follows its own clock, which may be
   * fast. Log time never decreases, so one entry with that time would move the whole cluster ahead.
   * If the local log time is well ahead of the cluster time, this therefore goes back to the time
   * of the last applied entry.
   */
  dropLocalLead(): void {
    if (this.measureLead() > maxStandstillMs) this.#time = this.#machine.head.time;
  }

  /** Sets the store time back to the cluster time. */
  reset(tx: Transaction): void {
    const offsetMs = Math.floor(tx.now - (this.#getClusterTime() ?? tx.now));
    // Always increase the offset. A changed offset makes every node discard its local log time, and
    // a follower may be ahead even if the leader is not.
    tx.write(timeOffsetKey, encodeValue(Math.max(offsetMs, tx.timeOffsetMs + 1)));
  }

  /** Updates `#time`. Returns its target, the cluster time plus the offset, or null if unknown. */
  #update(): number | null {
    const { head, rows } = this.#machine;
    // The head's ID is empty until the first entry is applied, so no offset is stored yet.
    const readOffset = () => (head.id === "" ? 0 : this.#machine.timeOffsetMs);
    // While the rows are damaged, `readIfIntact` returns undefined. Keep the cached offset then.
    // `#head` is not updated either, so the next call repeats the read.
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

  /**
   * While `#time` is far ahead of `target`, advances it at `slewRate` so that the gap closes. It
   * measures progress by the cluster time where possible, because with a fast local clock the gap
   * could grow instead.
   */
  #slew(target: number, elapsedMs: number): void {
    const progressMs = target - this.#slewedTo;
    const hasSteppedBack = progressMs < -maxStandstillMs;
    // After a small backward correction, wait until the target passes its previous maximum, so that
    // the same interval is not counted twice.
    if (progressMs <= 0 && !hasSteppedBack) return;
    this.#slewedTo = target;
    if (this.#time - target > maxStandstillMs)
      this.#time += Math.min(hasSteppedBack ? elapsedMs : progressMs, maxSlewStepMs) * slewRate;
  }
}

/**
 * The maximum number of unconfirmed rounds kept. They are spaced so that an evicted round could no
 * longer extend the lease.
 */
const maxRounds = 64;

/**
 * A leader's read lease, during which it serves reads without a round trip. A follower that
 * receives a heartbeat ignores vote requests for one election timeout. Once a quorum has confirmed
 * a round of heartbeats, no other leader can be elected for that long.
 *
 * The lease must end before any of those followers votes again, or a read could miss the writes of
 * a new leader. The leader cannot know when a heartbeat arrived, so the lease starts when the round
 * is *sent*. It is one tick shorter than the election timeout, because the heartbeat may arrive
 * just before the follower's next tick. It is also shortened by the allowed clock drift.
 *
 * A follower that restarts or enters a higher term forgets its leader, which still relies on it.
 * `carriedLeaseTicks` makes it withhold its vote nevertheless. Only a leadership transfer overrides
 * a lease, so a leader that has sent TimeoutNow uses no lease for the rest of its term.
 *
 * Times are in local ticks. Source: thesis §6.4.1.
 */
export class Lease {
  readonly #lengthTicks: number;
  #rounds: number[] = [];
  #sentAt: number[] = [];
  #until = Number.NEGATIVE_INFINITY;

  constructor(electionTicks: number, maxClockDrift: number) {
    this.#lengthTicks = (electionTicks - 1) * (1 - maxClockDrift);
  }

  sent(round: number, now: number): void {
    // Reads may start thousands of rounds per round trip. The previous round gives almost the same
    // lease and is confirmed by the same responses.
    const last = this.#sentAt[this.#sentAt.length - 1];
    if (last !== undefined && now - last < this.#lengthTicks / maxRounds) return;
    if (this.#rounds.length === maxRounds) {
      this.#rounds.shift();
      this.#sentAt.shift();
    }
    this.#rounds.push(round);
    this.#sentAt.push(now);
  }

  /** A quorum has confirmed `round`, and therefore all earlier rounds. */
  confirmed(round: number): void {
    let count = 0;
    while (count < this.#rounds.length && (this.#rounds[count] as number) <= round) count++;
    if (count === 0) return;
    this.#until = Math.max(this.#until, (this.#sentAt[count - 1] as number) + this.#lengthTicks);
    this.#rounds.splice(0, count);
    this.#sentAt.splice(0, count);
  }

  isValid(now: number): boolean {
    return now < this.#until;
  }

  end(): void {
    this.#rounds = [];
    this.#sentAt = [];
    this.#until = Number.NEGATIVE_INFINITY;
  }
}

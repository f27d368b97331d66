/** Rounds that are kept until they are confirmed. They lie so far apart that one which is forgotten could not extend the lease any more. */
const maxRounds = 64;

/**
 * A leader's lease: while it lasts, no rival can have been elected, because a quorum that heard from us refuses to vote. It begins when a
 * heartbeat round was *sent*, and is shorter than the shield by a tick, whose phase we don't know, and by what clocks may differ.
 * Source: Raft dissertation §6.4.1; times are in ticks of our own clock.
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
    // Reads may begin thousands of rounds within one round trip. The one before says almost as much, and is confirmed by the same answers.
    const last = this.#sentAt[this.#sentAt.length - 1];
    if (last !== undefined && now - last < this.#lengthTicks / maxRounds) return;
    if (this.#rounds.length === maxRounds) {
      this.#rounds.shift();
      this.#sentAt.shift();
    }
    this.#rounds.push(round);
    this.#sentAt.push(now);
  }

  /** A quorum has answered `round`, and so all before it. */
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

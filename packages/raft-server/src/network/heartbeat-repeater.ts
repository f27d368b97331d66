import type { Clock } from "@octopii/interfaces";
import type { Message } from "@octopii/raft";

/** The default interval of heartbeats. */
const intervalMs = 100;

/**
 * Stands in for the heartbeats that wait behind a long append on one connection.
 *
 * TCP delivers bytes in order, and 500 kB take four seconds at 1 Mbit/s. Without heartbeats, the
 * follower would campaign and the leader would lose its quorum, although both are healthy. While
 * parts of a message arrive, the follower therefore receives the last heartbeat again, and responds
 * to it. That is safe because Raft tolerates duplicates: the response confirms only the old read
 * round, so it serves no read and extends no lease. The duplicates end when the bytes do.
 */
export class HeartbeatRepeater {
  readonly #clock: Clock;
  #latest: Message | null = null;
  #deliveredAt = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records the complete messages that have arrived. */
  record(messages: readonly Message[]): void {
    this.#deliveredAt = this.#clock.now();
    for (const message of messages) {
      if (message.type === "Heartbeat") this.#latest = message;
      else if (message.type === "AppendEntries") this.#recordAppend(message);
    }
  }

  /** Returns the messages to deliver again, after a part of a message has arrived. */
  takeDue(): Message[] {
    const now = this.#clock.now();
    if (now - this.#deliveredAt < intervalMs) return [];
    this.#deliveredAt = now;
    return this.#latest === null ? [] : [this.#latest];
  }

  /** A new leader may send a long append before any heartbeat, so an empty append stands in. */
  #recordAppend(append: Extract<Message, { type: "AppendEntries" }>): void {
    if (append.term > (this.#latest?.term ?? 0)) this.#latest = { ...append, entries: [] };
  }
}

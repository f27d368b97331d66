import type { Clock } from "@octopii/interfaces";
import type { Message } from "@octopii/raft";

export type Heartbeat = Extract<Message, { type: "Heartbeat" | "HeartbeatResponse" }>;

/** A heartbeat uses the shared connection if none has for this long. */
const sharedIntervalMs = 20;
/** A round that takes longer on TCP has lost a packet, or has waited behind entries. */
const maxRoundMs = 50;
const suspensionMs = 10_000;

/**
 * Chooses the connection of the heartbeats between this node and one peer.
 *
 * A round of heartbeats confirms each batch of reads, and costs several times as much CPU on QUIC
 * as on TCP. Rounds in quick succession therefore use the bulk connection. The heartbeats that
 * prevent an election do not, so they never queue behind data. TCP takes far longer than QUIC to
 * resend a lost packet, so one slow round moves the following ones back to the shared connection.
 */
export class HeartbeatRoute {
  readonly #clock: Clock;
  #lastRound = 0;
  #sharedAt = Number.NEGATIVE_INFINITY;
  #suspendedUntil = Number.NEGATIVE_INFINITY;
  /** The oldest round that was meant for the bulk connection, and has no response yet. */
  #pending: Heartbeat | null = null;
  #pendingAt = 0;
  #respondsOnBulk = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an outgoing message, and returns whether it should use the bulk connection. */
  recordSent(message: Heartbeat): boolean {
    if (message.type === "HeartbeatResponse") return this.#respondsOnBulk;
    const now = this.#clock.now();
    const isNewRound = message.readRound > this.#lastRound;
    this.#lastRound = message.readRound;
    if (!isNewRound || now - this.#sharedAt >= sharedIntervalMs || now < this.#suspendedUntil) {
      this.#sharedAt = now;
      return false;
    }
    if (this.#pending?.term !== message.term) {
      this.#pending = message;
      this.#pendingAt = now;
    }
    return true;
  }

  recordReceived(message: Heartbeat, isBulk: boolean): void {
    if (message.type === "Heartbeat") this.#respondsOnBulk = isBulk;
    else if (message.term === this.#pending?.term && message.readRound >= this.#pending.readRound) {
      const now = this.#clock.now();
      if (now - this.#pendingAt > maxRoundMs) this.#suspendedUntil = now + suspensionMs;
      this.#pending = null;
    }
  }
}

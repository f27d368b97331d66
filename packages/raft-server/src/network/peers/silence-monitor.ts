import type { Connection, Timer } from "@octopii/interfaces";
import type { LinkDependencies } from "./link-types.ts";

/** Sends a request on a connection, and calls `onDone` with whether the peer responded. */
export type Ping = (onDone: (hasResponded: boolean) => void) => void;

/** Incoming bytes in one interval that indicate a long message. More than pings and heartbeats. */
const minProgressBytes = 4_096;
/** Outgoing bytes in one interval that may be only the previous ping. */
const maxPingBytes = 128;
/** Limits the wait for a distant peer, because a peer that starts slowly also seems distant. */
const maxResponseMs = 1_500;

/**
 * Detects a connection whose peer has stopped responding, long before the idle timeout. It pings
 * after one interval without incoming data, and calls `onSilent` after each further one.
 *
 * On a slow link, the peer's own ping waits behind its long message. This side has nothing to
 * respond to, so the peer would replace the connection and start the message again. The monitor
 * therefore also pings in each interval in which it receives much and sends nothing.
 */
export class SilenceMonitor {
  readonly #connection: Connection;
  #timer: Timer;
  #bytesReceived = -1;
  #bytesSent = 0;
  #markedBytes = -1;
  #isPinging = false;
  #silentIntervals = 0;
  /** The lowest estimate so far. A higher one includes queues and pauses of the peer. */
  #roundTripMs: number | null = null;

  constructor(
    connection: Connection,
    { scheduler, polls = scheduler }: Pick<LinkDependencies, "scheduler" | "polls">,
    intervalMs: number,
    { ping, onSilent }: { readonly ping: Ping; readonly onSilent: () => void },
  ) {
    this.#connection = connection;
    const check = (): void => {
      const { received, sent } = this.#sample();
      if (received > 0) {
        this.#silentIntervals = 0;
        this.#timer = polls.setTimer(intervalMs, check);
        if (received >= minProgressBytes && sent <= maxPingBytes) ping(() => undefined);
        return;
      }
      this.#silentIntervals += 1;
      // A poll may run early, but the peer gets the whole interval to respond. A distant peer needs
      // longer, or every ping would cause a dial.
      const distantMs = Math.min(1.5 * (this.#roundTripMs ?? 0), maxResponseMs);
      this.#timer = scheduler.setTimer(Math.max(intervalMs, distantMs), check);
      if (this.#isPinging) return onSilent();
      this.#isPinging = true;
      ping(() => {
        this.#isPinging = false;
      });
    };
    this.#timer = polls.setTimer(intervalMs, check);
  }

  /** Returns the bytes since the previous call, and updates the round trip. */
  #sample(): { readonly received: number; readonly sent: number } {
    const { bytesReceived, bytesSent, roundTripMs } = this.#connection.stats();
    const received = bytesReceived - this.#bytesReceived;
    const sent = bytesSent - this.#bytesSent;
    this.#bytesReceived = bytesReceived;
    this.#bytesSent = bytesSent;
    if (roundTripMs !== null)
      this.#roundTripMs = Math.min(roundTripMs, this.#roundTripMs ?? roundTripMs);
    return { received, sent };
  }

  /** Whether anything arrived in one of the last two intervals. */
  get isReceiving(): boolean {
    return this.#silentIntervals < 2;
  }

  /** Whether nothing has arrived since {@link mark}. */
  get isSilent(): boolean {
    return this.#connection.stats().bytesReceived === this.#markedBytes;
  }

  /**
   * Records the start of a redial. A busy peer is silent during each of its turns, so only a
   * silence that lasts for the whole dial counts against the connection.
   */
  mark(): void {
    this.#markedBytes = this.#connection.stats().bytesReceived;
  }

  stop(): void {
    this.#timer.cancel();
  }
}

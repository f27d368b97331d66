import type { Connection, Timer } from "@octopii/interfaces";
import type { LinkDependencies } from "./link-types.js";

/** Sends a request on a connection, and calls `onDone` with whether the peer responded. */
export type Ping = (onDone: (hasResponded: boolean) => void) => void;

/**
 * Detects a connection whose peer has stopped responding, long before the idle timeout. It pings
 * after one interval without incoming data, and calls `onSilent` after each further one.
 */
export class SilenceMonitor {
  readonly #connection: Connection;
  #timer: Timer;
  #bytesReceived = -1;
  #markedBytes = -1;
  #isPinging = false;

  constructor(
    connection: Connection,
    { scheduler, polls = scheduler }: Pick<LinkDependencies, "scheduler" | "polls">,
    intervalMs: number,
    { ping, onSilent }: { readonly ping: Ping; readonly onSilent: () => void },
  ) {
    this.#connection = connection;
    const check = (): void => {
      const { bytesReceived } = connection.stats();
      const hasReceived = bytesReceived !== this.#bytesReceived;
      this.#bytesReceived = bytesReceived;
      // A poll may run early, but the peer gets the whole interval to respond.
      this.#timer = (hasReceived ? polls : scheduler).setTimer(intervalMs, check);
      if (hasReceived) return;
      if (this.#isPinging) return onSilent();
      this.#isPinging = true;
      ping(() => {
        this.#isPinging = false;
      });
    };
    this.#timer = polls.setTimer(intervalMs, check);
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

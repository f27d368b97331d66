import type { Connection, Scheduler, Timer } from "@octopii/interfaces";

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
  #isPinging = false;

  constructor(
    connection: Connection,
    scheduler: Scheduler,
    intervalMs: number,
    { ping, onSilent }: { readonly ping: Ping; readonly onSilent: () => void },
  ) {
    this.#connection = connection;
    const check = (): void => {
      this.#timer = scheduler.setTimer(intervalMs, check);
      const { bytesReceived } = connection.stats();
      if (bytesReceived !== this.#bytesReceived) this.#bytesReceived = bytesReceived;
      else if (this.#isPinging) onSilent();
      else {
        this.#isPinging = true;
        ping(() => {
          this.#isPinging = false;
        });
      }
    };
    this.#timer = scheduler.setTimer(intervalMs, check);
  }

  /** Whether a ping is unanswered and nothing has arrived since the last check. */
  get isSilent(): boolean {
    return this.#isPinging && this.#connection.stats().bytesReceived === this.#bytesReceived;
  }

  stop(): void {
    this.#timer.cancel();
  }
}

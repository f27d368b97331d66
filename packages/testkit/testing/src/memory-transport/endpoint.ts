import type { Clock, Scheduler } from "@octopii/interfaces";

/** The process that hosts a transport: its host name, its time source and its event entry point. */
export interface Endpoint {
  readonly host: string;
  readonly scheduler: Scheduler;
  /** Null disables round-trip time measurement. */
  readonly clock: Clock | null;
  /**
   * Runs `callback` in this process: immediately if it is running, on resume if it is paused, and
   * never if it is dead.
   */
  readonly enter: (callback: () => void) => void;
  /** Returns false once the process has died. */
  readonly alive: () => boolean;
}

/** Added to the host name that a packet is sent to, if its connection stands for TCP. */
export const tcpSuffix = ".tcp";

/** Carries packets between endpoints. */
export interface Wire {
  /** Returns the size above which a packet must be split between its frames. Default: none. */
  getSplitBytes?(from: Endpoint, toHost: string): number;
  /** Whether dials from `from` to `toHost` are refused. */
  refuses(from: Endpoint, toHost: string): boolean;
  /**
   * Calls `arrive` asynchronously, at most once, and in no guaranteed order. A lossy wire
   * retransmits until the packet arrives, the sender dies or `abandoned` returns true.
   * @param bytes - The approximate packet size.
   */
  send(
    from: Endpoint,
    toHost: string,
    arrive: () => void,
    abandoned: () => boolean,
    bytes?: number,
  ): void;
}

/**
 * Returns an `abandoned` callback for `Wire.send` that allows eight transmissions. If a rejection
 * or a close frame is lost that often, the peer times out.
 */
export function limitAttempts(): () => boolean {
  let left = 8;
  return () => left-- <= 0;
}

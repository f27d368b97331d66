import type {
  Connection,
  ConnectionClose,
  ConnectOptions,
  Scheduler,
  Timer,
} from "@octopii/interfaces";
import { quicCodes } from "./codes.js";
import { QuicTransportError } from "./errors.js";
import { dialError } from "./session/close.js";
import type { DialHandler } from "./session/endpoint.js";
import type { QuicConnection } from "./session/quic-connection.js";

const abandoned: ConnectionClose = {
  by: "local",
  code: quicCodes.transportClosed,
  reason: "the dial was given up",
};

/** How long an address has for an answer of any kind before the name's next one is tried, too (RFC 8305 section 5). */
const nextAddressMs = 250;

/** One call of `connect`: it ends by the first of an open connection, a failure, the deadline, the caller's signal, and the transport's close. */
export class Dial implements DialHandler {
  readonly result: Promise<Connection>;
  readonly #address: string;
  readonly #scheduler: Scheduler;
  readonly #timer: Timer;
  readonly #signal: AbortSignal | undefined;
  readonly #onEnd: (dial: Dial) => void;
  #resolve: (connection: Connection) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;
  /** One for each address that was tried. */
  readonly #connections: QuicConnection[] = [];
  #closed = 0;
  /** Until the next address is tried. */
  #pause: Timer | null = null;
  #settled = false;

  constructor(
    address: string,
    options: ConnectOptions,
    timeoutMs: number,
    scheduler: Scheduler,
    onEnd: (dial: Dial) => void,
  ) {
    this.#address = address;
    this.#scheduler = scheduler;
    this.#signal = options.signal;
    this.#onEnd = onEnd;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#timer = scheduler.setTimer(timeoutMs, () => {
      const message = `${address} did not answer within ${timeoutMs} ms; check that an Octopii node listens there and that UDP reaches it.`;
      this.fail(
        new QuicTransportError("OCTOPII_QUIC_CONNECT_TIMEOUT", message, {
          details: { address, timeoutMs },
        }),
      );
    });
    this.#signal?.addEventListener("abort", this.#onAbort);
  }

  /** It came to its end, or was told to. */
  get settled(): boolean {
    return this.#settled;
  }

  /** A connection that was started for it may still open. */
  get isUnderWay(): boolean {
    return this.#closed < this.#connections.length;
  }

  /** Takes a connection that was started for it. */
  attach(connection: QuicConnection): void {
    this.#connections.push(connection);
  }

  /** Resolves when no address has answered for a while, and only then: not where one has, nor when the dial is over. */
  unanswered(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#settled) return;
      this.#pause = this.#scheduler.setTimer(nextAddressMs, () => {
        this.#pause = null;
        if (!this.#connections.some(({ isAnswered }) => isAnswered)) resolve();
      });
    });
  }

  opened(connection: QuicConnection): void {
    if (this.#settled) return;
    this.#settle();
    for (const other of this.#connections) if (other !== connection) other.closeAs(abandoned);
    this.#resolve(connection);
  }

  closed(close: ConnectionClose): void {
    this.#closed += 1;
    // Silence says nothing of the other addresses; everything else is an answer.
    if (close.by === "timeout" && (this.isUnderWay || this.#pause !== null)) return;
    if (!this.#settled) this.fail(dialError(this.#address, close));
  }

  fail(error: unknown): void {
    if (this.#settled) return;
    this.#settle();
    for (const connection of this.#connections) connection.closeAs(abandoned);
    this.#reject(error);
  }

  readonly #onAbort = (): void => {
    this.fail(this.#signal?.reason);
  };

  #settle(): void {
    this.#settled = true;
    this.#timer.cancel();
    this.#pause?.cancel();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#onEnd(this);
  }
}

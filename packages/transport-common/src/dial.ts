import type { Connection, ConnectionClose, IdentityRejection, Timer } from "@octopii/interfaces";
import type { BaseConnection } from "./base-connection.js";
import { closes, sharedCodes } from "./close.js";
import type { CreateError, ErrorDetails, TransportContext } from "./context.js";

/** How long to wait for a response before also trying a host's next address (RFC 8305 §5). */
const connectionAttemptDelayMs = 250;

/**
 * One call of `connect()`. It settles when a connection opens or fails, the timeout expires, the
 * signal aborts, or the transport closes.
 */
export class Dial<C extends BaseConnection> {
  readonly address: string;
  readonly result: Promise<Connection>;
  isSettled = false;
  readonly #context: TransportContext;
  readonly #timer: Timer;
  readonly #signal: AbortSignal | undefined;
  readonly #onSettled: () => void;
  #resolve: (connection: Connection) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;
  /** One connection for each IP address tried. */
  readonly #attempts: C[] = [];
  #closedAttempts = 0;
  #attemptTimer: Timer | null = null;

  constructor(
    context: TransportContext,
    address: string,
    { signal, timeoutMs }: { readonly signal: AbortSignal | undefined; readonly timeoutMs: number },
    onSettled: () => void,
  ) {
    this.address = address;
    this.#context = context;
    this.#signal = signal;
    this.#onSettled = onSettled;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#timer = context.scheduler.setTimer(timeoutMs, () => {
      const message = `Connecting to ${address} timed out after ${timeoutMs} ms. Check that an Octopii node is listening there and that ${context.network} traffic can reach it.`;
      this.fail(
        context.createError("CONNECT_TIMEOUT", message, { details: { address, timeoutMs } }),
      );
    });
    signal?.addEventListener("abort", this.#onAbort);
  }

  /** Whether any attempt can still succeed. */
  get hasPendingAttempt(): boolean {
    return this.#closedAttempts < this.#attempts.length;
  }

  addAttempt(connection: C): void {
    this.#attempts.push(connection);
  }

  /**
   * Resolves when it is time to try the next address. Never resolves if an attempt has received a
   * response by then, or if the dial has settled.
   */
  waitForNextAttempt(hasResponse: (attempt: C) => boolean): Promise<void> {
    return new Promise((resolve) => {
      if (this.isSettled) return;
      this.#attemptTimer = this.#context.scheduler.setTimer(connectionAttemptDelayMs, () => {
        this.#attemptTimer = null;
        if (!this.#attempts.some(hasResponse)) resolve();
      });
    });
  }

  /** Resolves the dial with `connection` and aborts the other attempts. */
  onOpened(connection: C): void {
    if (this.isSettled) return;
    this.#settle(connection);
    this.#resolve(connection);
  }

  /** Handles the close of an attempt, which is also reported after {@link onOpened}. */
  onClosed(
    close: ConnectionClose,
    toError: (address: string, close: ConnectionClose) => Error,
  ): void {
    this.#closedAttempts += 1;
    // After a timeout another address may still work. Any other failure is final.
    if (close.by === "timeout" && (this.hasPendingAttempt || this.#attemptTimer !== null)) return;
    if (!this.isSettled) this.fail(toError(this.address, close));
  }

  fail(error: unknown): void {
    if (this.isSettled) return;
    this.#settle(null);
    this.#reject(error);
  }

  readonly #onAbort = (): void => {
    this.fail(this.#signal?.reason);
  };

  #settle(winner: C | null): void {
    this.isSettled = true;
    this.#timer.cancel();
    this.#attemptTimer?.cancel();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#onSettled();
    for (const attempt of this.#attempts)
      if (attempt !== winner) attempt.closeWith(closes.dialAborted);
  }
}

/**
 * Creates the error for a dial whose connection closed before it opened.
 * @param toSpecificError - handles causes that only one transport has, and returns null for others.
 */
export function createDialError(
  createError: CreateError,
  address: string,
  { by, code, reason }: ConnectionClose,
  toSpecificError: (details: ErrorDetails) => Error | null,
): Error {
  const details = { address, closeCode: code, reason };
  if (code === sharedCodes.identityRejected) {
    const rejection: IdentityRejection = { by: by === "local" ? "local" : "remote", reason };
    const message =
      by === "local"
        ? `Rejected the identity of ${address}: ${reason}.`
        : `${address} rejected our identity: ${reason}.`;
    return createError("PEER_REJECTED", message, { details: { ...details, rejection } });
  }
  if (by === "timeout") {
    const message = `The handshake with ${address} timed out. Check that an Octopii node is listening there.`;
    return createError("CONNECT_TIMEOUT", message, { details });
  }
  const message = `The connection to ${address} closed during the handshake: ${reason === "" ? `code ${code}` : reason}.`;
  return toSpecificError(details) ?? createError("CONNECTION_CLOSED", message, { details });
}

import { HappyEyeballs, onAbort, TransportError } from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  IdentityRejection,
  ResolvedHost,
  Timer,
} from "@octopii/interfaces";
import type { BaseConnection } from "./base-connection.ts";
import { transportCodes } from "./close.ts";
import type { TransportContext } from "./context.ts";
import { closes } from "./standard-closes.ts";

/**
 * One call of `connect()`. It settles when a connection opens or fails, the timeout expires, the
 * signal aborts, or the transport closes.
 */
export class Dial<C extends BaseConnection> {
  readonly address: string;
  readonly #result = Promise.withResolvers<Connection>();
  readonly result: Promise<Connection> = this.#result.promise;
  isSettled = false;
  /** The host name is being looked up. */
  isResolving = false;
  readonly #context: TransportContext;
  readonly #timer: Timer;
  readonly #stopListening: () => void;
  readonly #onSettled: () => void;
  /** One connection for each IP address tried. */
  readonly #attempts: C[] = [];
  #remotes: readonly ResolvedHost[] = [];
  #race: HappyEyeballs<ResolvedHost> | null = null;

  constructor(
    context: TransportContext,
    address: string,
    { signal, timeoutMs }: { readonly signal: AbortSignal | undefined; readonly timeoutMs: number },
    onSettled: () => void,
  ) {
    this.address = address;
    this.#context = context;
    this.#onSettled = onSettled;
    this.#timer = context.scheduler.setTimer(timeoutMs, () => this.#onTimeout(timeoutMs));
    this.#stopListening = onAbort(signal, (reason) => this.fail(reason));
  }

  /**
   * Calls `start` for each address until a connection opens. The next attempt starts when one fails
   * or after a delay, and the earlier ones continue.
   */
  tryEach(remotes: readonly ResolvedHost[], start: (remote: ResolvedHost) => Promise<void>): void {
    this.#remotes = remotes;
    if (this.isSettled) return;
    this.#race = new HappyEyeballs(remotes, this.#context.scheduler, (remote) => {
      start(remote).catch((error: unknown) => this.#onAttemptFailed(error));
    });
    this.#race.startNext();
  }

  addAttempt(connection: C): void {
    this.#attempts.push(connection);
  }

  /** Resolves the dial with `connection` and aborts the other attempts. */
  onOpened(connection: C): void {
    if (this.isSettled) return;
    this.#settle(connection);
    this.#result.resolve(connection);
  }

  /** Handles the close of an attempt, which is also reported after {@link onOpened}. */
  onClosed(close: ConnectionClose, error: Error = createDialError(this.address, close)): void {
    if (this.isSettled) return;
    // Waiting for a silent address would hide the rejection behind a timeout.
    if (close.code === transportCodes.identityRejected) this.fail(error);
    else this.#onAttemptFailed(error);
  }

  fail(error: unknown): void {
    if (this.isSettled) return;
    this.#settle(null);
    this.#result.reject(error);
  }

  #onAttemptFailed(error: unknown): void {
    if (this.#race?.fail()) this.fail(error);
  }

  #onTimeout(timeoutMs: number): void {
    const { address } = this;
    const { network } = this.#context;
    const options = { details: { address, timeoutMs } };
    if (this.isResolving) {
      const message = `Cannot resolve the host name in '${address}': the lookup timed out after ${timeoutMs} ms. Check the DNS configuration.`;
      return this.fail(new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, options));
    }
    // Sorted, so that the message does not change when DNS rotates the addresses.
    const hosts = this.#remotes
      .map(({ host }) => host)
      .sort()
      .join(", ");
    const target = address.includes(hosts) ? address : `${address} (${hosts})`;
    const message = `Connecting to ${target} timed out after ${timeoutMs} ms. Check that an Octopii node or server is listening there and that ${network} traffic can reach it.`;
    this.fail(new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, options));
  }

  #settle(winner: C | null): void {
    this.isSettled = true;
    this.#timer.cancel();
    this.#race?.stop();
    this.#stopListening();
    this.#onSettled();
    for (const attempt of this.#attempts)
      if (attempt !== winner) attempt.closeWith(closes.dialAborted);
  }
}

/**
 * Creates the error for a dial whose connection closed before it opened.
 * @param cause - the error of the socket, if it failed.
 */
export function createDialError(
  address: string,
  { by, code, reason }: ConnectionClose,
  cause?: unknown,
): Error {
  const details = { address, closeCode: code, reason };
  if (code === transportCodes.identityRejected) {
    const rejection: IdentityRejection = { by: by === "local" ? "local" : "remote", reason };
    const message =
      by === "local"
        ? `Rejected the identity of ${address}: ${reason}.`
        : `${address} rejected our identity: ${reason}.`;
    return new TransportError("OCTOPII_TRANSPORT_PEER_REJECTED", message, {
      details: { ...details, rejection },
    });
  }
  if (by === "timeout") {
    const message = `The handshake with ${address} timed out. Check that an Octopii node or server is listening there.`;
    return new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, { details });
  }
  const message = `The handshake with ${address} failed: ${reason === "" ? `closed with code ${code}` : reason}.`;
  return new TransportError("OCTOPII_TRANSPORT_HANDSHAKE_FAILED", message, { cause, details });
}

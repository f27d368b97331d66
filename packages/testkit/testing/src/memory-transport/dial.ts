import { formatAddress, maxTimerMs, TransportError } from "@octopii/common";
import type { Connection, ConnectOptions, IdentityRejection, Timer } from "@octopii/interfaces";
import { parseAddress } from "./address.ts";
import { limitAttempts } from "./endpoint.ts";
import { createCloseFrame, frameBytes } from "./frames.ts";
import { type HandshakeRequest, identifyPeer } from "./handshake.ts";
import type { MemoryConnection } from "./memory-connection.ts";
import type { MemoryTransportConfig } from "./options.ts";
import { createConnection, type TransportCore } from "./transport-core.ts";

/** The initial handshake retransmission delay. It doubles on each retry, as in RFC 9002 §6.2. */
const firstRetryMs = 250;

interface Settle {
  resolve(connection: Connection): void;
  reject(error: unknown): void;
}

/** One connection attempt. */
export class Dial {
  readonly connected: Promise<Connection>;
  readonly #core: TransportCore;
  readonly #address: string;
  readonly #peerHost: string;
  readonly #request: HandshakeRequest;
  readonly #signal: AbortSignal | null;
  readonly #onFinished: (dial: Dial) => void;
  #settle: Settle | null = null;
  #deadline: Timer | null = null;
  #retry: Timer | null = null;
  readonly #onAbort = (): void => this.fail(this.#signal?.reason);

  /** @throws {TransportError} `OCTOPII_TRANSPORT_INVALID_CONFIGURATION`. */
  constructor(
    core: TransportCore,
    address: string,
    options: ConnectOptions,
    hostSuffix: string,
    onFinished: (dial: Dial) => void,
  ) {
    const parsed = parseAddress(address, core.endpoint.host);
    this.#core = core;
    this.#peerHost = parsed.host + hostSuffix;
    this.#address = formatAddress(parsed.host, parsed.port);
    this.#signal = options.signal ?? null;
    this.#onFinished = onFinished;
    this.#request = {
      endpoint: core.endpoint,
      chain: core.chain,
      config: core.config,
      hostSuffix,
      respondedBy: null,
      onAccepted: (server, chain, config) => this.#accepted(server, chain, config),
      onRejected: (reason) => this.#onRejected(reason, "remote"),
    };
    this.connected = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    this.#begin(options.timeoutMs ?? core.config.connectTimeoutMs);
  }

  /** Fails the attempt. Does nothing if it has already finished. */
  fail(error: unknown): void {
    const settle = this.#finish();
    settle?.reject(error);
  }

  #begin(timeoutMs: number): void {
    if (!(timeoutMs > 0 && Number.isFinite(timeoutMs))) {
      this.fail(
        new RangeError(`timeoutMs must be a finite number greater than 0, but got ${timeoutMs}.`),
      );
      return;
    }
    this.#signal?.addEventListener("abort", this.#onAbort);
    this.#deadline = this.#core.endpoint.scheduler.setTimer(Math.min(timeoutMs, maxTimerMs), () => {
      const message = `Connection to ${this.#address} timed out after ${timeoutMs} ms. Check the address and that the peer is running.`;
      this.fail(new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message));
    });
    this.#sendHandshake(firstRetryMs);
  }

  #sendHandshake(retryMs: number): void {
    const { network, endpoint } = this.#core;
    if (network.wire.refuses(endpoint, this.#peerHost)) {
      endpoint.scheduler.nextTurn(() => this.#onRefused());
      return;
    }
    const arrive = (): void => {
      const listener = network.listenerAt(this.#address);
      listener?.endpoint.enter(() => listener.receiveHandshake(this.#request));
    };
    network.wire.send(endpoint, this.#peerHost, arrive, () => this.#settle === null);
    this.#retry = endpoint.scheduler.setTimer(retryMs, () => this.#sendHandshake(retryMs * 2));
  }

  #onRefused(): void {
    const cause = Object.assign(new Error(`connect ECONNREFUSED ${this.#address}`), {
      code: "ECONNREFUSED",
    });
    const message = `Connection to ${this.#address} was refused. Check that the peer is running.`;
    this.fail(new TransportError("OCTOPII_TRANSPORT_CONNECT_REFUSED", message, { cause }));
  }

  #accepted(
    server: MemoryConnection,
    chain: readonly Uint8Array[],
    config: MemoryTransportConfig,
  ): void {
    if (this.#settle === null) return this.#closeServerEnd(server);
    const identification = identifyPeer(this.#core.identify, chain);
    if (!identification.accepted) {
      this.#closeServerEnd(server);
      return this.#onRejected(identification.reason, "local");
    }
    const connection = createConnection(this.#core, {
      peer: identification.peer,
      peerHost: this.#peerHost,
      remoteAddress: this.#address,
      peerConfig: config,
      initiator: true,
      onConfirmed: () => undefined,
    });
    server.bind(connection);
    connection.bind(server);
    this.#finish()?.resolve(connection);
  }

  /** Closes the server end that the listener has already created. */
  #closeServerEnd(server: MemoryConnection): void {
    const { network, endpoint } = this.#core;
    const arrive = (): void =>
      server.endpoint.enter(() =>
        server.receive([createCloseFrame(0, "The connection attempt was aborted.")], frameBytes),
      );
    network.wire.send(endpoint, this.#peerHost, arrive, limitAttempts());
  }

  /** @param by - The side that rejected the other's identity. */
  #onRejected(reason: string, by: IdentityRejection["by"]): void {
    const message = `Connection to ${this.#address} was rejected: ${reason}`;
    this.fail(
      new TransportError("OCTOPII_TRANSPORT_PEER_REJECTED", message, {
        details: { rejection: { by, reason } },
      }),
    );
  }

  #finish(): Settle | null {
    const settle = this.#settle;
    if (settle === null) return null;
    this.#settle = null;
    this.#deadline?.cancel();
    this.#retry?.cancel();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#onFinished(this);
    return settle;
  }
}

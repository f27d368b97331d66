import type { Connection } from "@octopii/interfaces";
import type { Endpoint } from "./endpoint.js";
import { limitAttempts } from "./endpoint.js";
import { type HandshakeListener, type HandshakeRequest, identifyPeer } from "./handshake.js";
import type { MemoryConnection } from "./memory-connection.js";
import type { TransportCore } from "./transport-core.js";

/** Accepts connections at one address. */
export class MemoryListener implements HandshakeListener {
  readonly address: string;
  readonly #core: TransportCore;
  readonly #onConnection: (connection: Connection) => void;
  #closed = false;

  constructor(
    core: TransportCore,
    address: string,
    onConnection: (connection: Connection) => void,
  ) {
    this.#core = core;
    this.address = address;
    this.#onConnection = onConnection;
  }

  get endpoint(): Endpoint {
    return this.#core.endpoint;
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      this.#core.network.unregister(this);
      this.#core.listeners.delete(this);
    }
    return Promise.resolve();
  }

  /** Accepts or rejects a connection attempt. */
  receiveHandshake(request: HandshakeRequest): void {
    if (this.#closed || request.respondedBy === this) return;
    request.respondedBy = this;
    const identification = identifyPeer(this.#core.identify, request.chain);
    if (!identification.accepted) return this.#reject(request, identification.reason, true);
    if (this.#core.connections.size >= this.#core.config.maxConnections) {
      return this.#reject(
        request,
        `The peer has reached its limit of ${this.#core.config.maxConnections} connections (maxConnections).`,
        false,
      );
    }
    const { endpoint, network, chain, config } = this.#core;
    const connection = this.#core.createConnection({
      peer: identification.peer,
      peerHost: request.endpoint.host,
      remoteAddress: request.endpoint.host,
      peerConfig: request.config,
      initiator: false,
      onConfirmed: (confirmed) => this.#confirm(confirmed),
    });
    const arrive = (): void =>
      request.endpoint.enter(() => request.onAccepted(connection, chain, config));
    network.wire.send(endpoint, request.endpoint.host, arrive, () => connection.isClosed);
  }

  #reject(request: HandshakeRequest, reason: string, isIdentity: boolean): void {
    const { endpoint, network } = this.#core;
    const arrive = (): void => request.endpoint.enter(() => request.onRejected(reason, isIdentity));
    network.wire.send(endpoint, request.endpoint.host, arrive, limitAttempts());
  }

  #confirm(connection: MemoryConnection): void {
    if (this.#closed) connection.close(0, "The listener was closed.");
    else this.#onConnection(connection);
  }
}

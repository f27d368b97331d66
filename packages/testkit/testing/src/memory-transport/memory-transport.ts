import {
  anObject,
  checkArgument,
  formatAddress,
  resolveOptions,
  TransportError,
  withMethods,
} from "@octopii/common";
import type {
  Connection,
  ConnectOptions,
  Identify,
  Listener,
  ListenOptions,
  Transport,
} from "@octopii/interfaces";
import { createOptionsError } from "../errors.ts";
import { parseAddress } from "./address.ts";
import { Dial } from "./dial.ts";
import { type Endpoint, limitAttempts, tcpSuffix } from "./endpoint.ts";
import { type HandshakeListener, type HandshakeRequest, identifyPeer } from "./handshake.ts";
import type { MemoryConnection } from "./memory-connection.ts";
import type { MemoryNetwork, NetworkRegistry } from "./memory-network.ts";
import { type MemoryTransportOptions, transportTable } from "./options.ts";
import { createConnection, type TransportCore } from "./transport-core.ts";

class MemoryTransport implements Transport {
  readonly tcp?: Transport;
  readonly #core: TransportCore;
  readonly #dials = new Set<Dial>();
  #closing: Promise<void> | null = null;

  constructor(core: TransportCore) {
    this.#core = core;
    if (!core.config.hasTcp) return;
    this.tcp = {
      listen: (options) => this.listen(options),
      connect: (address, options = {}) => this.#dial(address, options, tcpSuffix),
      close: () => this.close(),
    };
  }

  async listen(options: ListenOptions): Promise<Listener> {
    this.#checkOpen();
    const { network, endpoint } = this.#core;
    // Promises of a dead process never settle.
    if (!endpoint.alive()) return new Promise(() => undefined);
    const wanted = parseAddress(options.address, endpoint.host);
    if (wanted.host !== endpoint.host) {
      throw new TransportError(
        "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
        `Cannot listen on ${options.address} because this transport's host is ${endpoint.host}; use ${endpoint.host}:${wanted.port}.`,
      );
    }
    const port = wanted.port === 0 ? network.freePort(endpoint.host) : wanted.port;
    const address = formatAddress(endpoint.host, port);
    if (port === 0 || network.listenerAt(address) !== null) throw createAddressInUseError(address);
    const listener = new MemoryListener(this.#core, address, options.onConnection);
    network.register(listener);
    this.#core.listeners.add(listener);
    return listener;
  }

  connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
    return this.#dial(address, options, "");
  }

  async #dial(address: string, options: ConnectOptions, hostSuffix: string): Promise<Connection> {
    this.#checkOpen();
    options.signal?.throwIfAborted();
    const dial = new Dial(this.#core, address, options, hostSuffix, (finished) =>
      this.#dials.delete(finished),
    );
    this.#dials.add(dial);
    return dial.connected;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { connections, listeners } = this.#core;
    const error = new TransportError(
      "OCTOPII_TRANSPORT_CLOSED",
      "The transport was closed during the connection attempt.",
    );
    for (const dial of this.#dials) dial.fail(error);
    for (const listener of listeners) await listener.close();
    const open = [...connections];
    for (const connection of open) connection.close(0, "The transport was closed.");
    await Promise.all(open.map((connection) => connection.closed));
  }

  #checkOpen(): void {
    if (this.#closing === null) return;
    throw new TransportError(
      "OCTOPII_TRANSPORT_CLOSED",
      "This transport is closed. Create a new one.",
    );
  }
}

const acceptAnyPeer: Identify = ([leaf]) => ({
  accepted: true,
  peer: JSON.parse(new TextDecoder().decode(leaf)),
});

function createAddressInUseError(address: string): Error {
  const cause = Object.assign(new Error(`listen EADDRINUSE: address already in use ${address}`), {
    code: "EADDRINUSE",
  });
  return new TransportError(
    "OCTOPII_TRANSPORT_ADDRESS_IN_USE",
    `Address ${address} is already in use. Choose another port, or port 0 for any free port.`,
    { cause },
  );
}

/**
 * Creates a transport that uses no sockets and no cryptography. Peer identities are not
 * authenticated.
 * @param network - The network that it shares with its peers. See {@link createMemoryNetwork}.
 * @throws {TransportError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function createMemoryTransport(
  network: MemoryNetwork,
  options: MemoryTransportOptions,
): Transport & AsyncDisposable {
  const call = "createMemoryTransport()";
  checkArgument(call, "network", network, withMethods("a memory network", "endpoint"));
  checkArgument(call, "options.identity", options?.identity, anObject);
  return openTransport(network as MemoryNetwork & NetworkRegistry, options);
}

/** Like {@link createMemoryTransport}, for the network of a simulated world. */
export function openTransport(
  network: NetworkRegistry,
  options: MemoryTransportOptions,
): Transport & AsyncDisposable {
  const { identity, host = "localhost", identify = acceptAnyPeer, ...limits } = options;
  const config = resolveOptions("memory transport", transportTable, limits, createOptionsError);
  const chain = [new TextEncoder().encode(JSON.stringify(identity))];
  const endpoint = network.endpoint(host);
  return new MemoryTransport({
    network,
    endpoint,
    config,
    chain,
    identify,
    connections: new Set(),
    listeners: new Set(),
  });
}

/** Accepts connections at one address. */
class MemoryListener implements HandshakeListener {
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

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Accepts or rejects a connection attempt. */
  receiveHandshake(request: HandshakeRequest): void {
    if (this.#closed || request.respondedBy === this) return;
    request.respondedBy = this;
    const identification = identifyPeer(this.#core.identify, request.chain);
    if (!identification.accepted) return this.#reject(request, identification.reason);
    const { endpoint, network, chain, config } = this.#core;
    const peerHost = request.endpoint.host + request.hostSuffix;
    const connection = createConnection(this.#core, {
      peer: identification.peer,
      peerHost,
      remoteAddress: request.endpoint.host,
      peerConfig: request.config,
      initiator: false,
      onConfirmed: (confirmed) => this.#confirm(confirmed),
    });
    const arrive = (): void =>
      request.endpoint.enter(() => request.onAccepted(connection, chain, config));
    network.wire.send(endpoint, peerHost, arrive, () => connection.isClosed);
  }

  #reject(request: HandshakeRequest, reason: string): void {
    const { endpoint, network } = this.#core;
    const arrive = (): void => request.endpoint.enter(() => request.onRejected(reason));
    network.wire.send(endpoint, request.endpoint.host, arrive, limitAttempts());
  }

  #confirm(connection: MemoryConnection): void {
    if (this.#closed) connection.close(0, "The listener was closed.");
    else connection.announce(this.#onConnection);
  }
}

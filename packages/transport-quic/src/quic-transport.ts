import { anything, checkDependencies, TransportError } from "@octopii/common";
import type {
  Listener,
  ListenOptions,
  ResolvedHost,
  RotatingTransport,
  TlsCredentials,
  TransportDependencies,
} from "@octopii/interfaces";
import { BaseTransport, type Dial, validateCredentials } from "@octopii/transport-common";
import type { EngineContext, QuicEngine, UdpSockets } from "./dependencies.ts";
import { loadNativeEngine } from "./io/engine.ts";
import { LocalLinks } from "./io/local-links.ts";
import { createThreadedUdpSockets } from "./io/threaded-udp-socket.ts";
import { backgroundUdpSockets, nodeUdpSockets } from "./io/udp-socket.ts";
import {
  type QuicTransportConfig,
  type QuicTransportOptions,
  resolveQuicTransportOptions,
} from "./options.ts";
import { Endpoint, type EndpointOwner } from "./session/endpoint.ts";
import type { QuicConnection } from "./session/quic-connection.ts";
import { renewalProtocol } from "./wire/renewal.ts";

/** The ALPN protocol name (RFC 7301). An incompatible protocol change requires a new name. */
export const applicationProtocol: string = "octopii/1";

/** Replaceable dependencies of the QUIC transport, for tests and simulations. */
export interface QuicTransportDependencies extends TransportDependencies {
  /** Default: `node:dgram`. */
  readonly sockets?: UdpSockets;
  /** Loads the engine on first use. Default: the native binding of @matrixai/quic. */
  readonly loadEngine?: () => Promise<QuicEngine>;
}

/**
 * Creates a transport over QUIC with mutual TLS 1.3. No socket is opened and no native code is
 * loaded until `listen()` or `connect()` is called.
 *
 * One key may encrypt 2^23 packets. After 2^20, a connection repeats its TLS handshake and moves
 * its streams to the new keys, without an interruption. Both ends must support that.
 *
 * A closed port is not refused, so the dial times out. Workers of `node:cluster` cannot share a UDP
 * port. A connection keeps about 16 bytes for each stream that it has had, until it closes.
 * @throws RangeError that lists every invalid option.
 */
export function createQuicTransport(
  options: QuicTransportOptions,
  dependencies: QuicTransportDependencies = {},
): RotatingTransport & AsyncDisposable {
  checkDependencies("createQuicTransport()", dependencies, {
    resolveHost: anything,
    sockets: anything,
    loadEngine: anything,
  });
  return new QuicTransport(resolveQuicTransportOptions(options), dependencies);
}

class QuicTransport
  extends BaseTransport<QuicTransportConfig, QuicConnection>
  implements RotatingTransport
{
  readonly #sockets: UdpSockets;
  readonly #importEngine: () => Promise<QuicEngine>;
  readonly #endpoints = new Set<Endpoint>();
  readonly #links = new LocalLinks(this.context.clock);
  /** Dial-only sockets that are being opened, by IP family. Concurrent dials share one. */
  readonly #opening = new Map<4 | 6, Promise<Endpoint>>();
  /** Null until the first use. */
  #engine: QuicEngine | null = null;
  /** Endpoints fetch it for each new connection, so they never use replaced credentials. */
  #engineContext: EngineContext | null = null;
  #credentials: TlsCredentials;

  constructor(config: QuicTransportConfig, dependencies: QuicTransportDependencies) {
    super({ network: "UDP", config }, dependencies);
    this.#credentials = config.credentials;
    const isBackground = dependencies.scheduler?.isBackground === true;
    const unthreaded = isBackground ? backgroundUdpSockets : nodeUdpSockets;
    const byDefault = config.socketThread
      ? createThreadedUdpSockets(this.context.logger, isBackground)
      : unthreaded;
    this.#sockets = dependencies.sockets ?? byDefault;
    this.#importEngine = dependencies.loadEngine ?? loadNativeEngine;
  }

  async listen(options: ListenOptions): Promise<Listener> {
    this.checkListenOptions(options);
    const endpoint = await this.bind(options.address, async (local, port) => {
      // Connections that outlived an earlier listener keep its socket open, so reuse that socket.
      const kept = [...this.#endpoints].find(
        (one) => one.isBoundTo(local.host, port) && !one.isListening,
      );
      return kept ?? this.trackOpening(this.#open(local, port));
    });
    this.checkOpen();
    endpoint.listen(options.onConnection);
    let closed: Promise<void> | null = null;
    const close = (): Promise<void> => {
      endpoint.stopListening();
      // Wait for the socket to close, so that the port is free when close() resolves.
      return endpoint.isUnused ? this.#drop(endpoint) : Promise.resolve();
    };
    return {
      address: endpoint.address,
      // Runs only once, because the socket may belong to another listener by the next call.
      close: () => {
        closed ??= close();
        return closed;
      },
    };
  }

  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    this.checkOpen();
    const copy = { ...credentials };
    if (this.#engine === null) validateCredentials(copy, this.context.clock.wallTime());
    else this.#engineContext = this.#createContext(this.#engine, copy);
    this.#credentials = copy;
    this.adoptCredentials(copy);
  }

  protected async closeSockets(): Promise<void> {
    await Promise.allSettled(this.openings);
    await Promise.all(Array.from(this.#endpoints, (endpoint) => endpoint.close()));
    this.#endpoints.clear();
  }

  protected async startAttempt(
    dial: Dial<QuicConnection>,
    remote: ResolvedHost,
    port: number,
  ): Promise<void> {
    let endpoint: Endpoint;
    do {
      if (dial.isSettled) return;
      endpoint = await this.#getEndpoint(remote);
      if (dial.isSettled) endpoint.lingerIfUnused();
      // The endpoint's linger timer may have closed it in the meantime.
    } while (!this.#endpoints.has(endpoint));
    if (dial.isSettled) return;
    if (endpoint.dial(remote.host, port, dial)) return;
    const { maxConnections } = this.context.config;
    const message = `Cannot connect: ${endpoint.address} already has ${maxConnections} outgoing connections. Close some or raise maxConnections.`;
    throw new TransportError("OCTOPII_TRANSPORT_LIMIT_EXCEEDED", message);
  }

  protected async prepare(): Promise<void> {
    this.#engine ??= await this.#importEngine();
    // The credentials are read after the load, during which they may have been replaced.
    this.#engineContext ??= this.#createContext(this.#engine, this.#credentials);
  }

  #createContext(engine: QuicEngine, credentials: TlsCredentials): EngineContext {
    const { config } = this.context;
    return this.loadCredentials(credentials, (normalized) =>
      engine.createContext({
        ...normalized,
        applicationProtocols: [renewalProtocol, applicationProtocol],
        idleTimeoutMs: config.idleTimeoutMs,
        streamWindowBytes: config.streamWindowBytes,
        connectionWindowBytes: config.connectionWindowBytes,
        keyLogFile: config.insecureKeyLogFile,
      }),
    );
  }

  /**
   * Returns a socket that can reach `remote`. Prefers a listening one, so that peers see a single
   * address for this node.
   */
  #getEndpoint(remote: ResolvedHost): Promise<Endpoint> {
    const usable = [...this.#endpoints].filter((endpoint) => endpoint.canReach(remote));
    const endpoint = usable.find(({ isListening }) => isListening) ?? usable[0];
    if (endpoint !== undefined) return Promise.resolve(endpoint);
    const opening = this.#opening.get(remote.family);
    if (opening !== undefined) return opening;
    const wildcard = { host: remote.family === 6 ? "::" : "0.0.0.0", family: remote.family };
    const opened = this.trackOpening(this.#open(wildcard, 0)).finally(() =>
      this.#opening.delete(remote.family),
    );
    this.#opening.set(remote.family, opened);
    return opened;
  }

  async #open({ host, family }: ResolvedHost, port: number): Promise<Endpoint> {
    const endpointHost: EndpointOwner = {
      context: this.context,
      // A socket is opened only after `prepare`.
      getEngine: () => this.#engineContext as EngineContext,
      // The endpoint derives its stateless reset tokens (RFC 9000 §10.3) from the key. A restarted
      // process has the same key, so it can reset the connections that the old process left open.
      getPrivateKey: () => this.#credentials.privateKey,
      getLinkPayloadBytes: (remoteHost) => this.#links.getPayloadBytes(remoteHost),
      onUnused: (unused) => void this.#drop(unused).catch(() => undefined),
    };
    const endpoint = new Endpoint(endpointHost, family);
    try {
      await endpoint.open(this.#sockets, host, port);
    } catch (cause) {
      throw this.createBindError(host, port, cause);
    }
    if (this.isClosed) {
      await endpoint.close();
      throw this.createClosedError();
    }
    this.#endpoints.add(endpoint);
    return endpoint;
  }

  #drop(endpoint: Endpoint): Promise<void> {
    this.#endpoints.delete(endpoint);
    return endpoint.close();
  }
}

import { formatAddress, RejectionLog, TransportError } from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  Listener,
  ListenOptions,
  ResolvedHost,
  RotatingTransport,
  TlsCredentials,
} from "@octopii/interfaces";
import { selectEvicted } from "@octopii/system";
import { BaseTransport, closes, Dial, transportCodes } from "@octopii/transport-common";
import type {
  TcpTransportDependencies,
  TlsContext,
  TlsFailure,
  TlsServer,
  TlsSocket,
  TlsSockets,
} from "./dependencies.ts";
import type { TcpTransportConfig } from "./options.ts";
import { TcpConnection, type TcpConnectionOwner, toDialError } from "./session/tcp-connection.ts";

/** The ALPN protocol name (RFC 7301). An incompatible protocol change requires a new name. */
export const applicationProtocol: string = "octopii-tcp/1";

const listenerClosed: ConnectionClose = {
  by: "local",
  code: transportCodes.transportClosed,
  reason: "listener closed",
};

/** One listener and the connections that it accepted. */
interface ListenerState {
  readonly connections: Set<TcpConnection>;
  /**
   * The connections that have not opened, oldest first. They count against `maxPendingHandshakes`.
   * A rejected peer still holds a socket, so it stays here until that closes.
   */
  readonly pending: Set<TcpConnection>;
  /** Null after the listener is closed. */
  onConnection: ((connection: Connection) => void) | null;
}

/** The session logic, on real or simulated sockets. */
export class TcpTransport
  extends BaseTransport<TcpTransportConfig, TcpConnection>
  implements RotatingTransport, TcpConnectionOwner
{
  readonly rejections: RejectionLog;
  readonly #sockets: TlsSockets;
  readonly #servers = new Set<TlsServer>();
  /** Every connection, with the dial or listener that created it. */
  readonly #connections = new Map<TcpConnection, Dial<TcpConnection> | ListenerState>();
  #outgoingCount = 0;
  #tlsContext: TlsContext | null = null;
  #onIdle: (() => void) | null = null;

  constructor(
    config: TcpTransportConfig,
    dependencies: TcpTransportDependencies,
    sockets: TlsSockets,
  ) {
    super({ network: "TCP", config }, dependencies);
    this.rejections = new RejectionLog(this.context.clock, this.context.logger);
    this.#sockets = sockets;
  }

  async listen(options: ListenOptions): Promise<Listener> {
    this.checkListenOptions(options);
    const listener: ListenerState = {
      connections: new Set(),
      pending: new Set(),
      onConnection: options.onConnection,
    };
    const server = await this.bind(options.address, ({ host }, port) =>
      this.trackOpening(this.#openServer(host, port, listener)),
    );
    return {
      address: formatAddress(server.host, server.port),
      close: () => {
        listener.onConnection = null;
        this.#servers.delete(server);
        for (const connection of listener.connections)
          if (connection.isHandshaking) connection.closeWith(listenerClosed);
        return server.close();
      },
    };
  }

  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    this.checkOpen();
    this.#tlsContext = this.#createTlsContext(credentials);
    this.adoptCredentials(credentials);
  }

  protected async closeSockets(): Promise<void> {
    const closed = [...this.#servers].map((server) => server.close());
    for (const connection of this.#connections.keys()) connection.closeWith(closes.transportClosed);
    await Promise.all(closed);
    await Promise.allSettled(this.openings);
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  protected async prepare(): Promise<void> {
    this.#getTlsContext();
  }

  protected async startAttempt(
    dial: Dial<TcpConnection>,
    { host }: ResolvedHost,
    port: number,
  ): Promise<void> {
    const { maxConnections } = this.context.config;
    if (this.#outgoingCount >= maxConnections) {
      const message = `Cannot connect: the transport already has ${maxConnections} outgoing connections. Close some or raise maxConnections.`;
      throw new TransportError("OCTOPII_TRANSPORT_LIMIT_EXCEEDED", message);
    }
    const socket = this.#sockets.connect({ host, port, context: this.#getTlsContext() });
    const connection = new TcpConnection(socket, false, this);
    this.#connections.set(connection, dial);
    this.#outgoingCount += 1;
    dial.addAttempt(connection);
  }

  async #openServer(host: string, port: number, listener: ListenerState): Promise<TlsServer> {
    const onSocket = (socket: TlsSocket): void => this.#accept(socket, listener);
    const context = (): TlsContext => this.#getTlsContext();
    const server = await this.#sockets
      .listen({ host, port, context, onSocket })
      .catch((cause: unknown) => {
        throw this.createBindError(host, port, cause);
      });
    if (this.isClosed) {
      await server.close();
      throw this.createClosedError();
    }
    this.#servers.add(server);
    return server;
  }

  #accept(socket: TlsSocket, listener: ListenerState): void {
    const { maxConnections } = this.context.config;
    if (listener.onConnection === null || listener.connections.size >= maxConnections)
      return socket.destroy();
    this.#limitHandshakes(listener);
    const connection = new TcpConnection(socket, true, this);
    listener.connections.add(connection);
    listener.pending.add(connection);
    this.#connections.set(connection, listener);
  }

  #limitHandshakes({ pending }: ListenerState): void {
    if (pending.size < this.context.config.maxPendingHandshakes) return;
    const dropped = selectEvicted(pending, ({ isSilent }) => isSilent);
    this.context.logger.debug(
      { remote: dropped.remoteAddress },
      "Handshake dropped: maxPendingHandshakes reached",
    );
    pending.delete(dropped);
    dropped.evict();
  }

  #getTlsContext(): TlsContext {
    this.#tlsContext ??= this.#createTlsContext(this.context.config.credentials);
    return this.#tlsContext;
  }

  #createTlsContext(credentials: TlsCredentials): TlsContext {
    const { serverName, insecureKeyLogFile: keyLogFile } = this.context.config;
    return this.loadCredentials(credentials, (normalized) =>
      this.#sockets.createContext({ ...normalized, applicationProtocol, serverName, keyLogFile }),
    );
  }

  // TcpConnectionOwner

  onOpened(connection: TcpConnection): void {
    const origin = this.#connections.get(connection);
    if (origin instanceof Dial) return origin.onOpened(connection);
    origin?.pending.delete(connection);
    const onConnection = origin?.onConnection ?? null;
    if (onConnection === null) connection.closeWith(listenerClosed);
    else connection.announce(onConnection);
  }

  onClosed(connection: TcpConnection, close: ConnectionClose, failure: TlsFailure | null): void {
    const origin = this.#connections.get(connection);
    if (origin instanceof Dial) origin.onClosed(close, toDialError(origin.address, close, failure));
  }

  onSocketClosed(connection: TcpConnection): void {
    const origin = this.#connections.get(connection);
    this.#connections.delete(connection);
    if (origin instanceof Dial) this.#outgoingCount -= 1;
    else {
      origin?.connections.delete(connection);
      origin?.pending.delete(connection);
    }
    if (this.#connections.size === 0) this.#onIdle?.();
  }
}

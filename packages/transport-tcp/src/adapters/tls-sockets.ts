import { appendFileSync, closeSync, openSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer as createTlsServer,
  type SecureContext,
  type Server as TlsServerSocket,
} from "node:tls";
import { formatAddress } from "@octopii/common";
import type {
  TlsContext,
  TlsDial,
  TlsListen,
  TlsServer,
  TlsSettings,
  TlsSocket,
  TlsSockets,
} from "../dependencies.js";
import { HandshakeQueue, QueuedSocket } from "./handshake-queue.js";
import { getRemoteAddress, NodeTlsSocket } from "./node-tls-socket.js";

/**
 * The handshake timeout of Node.js. It is the maximum of `handshakeTimeoutMs`, so ours fires first.
 */
const handshakeLimitMs = 24 * 60 * 60 * 1000;
/** The length of the kernel's accept queue. */
const backlog = 511;

class NodeTlsContext implements TlsContext {
  readonly settings: TlsSettings;
  readonly secure: SecureContext;
  readonly logKey: ((line: Buffer) => void) | null;

  constructor(settings: TlsSettings) {
    const { certificate, privateKey, authorities, keyLogFile } = settings;
    this.settings = settings;
    // `ca` replaces the built-in root certificates, so no other authority is trusted.
    this.secure = createSecureContext({
      cert: certificate,
      key: privateKey,
      ca: authorities,
      minVersion: "TLSv1.3",
      maxVersion: "TLSv1.3",
    });
    this.logKey = keyLogFile === null ? null : openKeyLog(keyLogFile);
  }
}

/** @throws the system error if the file is not writable. */
function openKeyLog(file: string): (line: Buffer) => void {
  closeSync(openSync(file, "a", 0o600));
  return (line) => {
    try {
      appendFileSync(file, line, { mode: 0o600 });
    } catch {
      // For example, the disk is full. Throwing in the middle of a handshake would crash the
      // process.
    }
  };
}

function toNodeContext(context: TlsContext): NodeTlsContext {
  if (context instanceof NodeTlsContext) return context;
  throw new TypeError(
    "This TLS context belongs to another TlsSockets implementation. Create it with createContext() of these sockets.",
  );
}

/** The sockets of one transport, based on `node:net` and `node:tls`. */
export class NodeTlsSockets implements TlsSockets {
  createContext(settings: TlsSettings): TlsContext {
    return new NodeTlsContext(settings);
  }

  connect({ host, port, context }: TlsDial): TlsSocket {
    const { settings, secure, logKey } = toNodeContext(context);
    const { serverName, applicationProtocol } = settings;
    const tls = connect({
      host,
      port,
      secureContext: secure,
      servername: serverName,
      ALPNProtocols: [applicationProtocol],
      minVersion: "TLSv1.3",
      // The connection verifies the certificate before any data is sent, so that the peer can be
      // sent the reason for a rejection.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    tls.setNoDelay(true);
    if (logKey !== null) tls.on("keylog", logKey);
    const socket = new NodeTlsSocket(tls, {
      remoteAddress: formatAddress(host, port),
      applicationProtocol,
    });
    tls.on("secureConnect", () => socket.completeHandshake(tls));
    return socket;
  }

  listen(listen: TlsListen): Promise<TlsServer> {
    const server = createServer({ noDelay: true });
    return new Promise((resolve, reject) => {
      server.once("error", reject);
      const { host, port } = listen;
      // Workers of node:cluster may share a fixed port, but port 0 must select a free one.
      server.listen({ host, port, backlog, exclusive: port === 0 }, () => {
        server.removeListener("error", reject);
        // An error such as EMFILE loses one connection. The listener keeps running.
        server.on("error", () => undefined);
        resolve(new NodeTlsServer(server, listen));
      });
    });
  }
}

/**
 * A listener. It passes each TCP connection to `onSocket` first, and starts TLS only if the
 * connection was not destroyed there.
 */
class NodeTlsServer implements TlsServer {
  readonly host: string;
  readonly port: number;
  readonly #server: Server;
  readonly #listen: TlsListen;
  readonly #handshakes = new HandshakeQueue();
  /** The connection that each stream passed to TLS belongs to. */
  readonly #sockets = new WeakMap<QueuedSocket, NodeTlsSocket>();
  #tls: TlsServerSocket;
  #context: NodeTlsContext;
  #closing: Promise<void> | null = null;

  constructor(server: Server, listen: TlsListen) {
    const { address, port } = server.address() as AddressInfo;
    this.host = address;
    this.port = port;
    this.#server = server;
    this.#listen = listen;
    this.#context = toNodeContext(listen.context());
    this.#tls = this.#createTls(this.#context);
    server.on("connection", (socket) => this.#accept(socket));
  }

  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      // Resolves once the port is free. The callback of `close` would wait for all open
      // connections.
      this.#server.close();
      setImmediate(resolve);
    });
    return this.#closing;
  }

  #accept(tcp: Socket): void {
    const context = toNodeContext(this.#listen.context());
    if (context !== this.#context) {
      this.#context = context;
      this.#tls = this.#createTls(context);
    }
    const remoteAddress = getRemoteAddress(tcp);
    const { applicationProtocol } = context.settings;
    const socket = new NodeTlsSocket(tcp, { remoteAddress, applicationProtocol });
    if (remoteAddress === "") tcp.destroy();
    this.#listen.onSocket(socket);
    if (tcp.destroyed) return;
    const queued = new QueuedSocket(tcp, this.#handshakes);
    this.#sockets.set(queued, socket);
    this.#tls.emit("connection", queued);
  }

  /**
   * Creates a TLS server that never listens. It only wraps the TCP sockets that are passed to it.
   */
  #createTls({ settings, secure, logKey }: NodeTlsContext): TlsServerSocket {
    const { certificate: cert, privateKey: key, authorities: ca, applicationProtocol } = settings;
    const tls = createTlsServer({
      cert,
      key,
      ca,
      minVersion: "TLSv1.3",
      requestCert: true,
      rejectUnauthorized: false,
      ALPNProtocols: [applicationProtocol],
      SNICallback: (_name, done) => done(null, secure),
      handshakeTimeout: handshakeLimitMs,
    });
    tls.on("secureConnection", (socket) => {
      // An untrusted peer stays limited until it is closed, because key updates take time too.
      if (socket.authorized) this.#handshakes.current?.open();
      this.#getCurrent()?.completeHandshake(socket);
    });
    tls.on("tlsClientError", (error, socket) => {
      this.#getCurrent()?.fail(error);
      socket.destroy();
    });
    if (logKey !== null) tls.on("keylog", logKey);
    return tls;
  }

  #getCurrent(): NodeTlsSocket | undefined {
    const { current } = this.#handshakes;
    return current === null ? undefined : this.#sockets.get(current);
  }
}

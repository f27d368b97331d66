import { once } from "node:events";
import { appendFileSync, closeSync, openSync } from "node:fs";
import { lstat } from "node:fs/promises";
import { type AddressInfo, createConnection, createServer, Socket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer as createTlsServer,
  type SecureContext,
  type Server as TlsServerSocket,
} from "node:tls";
import {
  checkArgument,
  formatAddress,
  freeBytes,
  isObject,
  isSocketPath,
  rule,
  settlesWithin,
} from "@octopii/common";
import type { DuplexListener, DuplexTransport } from "@octopii/interfaces";
import { HandshakeQueue, QueuedSocket, type RawSocket, rm, systemScheduler } from "@octopii/system";
import type {
  TlsContext,
  TlsDial,
  TlsListen,
  TlsServer,
  TlsSettings,
  TlsSocket,
  TlsSockets,
} from "../dependencies.ts";
import { DuplexSocket } from "./duplex-socket.ts";
import { getRemoteAddress, NodeTlsSocket } from "./node-tls-socket.ts";

/**
 * The handshake timeout of Node.js. It is the maximum of `handshakeTimeoutMs`, so ours fires first.
 */
const handshakeLimitMs = 24 * 60 * 60 * 1000;
/** How long the `listen()` of a custom transport may take. */
const listenTimeoutMs = 15_000;
/**
 * How long to wait for a listener to close. A custom listener may wait for its streams, which are
 * closed only after it, so an unlimited wait could deadlock.
 */
const closeTimeoutMs = 1_000;

interface NodeTlsContext extends TlsContext {
  readonly secure: SecureContext;
  readonly logKey: ((line: Buffer) => void) | null;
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

const aListener = rule("an object with host, port and close()", (value) => {
  if (!isObject(value)) return false;
  const { host, port, close } = value;
  return typeof host === "string" && Number.isInteger(port) && typeof close === "function";
});

/** The sockets of one transport: `node:tls` over TCP, or over the streams of a custom transport. */
export class NodeTlsSockets implements TlsSockets {
  readonly #custom: DuplexTransport | undefined;
  readonly #isBackground: boolean;

  /** @param isBackground - Whether TCP sockets let the process exit. */
  constructor(custom: DuplexTransport | undefined, isBackground = false) {
    this.#custom = custom;
    this.#isBackground = isBackground;
  }

  createContext(settings: TlsSettings): NodeTlsContext {
    const { certificate: cert, privateKey: key, authorities: ca, keyLogFile } = settings;
    // `ca` replaces the built-in root certificates, so no other authority is trusted.
    const secure = createSecureContext({
      cert,
      key,
      ca,
      minVersion: "TLSv1.3",
      maxVersion: "TLSv1.3",
    });
    return { settings, secure, logKey: keyLogFile === null ? null : openKeyLog(keyLogFile) };
  }

  connect({ host, port, context }: TlsDial): TlsSocket {
    const { settings, secure, logKey } = context as NodeTlsContext;
    const { serverName, applicationProtocol } = settings;
    const address = formatAddress(host, port);
    const custom = this.#custom;
    const stream =
      custom && new DuplexSocket((signal) => custom.dial({ address, host, port, signal }));
    const tls = connect({
      socket: stream,
      ...(isSocketPath(host) ? { path: host } : { host, port }),
      secureContext: secure,
      servername: serverName,
      ALPNProtocols: [applicationProtocol],
      minVersion: "TLSv1.3",
      // Node.js would drop a peer with a bad certificate without sending it the reason. OpenSSL
      // still verifies the chain, and `onSecure` reports the result. `TcpConnection` checks that
      // result and the server name before it sends or accepts any data.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    tls.setNoDelay(true);
    if (this.#isBackground && !custom) tls.unref();
    tls.on("close", () => stream?.destroy());
    if (logKey !== null) tls.on("keylog", logKey);
    const socket = new NodeTlsSocket(tls, address, applicationProtocol);
    tls.on("secureConnect", () => socket.completeHandshake(tls));
    return socket;
  }

  async listen(listen: TlsListen): Promise<TlsServer> {
    const acceptor = new TlsAcceptor(listen);
    const listener = await (this.#custom
      ? listenOnCustom(this.#custom, listen, acceptor)
      : listenOnTcp(listen, acceptor, this.#isBackground));
    const close = async (): Promise<void> => {
      await settlesWithin(Promise.resolve(listener.close()), closeTimeoutMs, systemScheduler);
      // A server of Node.js frees its port by the next turn.
      await new Promise(setImmediate);
    };
    let closing: Promise<void> | undefined;
    return { host: listener.host, port: listener.port, close: () => (closing ??= close()) };
  }
}

async function listenOnCustom(
  custom: DuplexTransport,
  { host, port }: TlsListen,
  acceptor: TlsAcceptor,
): Promise<DuplexListener> {
  const accept = (stream: unknown, remoteAddress?: string): void =>
    acceptor.accept(new DuplexSocket(() => stream), remoteAddress || "unknown");
  const listening = Promise.resolve(custom.listen({ host, port, accept }));
  if (!(await settlesWithin(listening, listenTimeoutMs, systemScheduler))) {
    listening.then((late) => late.close()).catch(() => undefined);
    throw new Error(`the custom transport's listen() timed out after ${listenTimeoutMs} ms`);
  }
  checkArgument("A custom transport", "listener", await listening, aListener);
  return listening;
}

async function listenOnTcp(
  { host, port }: TlsListen,
  acceptor: TlsAcceptor,
  isBackground: boolean,
): Promise<DuplexListener> {
  const isPath = isSocketPath(host);
  const server = createServer({ noDelay: true }, (tcp) =>
    acceptor.accept(isBackground ? tcp.unref() : tcp, isPath ? host : getRemoteAddress(tcp)),
  );
  if (isPath && (await isStaleSocket(host))) await rm(host, { force: true });
  // Workers of node:cluster may share a fixed port, but port 0 must select a free one.
  const target = isPath ? { path: host, exclusive: true } : { host, port, exclusive: port === 0 };
  await once(server.listen(target), "listening");
  if (isBackground) server.unref();
  // An error such as EMFILE loses one connection. The listener keeps running.
  server.on("error", () => undefined);
  const bound = isPath ? { address: host, port } : (server.address() as AddressInfo);
  // The callback of `close` would wait for all open connections.
  return { host: bound.address, port: bound.port, close: () => void server.close() };
}

/** Whether `path` is a socket file that a dead process left. */
async function isStaleSocket(path: string): Promise<boolean> {
  // If the path is unusable, `listen()` reports why.
  const file = await lstat(path).catch(() => null);
  if (!file?.isSocket()) return false;
  const probe = createConnection(path);
  try {
    await once(probe, "connect");
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ECONNREFUSED";
  } finally {
    probe.destroy();
  }
}

/**
 * Passes each connection of a listener to `onSocket` first, and starts TLS only if the connection
 * was not destroyed there.
 */
class TlsAcceptor {
  readonly #listen: TlsListen;
  readonly #handshakes = new HandshakeQueue();
  /** The connection that each stream passed to TLS belongs to. */
  readonly #sockets = new WeakMap<QueuedSocket, NodeTlsSocket>();
  #tls: TlsServerSocket;
  #context: NodeTlsContext;

  constructor(listen: TlsListen) {
    this.#listen = listen;
    this.#context = listen.context() as NodeTlsContext;
    this.#tls = this.#createTls(this.#context);
  }

  /** @param remoteAddress - Empty if the socket is already closed. */
  accept(tcp: RawSocket, remoteAddress: string): void {
    const context = this.#listen.context() as NodeTlsContext;
    if (context !== this.#context) {
      this.#context = context;
      this.#tls = this.#createTls(context);
    }
    const socket = new NodeTlsSocket(tcp, remoteAddress, context.settings.applicationProtocol);
    if (remoteAddress === "") tcp.destroy();
    this.#listen.onSocket(socket);
    if (tcp.destroyed) return;
    const queued = new QueuedSocket(tcp, this.#handshakes);
    this.#sockets.set(queued, socket);
    this.#tls.emit("connection", queued);
    // V8 counts buffers as heap growth, so freeing them early avoids full collections. That is safe
    // only for their last user. TLS in Node.js copies its input, in a listener that runs before
    // this one, and writes copies. The stream of a custom transport may keep its chunks, so buffers
    // are freed only for a plain socket on Node.js.
    if (!(tcp instanceof Socket) || process.versions.bun !== undefined) return;
    queued.on("data", freeBytes);
    queued.onWritten = freeBytes;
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
      // This selects nothing by name: `secure` has the same credentials as the options above, which
      // serve a client that sends no server name.
      SNICallback: (_name, done) => done(null, secure),
      handshakeTimeout: handshakeLimitMs,
    });
    // These two events do not identify the accepted socket. The queue passes input to TLS for one
    // socket at a time, and keeps that socket as `current` until TLS has emitted the resulting
    // events. An event therefore belongs to `current`.
    tls.on("secureConnection", (socket) => {
      // `open()` takes the socket out of the queue that limits the time spent on handshakes. A peer
      // with an untrusted certificate also completes TLS, and could then occupy the event loop with
      // key updates. It therefore stays in the queue until it is closed.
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

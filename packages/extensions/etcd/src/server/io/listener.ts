import { constants as tlsConstants } from "node:crypto";
import { once } from "node:events";
import {
  createServer as createHttp1Server,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import {
  constants,
  createServer as createHttp2Server,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { createSecureContext, createServer as createTlsServer } from "node:tls";
import { formatAddress, type HostPort, type RejectionLog, type TimeShare } from "@octopii/common";
import type { Identify, Logger, PeerIdentity, TlsCredentials } from "@octopii/interfaces";
import {
  admitConnection,
  HandshakeQueue,
  httpLimits,
  InputPacer,
  QueuedSocket,
} from "@octopii/system";
import type { HttpExchange } from "../gateway.js";

/** The identity and the expiry time in a client's certificate. */
export interface Client {
  readonly peer: PeerIdentity;
  readonly notAfterMs: number;
}

/** An HTTP/1.1 or HTTP/2 request. */
export interface HttpRequest extends HttpExchange {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The authenticated client, or undefined if the server runs without TLS. */
  readonly client: Client | undefined;
  /** Undefined in HTTP/1.1. */
  readonly stream?: ServerHttp2Stream;
}

/** The settings of mutual TLS. */
export interface TlsSettings {
  readonly identify: Identify;
  /** Must return the same object until the credentials rotate, because `===` detects a rotation. */
  getCredentials(): TlsCredentials;
}

interface ListenerDependencies {
  readonly logger: Logger;
  readonly rejections: RejectionLog;
  readonly share: TimeShare;
}

/** A TLS socket, or the paced socket of a connection without TLS. */
type Connection = Socket | QueuedSocket;

/** What the clients with one name hold. Limits by name keep them from displacing other clients. */
interface Usage {
  readonly connections: Set<Connection>;
  streams: number;
}

/** The limits on a {@link Usage}. */
interface ClientLimits {
  readonly maxConnections: number;
  readonly maxStreams: number;
}

const handshakeTimeoutMs = 10_000;
/** More than the cluster's port allows, because HTTP clients do not retry a dropped handshake. */
const maxPendingHandshakes = 512;
const defaultClientLimits: ClientLimits = { maxConnections: 2_048, maxStreams: 32_768 };
/** One TLS record. */
const sliceBytes = 16 * 1024;
/**
 * An HTTP/1.1 connection is closed if more requests wait on it. node:http applies back-pressure
 * only when responses are unsent, so it would queue any number of requests behind a slow call.
 */
const maxPipelinedRequests = 128;
const json = { "content-type": "application/json" };
const windowBytes = 1024 * 1024;
const http2Options = {
  // In megabytes. Above it, a session refuses new streams while large responses are queued.
  maxSessionMemory: 1024,
  settings: {
    initialWindowSize: windowBytes / 4,
    maxConcurrentStreams: 10_000,
    maxHeaderListSize: httpLimits.maxHeaderSize,
  },
};
/**
 * A session is closed gracefully when its client cancels streams too quickly. node:http2 has its
 * own limit, a burst of 1,000 resets plus 33 per second, and then sends a GOAWAY with an error, on
 * which some clients drop all of their streams. Closing at this lower limit keeps the open streams
 * running, and moves new ones to another connection.
 */
const maxResets = 500;
const resetDecayPerMs = 0.03;
const ignore = (): void => undefined;

const toContext = ({ certificate, privateKey, authorities }: TlsCredentials) =>
  ({
    cert: certificate,
    key: privateKey,
    ca: authorities,
    minVersion: "TLSv1.2",
    // A second handshake would escape the limits of the first.
    secureOptions: tlsConstants.SSL_OP_NO_RENEGOTIATION,
  }) as const;

/** @throws if the credentials are unusable, for example if the key and certificate do not match. */
export function validateCredentials(credentials: TlsCredentials): void {
  createSecureContext(toContext(credentials));
}

/** Accepts HTTP/2 and HTTP/1.1 on one port, with mutual TLS or in plain text. */
export class Listener {
  onRequest: (request: HttpRequest) => void = ignore;
  readonly #server = createServer({
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: 30_000,
  });
  /** The body of a streaming call never ends, so `ServerCall` times out the others. */
  readonly #http1 = createHttp1Server({ ...httpLimits, requestTimeout: 0, keepAliveTimeout: 0 });
  readonly #http2 = createHttp2Server(http2Options);
  readonly #sockets = new Set<Socket>();
  /** The sockets whose client or protocol is not known yet. */
  readonly #pending = new Set<Socket>();
  readonly #usages = new Map<string | undefined, Usage>();
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #clients = new WeakMap<Connection, Client | undefined>();
  /** The HTTP/1.1 connections with no request in progress, which `close()` can end immediately. */
  readonly #idle = new Set<Connection>();
  /** For each HTTP/1.1 connection, the number of requests queued behind the current one. */
  readonly #pipelined = new WeakMap<Socket, number>();
  readonly #limits: ClientLimits;
  readonly #logger: Logger;
  readonly #share: TimeShare;
  readonly #pacer: InputPacer;
  /** Applies rotated credentials. */
  reloadCredentials: () => void = ignore;

  constructor(
    tls: TlsSettings | undefined,
    { logger, rejections, share }: ListenerDependencies,
    limits: ClientLimits = defaultClientLimits,
  ) {
    this.#limits = limits;
    this.#logger = logger;
    this.#share = share;
    this.#pacer = new InputPacer(sliceBytes, () => new Promise((resolve) => share.run(resolve)));
    const accept = tls
      ? this.#createTlsAcceptor(tls, rejections)
      : (socket: Socket) => this.#detectProtocol(socket);
    this.#server.on("connection", (socket) => {
      this.reloadCredentials();
      this.#sockets.add(socket.on("error", ignore).on("close", () => this.#sockets.delete(socket)));
      admitConnection(socket, this.#pending, maxPendingHandshakes, (one) => one.bytesRead === 0);
      const expire = () => this.#pending.has(socket) && socket.destroy();
      const timer = setTimeout(expire, handshakeTimeoutMs);
      socket.on("close", () => clearTimeout(timer));
      accept(socket);
    });
    this.#http1.on("request", (input, output) => {
      if (output.socket === null) this.#queueHttp1(input, output);
      else this.#serveHttp1(input, output);
    });
  }

  /** Starts listening, and returns the bound address. */
  async listen({ host, port }: HostPort): Promise<HostPort> {
    await once(this.#server.listen(port, host), "listening");
    this.#server.on("error", (error) => this.#logger.warn({ error }, "etcd listener failed"));
    // node:http enforces its timeouts only between `listening` and `close()`.
    this.#http1.emit("listening");
    this.#server.once("close", () => this.#http1.close());
    const bound = this.#server.address() as AddressInfo;
    return { host: bound.address, port: bound.port };
  }

  /** Refuses new connections and streams. Resolves when the last connection has closed. */
  close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const session of this.#sessions) session.close();
    for (const socket of this.#idle) socket.destroySoon();
    return closed;
  }

  destroyConnections(): void {
    for (const session of this.#sessions) session.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }

  #createTlsAcceptor(
    { identify, getCredentials }: TlsSettings,
    rejections: RejectionLog,
  ): (socket: Socket) => void {
    let current = getCredentials();
    const server = createTlsServer({
      ...toContext(current),
      requestCert: true,
      // Checked below, where the peer's address is known.
      rejectUnauthorized: false,
      ALPNProtocols: ["h2", "http/1.1"],
    });
    this.reloadCredentials = () => {
      const next = getCredentials();
      if (next === current) return;
      server.setSecureContext(toContext(next));
      // If the trusted authorities changed, force every client through a new handshake.
      if (next.authorities !== current.authorities) this.destroyConnections();
      current = next;
    };
    const handshakes = new HandshakeQueue();
    const refuse = (socket: Socket, reason: unknown): void => {
      const { remoteAddress, remotePort = 0 } = (handshakes.current?.tcp ?? {}) as Partial<Socket>;
      // TCP health checks disconnect without a handshake. Do not log a warning for each.
      if (remoteAddress !== undefined && reason !== "ECONNRESET")
        rejections.record(formatAddress(remoteAddress, remotePort), String(reason));
      socket.destroy();
    };
    server.on("tlsClientError", ({ code }: NodeJS.ErrnoException, socket) => refuse(socket, code));
    server.on("secureConnection", (socket) => {
      const queued = handshakes.current;
      socket.on("error", ignore);
      if (queued === null || !socket.authorized) return refuse(socket, socket.authorizationError);
      const { raw, valid_to: validTo } = socket.getPeerCertificate();
      const result = identify(raw ? [raw] : []);
      if (!result.accepted) return refuse(socket, result.reason);
      this.#pending.delete(queued.tcp as Socket);
      queued.open(this.#pacer);
      const client = { peer: result.peer, notAfterMs: Date.parse(validTo) };
      this.#serve(socket, socket.alpnProtocol === "h2", client);
    });
    return (socket) => server.emit("connection", new QueuedSocket(socket, handshakes));
  }

  /**
   * Detects the HTTP version of a connection without TLS from its first two bytes. The HTTP/2
   * preface starts with `PRI`, and no HTTP/1.1 method that this server supports starts with `PR`.
   */
  #detectProtocol(socket: Socket): void {
    const onReadable = (): void => {
      const start: Buffer | null = socket.read(2);
      if (start === null) return;
      if (start.length < 2) return void socket.destroy();
      socket.off("readable", onReadable).unshift(start);
      this.#pending.delete(socket);
      this.#serve(new QueuedSocket(socket, this.#pacer), start.toString() === "PR", undefined);
    };
    socket.on("readable", onReadable);
  }

  #serve(socket: Connection, isHttp2: boolean, client: Client | undefined): void {
    if (!this.#server.listening) return void socket.destroy();
    const name = client?.peer.name;
    const usage = this.#usages.get(name) ?? { connections: new Set(), streams: 0 };
    this.#usages.set(name, usage);
    const { maxConnections } = this.#limits;
    admitConnection(socket, usage.connections, maxConnections, (one) => this.#idle.has(one));
    socket.on("close", () => usage.connections.size === 0 && this.#usages.delete(name));
    if (isHttp2)
      this.#http2.once("session", (session) => this.#serveSession(session, client, usage));
    else {
      this.#clients.set(socket, client);
      this.#idle.add(socket.on("close", () => this.#idle.delete(socket)));
    }
    (isHttp2 ? this.#http2 : this.#http1).emit("connection", socket);
  }

  /**
   * Delays a pipelined request until the previous response has finished. Until then its response
   * has no socket, so a call that started early would not notice if the connection closed.
   */
  #queueHttp1(input: IncomingMessage, output: ServerResponse): void {
    const { socket } = input;
    const count = (change: number) =>
      this.#pipelined.set(socket, (this.#pipelined.get(socket) ?? 0) + change);
    if (this.#pipelined.get(socket) === maxPipelinedRequests) return void socket.destroy();
    count(1);
    output.once("socket", () => {
      count(-1);
      this.#serveHttp1(input, output);
    });
  }

  #serveHttp1(input: IncomingMessage, output: ServerResponse): void {
    const { method = "", url = "", headers, socket } = input;
    this.#idle.delete(socket);
    // Run before node:http's own `finish` listener, which starts the next pipelined request.
    // Otherwise the socket would be marked as idle while that request is running.
    output.prependListener("finish", () => {
      if (!this.#server.listening) socket.destroySoon();
      else if (!socket.destroyed) this.#idle.add(socket);
    });
    const respond = (status: number, type = json) => output.writeHead(status, type);
    const client = this.#clients.get(socket);
    this.onRequest({ method, url, headers, client, input, output, respond });
  }

  #serveSession(session: ServerHttp2Session, client: Client | undefined, usage: Usage): void {
    this.#sessions.add(session.on("close", () => this.#sessions.delete(session)));
    session.setLocalWindowSize(4 * windowBytes);
    let [resets, lastResetAt] = [0, 0];
    function onClose(this: ServerHttp2Stream): void {
      usage.streams--;
      if (!this.rstCode) return;
      const now = performance.now();
      resets = Math.max(0, resets - (now - lastResetAt) * resetDecayPerMs) + 1;
      lastResetAt = now;
      if (resets > maxResets) session.close();
    }
    session.on("stream", (stream, headers) => {
      stream.on("error", ignore).on("close", onClose);
      if (++usage.streams > this.#limits.maxStreams)
        return stream.close(constants.NGHTTP2_REFUSED_STREAM);
      const { ":method": method = "", ":path": url = "" } = headers;
      const respond = (status: number, type = json): void => {
        if (!stream.closed) stream.respond({ ":status": status, ...type });
      };
      const [input, output] = [stream, stream];
      // One slice of input can open over a thousand streams.
      this.#share.run(() => {
        if (!stream.destroyed)
          this.onRequest({ method, url, headers, client, stream, input, output, respond });
      });
    });
  }
}

import { once } from "node:events";
import {
  createServer as createHttp1Server,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import {
  createServer as createHttp2Server,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { createSecureContext, createServer as createTlsServer, type TLSSocket } from "node:tls";
import type { HostPort } from "@octopii/common";
import type { Identify, Logger, PeerIdentity, TlsCredentials } from "@octopii/interfaces";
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

const handshakeTimeoutMs = 10_000;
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
  settings: { initialWindowSize: windowBytes / 4, maxConcurrentStreams: 10_000 },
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
  ({ cert: certificate, key: privateKey, ca: authorities, minVersion: "TLSv1.2" }) as const;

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
  readonly #http1 = createHttp1Server({ keepAliveTimeout: 0 });
  readonly #http2 = createHttp2Server(http2Options);
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #clients = new WeakMap<Socket, Client | undefined>();
  /** The HTTP/1.1 connections with no request in progress, which `close()` can end immediately. */
  readonly #idle = new Set<Socket>();
  /** For each HTTP/1.1 connection, the number of requests queued behind the current one. */
  readonly #pipelined = new WeakMap<Socket, number>();
  readonly #logger: Logger;
  /** Applies rotated credentials. */
  reloadCredentials: () => void = ignore;

  constructor(tls: TlsSettings | undefined, logger: Logger) {
    this.#logger = logger;
    const accept = tls
      ? this.#createTlsAcceptor(tls)
      : (socket: Socket) => this.#detectProtocol(socket);
    this.#server.on("connection", (socket) => {
      this.reloadCredentials();
      this.#sockets.add(socket.on("error", ignore).on("close", () => this.#sockets.delete(socket)));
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

  #createTlsAcceptor({ identify, getCredentials }: TlsSettings): (socket: Socket) => void {
    let current = getCredentials();
    const server = createTlsServer({
      ...toContext(current),
      requestCert: true,
      rejectUnauthorized: true,
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: handshakeTimeoutMs,
    });
    this.reloadCredentials = () => {
      const next = getCredentials();
      if (next === current) return;
      server.setSecureContext(toContext(next));
      // If the trusted authorities changed, force every client through a new handshake.
      if (next.authorities !== current.authorities) this.destroyConnections();
      current = next;
    };
    const refuse = (socket: TLSSocket, reason: string): void => {
      this.#logger.warn({ remoteAddress: socket.remoteAddress, reason }, "Refused an etcd client");
      socket.destroy();
    };
    server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      const reason = String(socket.authorizationError ?? error.code);
      // TCP health checks disconnect without a handshake. Do not log a warning for each.
      if (reason === "ECONNRESET") socket.destroy();
      else refuse(socket, reason);
    });
    server.on("secureConnection", (socket) => {
      const { raw, valid_to: validTo } = socket.on("error", ignore).getPeerCertificate();
      const result = identify(raw ? [raw] : []);
      if (!result.accepted) return refuse(socket, result.reason);
      const client = { peer: result.peer, notAfterMs: Date.parse(validTo) };
      this.#serve(socket, socket.alpnProtocol === "h2", client);
    });
    return (socket) => server.emit("connection", socket);
  }

  /**
   * Detects the HTTP version of a connection without TLS from its first two bytes. The HTTP/2
   * preface starts with `PRI`, and no HTTP/1.1 method that this server supports starts with `PR`.
   */
  #detectProtocol(socket: Socket): void {
    const onTimeout = () => socket.destroy();
    const onReadable = (): void => {
      const start: Buffer | null = socket.read(2);
      if (start === null) return;
      if (start.length < 2) return void socket.destroy();
      socket.off("readable", onReadable).setTimeout(0, onTimeout).unshift(start);
      this.#serve(socket, start.toString() === "PR", undefined);
    };
    socket.setTimeout(handshakeTimeoutMs, onTimeout).on("readable", onReadable);
  }

  #serve(socket: Socket, isHttp2: boolean, client: Client | undefined): void {
    if (!this.#server.listening) return void socket.destroy();
    if (isHttp2) this.#http2.once("session", (session) => this.#serveSession(session, client));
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
    const respond = (status: number) => output.writeHead(status, json);
    const client = this.#clients.get(socket);
    this.onRequest({ method, url, headers, client, input, output, respond });
  }

  #serveSession(session: ServerHttp2Session, client: Client | undefined): void {
    this.#sessions.add(session.on("close", () => this.#sessions.delete(session)));
    session.setLocalWindowSize(4 * windowBytes);
    let [resets, lastResetAt] = [0, 0];
    function countReset(this: ServerHttp2Stream): void {
      if (!this.rstCode) return;
      const now = performance.now();
      resets = Math.max(0, resets - (now - lastResetAt) * resetDecayPerMs) + 1;
      lastResetAt = now;
      if (resets > maxResets) session.close();
    }
    session.on("stream", (stream, headers) => {
      stream.on("error", ignore).on("close", countReset);
      const { ":method": method = "", ":path": url = "" } = headers;
      const respond = (status: number): void => {
        if (!stream.closed) stream.respond({ ":status": status, ...json });
      };
      const [input, output] = [stream, stream];
      this.onRequest({ method, url, headers, client, stream, input, output, respond });
    });
  }
}

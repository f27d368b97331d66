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

/** The holder of a client certificate. */
export interface Client {
  readonly peer: PeerIdentity;
  readonly notAfterMs: number;
}

/** An HTTP request of either version. */
export interface HttpRequest extends HttpExchange {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** Undefined in plain text. */
  readonly client: Client | undefined;
  /** Undefined in HTTP/1.1. */
  readonly stream?: ServerHttp2Stream;
}

/** The settings of mutual TLS. */
export interface TlsSettings {
  readonly identify: Identify;
  /** Returns another object after a rotation. */
  getCredentials(): TlsCredentials;
}

const handshakeTimeoutMs = 10_000;
/** node:http stops reading only for unsent responses, so it would queue any number of requests. */
const maxPipelinedRequests = 128;
const json = { "content-type": "application/json" };
const windowBytes = 1024 * 1024;
const http2Options = {
  // In megabytes. Above it, a session refuses new streams while large responses are queued.
  maxSessionMemory: 1024,
  settings: { initialWindowSize: windowBytes / 4, maxConcurrentStreams: 10_000 },
};
/**
 * After 1,000 cancelled streams, of which it forgives 33 a second, node:http2 sends a GOAWAY with
 * an error, on which some clients drop all of their streams. A graceful GOAWAY before that keeps
 * the open streams running, and moves new ones to another connection.
 */
const maxResets = 500;
const resetDecayPerMs = 0.03;
const ignore = (): void => undefined;

const toContext = ({ certificate, privateKey, authorities }: TlsCredentials) =>
  ({ cert: certificate, key: privateKey, ca: authorities, minVersion: "TLSv1.2" }) as const;

/** @throws if TLS cannot use them, for example because the key belongs to another certificate. */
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
  /** The connections without HTTP/2 that have no request in progress. */
  readonly #idle = new Set<Socket>();
  /** The number of requests that wait for their turn on each connection. */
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

  /** Returns the address that it has bound. */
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
      // Every client must prove that it is still trusted.
      if (next.authorities !== current.authorities) this.destroyConnections();
      current = next;
    };
    const refuse = (socket: TLSSocket, reason: string): void => {
      this.#logger.warn({ remoteAddress: socket.remoteAddress, reason }, "Refused an etcd client");
      socket.destroy();
    };
    server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      const reason = String(socket.authorizationError ?? error.code);
      // A probe of the port is not worth a warning.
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

  /** HTTP/2 starts with `PRI`, and none of the methods that are served starts with `PR`. */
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

  /** A pipelined response has no socket until its turn, so it would not notice that it closes. */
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
    // This precedes the listener that gives the socket to the next response.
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

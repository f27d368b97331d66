import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { type AddressInfo, isIP, type Socket } from "node:net";
import { hostname } from "node:os";
import { Duplex } from "node:stream";
import {
  aFunction,
  checkArgument,
  checkOptions,
  describeCause,
  formatAddress,
  type HostPort,
  parseListenAddress,
  rule,
} from "@octopii/common";
import { HttpError } from "../errors.js";

/** Holds at most about 60 requests or 170 chunks of a body. */
const sliceBytes = 1_024;

/** Options of {@link serveHttp}. */
export interface ServeHttpOptions {
  /**
   * The DNS names by which clients reach the server, without ports. IP addresses, `localhost`, the
   * machine's host name and the host of `address` are always allowed. Default: no others.
   */
  readonly allowedHosts?: readonly string[];
}

/** A listening HTTP server. */
export interface HttpServer {
  /** The address that the server is bound to, such as `http://127.0.0.1:7700`. */
  readonly url: string;
  /** Stops listening and closes all connections. */
  close(): Promise<void>;
}

/** Leaves file descriptors for the node's log and peers. */
const maxConnections = 256;
const requestTimeoutMs = 10_000;
/** Also ends a connection whose client does not read its response. */
const idleTimeoutMs = 60_000;

const hostNames = rule(
  "an array of host names without ports",
  (value) =>
    Array.isArray(value) && value.every((one) => typeof one === "string" && /^[\w.-]+$/.test(one)),
);

/**
 * Serves a handler on its own port. The server rejects a request whose `Host` header is not
 * allowed, which prevents DNS rebinding, and closes a connection that pipelines requests.
 * @param address - `PORT` binds to 127.0.0.1. Use `HOST:PORT`, such as `0.0.0.0:7700`, for another
 *   interface. Port 0 selects a free port.
 * @throws {HttpError} `LISTEN_FAILED`.
 */
export async function serveHttp(
  handler: RequestListener,
  address: number | string,
  options: ServeHttpOptions = {},
): Promise<HttpServer> {
  const parsed = parseListenAddress(String(address));
  const anAddress = rule("PORT or HOST:PORT", () => parsed !== null);
  checkArgument("serveHttp()", "handler", handler, aFunction);
  checkArgument("serveHttp()", "address", address, anAddress);
  checkOptions("serveHttp()", options, { allowedHosts: hostNames });
  const { host, port } = parsed as HostPort;
  const names = ["localhost", hostname(), host, ...(options.allowedHosts ?? [])];
  const allowedHosts = new Set(names.map((name) => name.toLowerCase()));
  const server = createServer({
    requestTimeout: requestTimeoutMs,
    headersTimeout: requestTimeoutMs,
    connectionsCheckingInterval: requestTimeoutMs,
  });
  limitConnections(server);
  try {
    // Node.js's default host is `::`, or `0.0.0.0` on a machine without IPv6. Workers of
    // node:cluster must not share the port, or a probe could reach the wrong node.
    const options = { port, exclusive: true, ...(host !== "::" && { host }) };
    await once(server.listen(options), "listening");
  } catch (cause) {
    const message = `Cannot serve HTTP on ${formatAddress(host, port)}: ${describeCause(cause)}. Choose another address.`;
    throw new HttpError("OCTOPII_HTTP_LISTEN_FAILED", message, { cause });
  }
  const bound = server.address() as AddressInfo;
  // A failed accept(), as with EMFILE, affects one connection and must not end the process.
  server.on("error", () => undefined);
  server.on("request", (request, response) => {
    if (request.socket.destroyed) return;
    if (isSafeHost(request.headers.host ?? "localhost", allowedHosts))
      return handler(request, response);
    response.writeHead(403, { "content-type": "text/plain; charset=utf-8" });
    response.end(
      "Host header rejected. Use an IP address, or add the name to allowedHosts (octopii node: --http-hosts).\n",
    );
  });
  return {
    url: `http://${formatAddress(bound.address, bound.port)}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/**
 * Paces the input, and allows one request at a time on each connection.
 *
 * At the limit, closes the connection that has been idle longest, or else the oldest.
 * `server.maxConnections` would refuse the new one, so that idle clients could fail the probes.
 */
function limitConnections(server: Server): void {
  const open = new Set<Duplex>();
  const idle = new Set<Duplex>();
  const forget = (socket: Duplex): void => {
    open.delete(socket);
    idle.delete(socket);
  };
  const pacer = new InputPacer();
  // The server's own listener attaches the HTTP parser, and accepts any duplex stream.
  const parsers = server.listeners("connection");
  server.removeAllListeners("connection").on("connection", (tcp: Socket) => {
    const socket = pacer.wrap(tcp.setTimeout(idleTimeoutMs, () => tcp.destroy()));
    for (const attach of parsers) attach.call(server, socket);
    const [oldest] = idle.size > 0 ? idle : open;
    if (oldest !== undefined && open.size >= maxConnections) forget(oldest.destroy());
    open.add(socket);
    idle.add(socket);
    socket.once("close", () => forget(socket));
  });
  server.on("request", ({ socket }, response) => {
    if (!idle.delete(socket)) socket.destroy();
    response.once("finish", () => open.has(socket) && idle.add(socket));
  });
}

/** Whether a `Host` header names something that an attacker's DNS server does not control. */
function isSafeHost(header: string, allowedHosts: ReadonlySet<string>): boolean {
  const name = header.toLowerCase().replace(/:\d+$/, "");
  const isAddress = isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
  return isAddress || allowedHosts.has(name);
}

/**
 * Passes on one slice of input per event loop turn, from each socket in rotation. node:http would
 * otherwise parse up to 2 MiB from every socket in a single turn, which can take seconds.
 */
class InputPacer {
  readonly #waiting = new Set<() => void>();
  #isScheduled = false;

  /** Returns the stream to use in place of `socket`. Destroying either destroys the other. */
  wrap(socket: Socket): Duplex {
    let wantsInput = false;
    const feed = (): void => {
      wantsInput = false;
      stream.push(socket.read(Math.min(socket.readableLength, sliceBytes)));
    };
    const poll = (): void => {
      // With an empty buffer, `read(0)` requests more input or emits `end`.
      if (socket.readableLength === 0) socket.read(0);
      else if (wantsInput) this.#enqueue(feed);
    };
    const stream = new Duplex({
      readableHighWaterMark: sliceBytes,
      read: () => {
        wantsInput = true;
        poll();
      },
      write: (chunk, _encoding, done) => void socket.write(chunk, done),
      final: () => socket.destroySoon(),
      destroy: (error, done) => {
        this.#waiting.delete(feed);
        socket.destroy();
        done(error);
      },
    });
    socket.on("readable", poll).on("end", () => stream.push(null));
    socket.on("error", () => stream.destroy()).on("close", () => stream.destroy());
    const { remoteAddress, remotePort } = socket;
    return Object.assign(stream, { remoteAddress, remotePort });
  }

  #enqueue(feed: () => void): void {
    this.#waiting.add(feed);
    if (!this.#isScheduled) setImmediate(this.#runTurn);
    this.#isScheduled = true;
  }

  readonly #runTurn = (): void => {
    const [feed] = this.#waiting;
    this.#isScheduled = feed !== undefined;
    if (feed === undefined) return;
    setImmediate(this.#runTurn);
    this.#waiting.delete(feed);
    feed();
  };
}

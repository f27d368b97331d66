import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { type AddressInfo, isIP, type Socket } from "node:net";
import {
  aFunction,
  checkArgument,
  describeCause,
  formatAddress,
  type HostPort,
  isLoopback,
  parseListenAddress,
  rule,
} from "@octopii/common";
import { HttpError } from "../errors.js";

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

/**
 * Serves a handler on its own port. On a loopback address, the server rejects a request whose
 * `Host` header is a DNS name other than `localhost`, which prevents DNS rebinding.
 * @param address - `PORT` binds to 127.0.0.1. Use `HOST:PORT`, such as `0.0.0.0:7700`, for another
 *   interface. Port 0 selects a free port.
 * @throws {HttpError} `LISTEN_FAILED`.
 */
export async function serveHttp(
  handler: RequestListener,
  address: number | string,
): Promise<HttpServer> {
  const parsed = parseListenAddress(String(address));
  const anAddress = rule("PORT or HOST:PORT", () => parsed !== null);
  checkArgument("serveHttp()", "handler", handler, aFunction);
  checkArgument("serveHttp()", "address", address, anAddress);
  const { host, port } = parsed as HostPort;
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
  const isLocalOnly = isLoopback(bound.address.replace(/^::ffff:/, ""));
  // A failed accept(), as with EMFILE, affects one connection and must not end the process.
  server.on("error", () => undefined);
  server.on("request", (request, response) => {
    if (!isLocalOnly || isSafeHost(request.headers.host ?? "localhost", host))
      return handler(request, response);
    response.writeHead(403, { "content-type": "text/plain; charset=utf-8" });
    response.end("Host header rejected. Use localhost or an IP address.\n");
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
 * At the limit, closes the connection that has been idle longest, or else the oldest.
 * `server.maxConnections` would refuse the new one, so that idle clients could fail the probes.
 */
function limitConnections(server: Server): void {
  const open = new Set<Socket>();
  const idle = new Set<Socket>();
  const forget = (socket: Socket): void => {
    open.delete(socket);
    idle.delete(socket);
  };
  server.on("connection", (socket) => {
    const [oldest] = idle.size > 0 ? idle : open;
    if (oldest !== undefined && open.size >= maxConnections) forget(oldest.destroy());
    open.add(socket);
    idle.add(socket);
    socket.once("close", () => forget(socket));
  });
  server.on("request", ({ socket }, response) => {
    idle.delete(socket);
    response.once("finish", () => open.has(socket) && idle.add(socket));
  });
}

/** Whether a `Host` header names something that an attacker's DNS server does not control. */
function isSafeHost(header: string, configuredHost: string): boolean {
  const name = header.toLowerCase().replace(/:\d+$/, "");
  const isAddress = isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
  return isAddress || name === "localhost" || name === configuredHost.toLowerCase();
}

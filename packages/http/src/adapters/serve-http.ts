import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, isIP } from "node:net";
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
  server.maxConnections = maxConnections;
  try {
    await once(server.listen(port, host), "listening");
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

/** Whether a `Host` header names something that an attacker's DNS server does not control. */
function isSafeHost(header: string, configuredHost: string): boolean {
  const name = header.toLowerCase().replace(/:\d+$/, "");
  const isAddress = isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
  return isAddress || name === "localhost" || name === configuredHost.toLowerCase();
}

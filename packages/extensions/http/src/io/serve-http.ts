import { once } from "node:events";
import type { RequestListener } from "node:http";
import { type AddressInfo, isIP } from "node:net";
import { hostname } from "node:os";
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
import { createHttpServer } from "@octopii/system";
import { HttpError } from "../errors.ts";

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
  [Symbol.asyncDispose](): Promise<void>;
}

const limits = {
  // Leaves file descriptors for the node's log and peers.
  maxConnections: 256,
  // Holds at most about 60 requests or 170 chunks of a body.
  sliceBytes: 1_024,
  idleTimeoutMs: 60_000,
};

const hostNames = rule(
  "an array of host names without ports",
  (value) =>
    Array.isArray(value) && value.every((one) => typeof one === "string" && /^[\w.-]+$/.test(one)),
);

/**
 * Serves a handler on its own port. The server rejects a request whose `Host` header is not
 * allowed, which prevents DNS rebinding, and closes a connection that pipelines requests.
 *
 * It allows 256 connections, 16 KiB of headers, 10 seconds for a request to arrive and 60 idle
 * seconds. At the limit, a new connection closes an old one.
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
  const server = createHttpServer((request, response) => {
    if (isSafeHost(request.headers.host ?? "localhost", allowedHosts))
      return handler(request, response);
    response.writeHead(403, { "content-type": "text/plain; charset=utf-8" });
    response.end(
      "Host header rejected. Use an IP address, or add the name to allowedHosts (octopii node: --http-hosts).\n",
    );
  }, limits);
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
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  const url = `http://${formatAddress(bound.address, bound.port)}`;
  return { url, close, [Symbol.asyncDispose]: close };
}

/** Whether a `Host` header names something that an attacker's DNS server does not control. */
function isSafeHost(header: string, allowedHosts: ReadonlySet<string>): boolean {
  const name = header.toLowerCase().replace(/:\d+$/, "");
  const isAddress = isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
  return isAddress || allowedHosts.has(name);
}

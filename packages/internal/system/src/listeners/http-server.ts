import type { RequestListener, Server } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { admitConnection } from "./admit-connection.ts";
import { InputPacer } from "./input-pacer.ts";
import { QueuedSocket } from "./queued-socket.ts";

/** The options of node:http that bound the size of a request's headers, and its duration. */
export const httpLimits = {
  maxHeaderSize: 16_384,
  headersTimeout: 10_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 1_000,
} as const;

interface HttpServerLimits {
  readonly maxConnections: number;
  /** The input that is parsed in one turn of the event loop. */
  readonly sliceBytes: number;
  /** Also ends a connection whose client does not read its response. 0 disables it. */
  readonly idleTimeoutMs: number;
}

/** Creates a server that paces its input, and allows one request at a time on each connection. */
export function createHttpServer(handler: RequestListener, limits: HttpServerLimits): Server {
  // An import of node:http reads its lazy export `WebSocket`, which loads undici.
  const { createServer } = process.getBuiltinModule("node:http");
  const open = new Set<Duplex>();
  const busy = new WeakSet<Duplex>();
  const pacer = new InputPacer(limits.sliceBytes);
  const server = createServer(httpLimits, (request, response) => {
    const { socket } = request;
    if (busy.has(socket)) return void socket.destroy();
    busy.add(socket);
    response.once("finish", () => busy.delete(socket));
    handler(request, response);
  });
  // The server's own listener attaches the HTTP parser, and accepts any duplex stream.
  const parsers = server.listeners("connection") as ((socket: Duplex) => void)[];
  return server.removeAllListeners("connection").on("connection", (tcp: Socket) => {
    const { remoteAddress, remotePort } = tcp;
    const socket = Object.assign(new QueuedSocket(tcp, pacer), { remoteAddress, remotePort });
    tcp.setTimeout(limits.idleTimeoutMs, () => tcp.destroy()).on("error", () => undefined);
    for (const attach of parsers) attach.call(server, socket);
    admitConnection<Duplex>(socket, open, limits.maxConnections, (one) => !busy.has(one));
  });
}

/** Reads the body of a request. Discards it and returns null if it exceeds `maxBytes`. */
export async function readBody(
  request: AsyncIterable<Buffer>,
  maxBytes: number,
): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= maxBytes) chunks.push(chunk);
  }
  return bytes > maxBytes ? null : Buffer.concat(chunks);
}

import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { type Duplex, pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { checkDecision, getErrorMessage } from "@octopii/common";
import type { HttpServer } from "@octopii/http";
import { createHttpServer, readBody } from "@octopii/system";

/** How long a request waits for any node to accept a connection. */
const connectTimeoutMs = 10_000;
const retryDelayMs = 50;
/** A request is retried only once. If it crashed the node, more attempts could crash them all. */
const maxAttempts = 2;
/** A body is kept in memory for the retry. */
const maxBodyBytes = 256 * 1024 * 1024;
/**
 * The time for receiving a whole request. It is the default of node:http, so that a large or
 * throttled upload that the application would accept also passes the proxy.
 */
const requestTimeoutMs = 300_000;
/** There is no idle timeout, because event streams and WebSockets may be silent for long. */
const limits = { maxConnections: 2_048, sliceBytes: 65_536, idleTimeoutMs: 0 };

/** Connects to a port on the loopback interface. Returns null if nothing listens there. */
export async function connectToPort(port: number): Promise<Socket | null> {
  const socket = connect({ host: "127.0.0.1", port });
  return once(socket, "connect").then(
    () => socket,
    () => null,
  );
}

/**
 * Serves a load balancer on the loopback interface. If a node fails before it responds, a GET, a
 * HEAD or a request with an `Idempotency-Key` header is sent to another node.
 * @param listPorts - Returns the ports of the nodes that may receive a request now.
 * @param intercept - Sees each request first, and returns true if it has responded.
 */
export async function serveAppProxy(
  port: number,
  listPorts: () => readonly number[],
  intercept?: (request: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>,
): Promise<Pick<HttpServer, "url" | "close">> {
  let turn = 0;
  const connectToNode = async (client: Duplex): Promise<Socket> => {
    const deadline = performance.now() + connectTimeoutMs;
    while (performance.now() < deadline && !client.destroyed) {
      const ports = listPorts();
      const first = turn++ % Math.max(ports.length, 1);
      for (const next of [...ports.slice(first), ...ports.slice(0, first)]) {
        const socket = await connectToPort(next);
        if (socket !== null) return socket;
      }
      await sleep(retryDelayMs);
    }
    throw new Error("no node listens on its PORT at 127.0.0.1");
  };
  const respond = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (
      intercept !== undefined &&
      checkDecision("intercept()", await intercept(incoming, response))
    )
      return;
    await forward(incoming, response, () => connectToNode(incoming.socket));
  };
  const server = createHttpServer((incoming, response) => {
    respond(incoming, response).catch((error: unknown) => {
      if (response.headersSent) return void response.destroy();
      response.writeHead(502, { "content-type": "text/plain; charset=utf-8" });
      response.end(`The application did not respond: ${getErrorMessage(error)}.\n`);
    });
  }, limits);
  server.requestTimeout = requestTimeoutMs;
  const upgraded = new Set<Duplex>();
  server.on("upgrade", (incoming, client, head) => {
    upgraded.add(client);
    client.on("error", () => client.destroy()).once("close", () => upgraded.delete(client));
    connectToNode(client).then(
      (node) => tunnel(incoming, head, client, node),
      () => client.destroy(),
    );
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${port}`,
    async close() {
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      for (const client of upgraded) client.destroy();
      await closed;
    },
  };
}

async function forward(
  incoming: IncomingMessage,
  response: ServerResponse,
  connectToNode: () => Promise<Socket>,
): Promise<void> {
  const { method, url: path } = incoming;
  const { expect: _, ...headers } = incoming.headers;
  const isRepeatable = method === "GET" || method === "HEAD" || "idempotency-key" in headers;
  const body = await readBody(incoming, maxBodyBytes);
  if (body === null)
    return void response.writeHead(413).end(`The proxy accepts at most ${maxBodyBytes} bytes.\n`);
  for (let attempt = 1; ; attempt++) {
    const socket = await connectToNode();
    if (response.destroyed) return void socket.destroy();
    response.once("close", () => socket.destroy());
    const { request } = process.getBuiltinModule("node:http");
    const outgoing = request({ method, path, headers, createConnection: () => socket });
    try {
      // `outgoing` also emits errors after the response has begun. Ignore those here, so that they
      // do not crash the process; `relay` receives them through the response.
      outgoing.on("error", () => undefined).end(body);
      const [reply] = await once(outgoing, "response");
      return relay(reply, response);
    } catch (error) {
      if (!isRepeatable || attempt === maxAttempts || response.destroyed) throw error;
    }
  }
}

function relay(reply: IncomingMessage, response: ServerResponse): void {
  const { connection: _, "keep-alive": __, ...headers } = reply.headers;
  response.writeHead(reply.statusCode ?? 502, headers);
  // If the node fails during the body, end an event stream normally, so that the browser
  // reconnects. Destroy any other response, so that a truncated body does not look complete.
  const isEventStream = headers["content-type"]?.startsWith("text/event-stream") === true;
  if (isEventStream) response.flushHeaders();
  reply.on("error", () => (isEventStream ? response.end() : response.destroy())).pipe(response);
}

/** Passes on an upgrade request, such as a WebSocket's, and then the bytes in both directions. */
function tunnel(incoming: IncomingMessage, head: Buffer, client: Duplex, node: Socket): void {
  const fields = incoming.rawHeaders.map((text, i) => (i % 2 === 0 ? `${text}: ` : `${text}\r\n`));
  node.write(`${incoming.method} ${incoming.url} HTTP/1.1\r\n${fields.join("")}\r\n`, "latin1");
  node.write(head);
  pipeline(client, node, client, () => node.destroy());
}

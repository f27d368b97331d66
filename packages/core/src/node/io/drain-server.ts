import type { IncomingMessage, ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { printToStderr } from "@octopii/system";

/** A server of `node:http` or `node:https`, such as the result of Hono's `serve`. */
export interface DrainableServer {
  close(): unknown;
  prependListener(event: string, listener: (...args: unknown[]) => void): unknown;
}

interface ServedNode {
  close(): unknown;
  /** Whether a fatal error has stopped the node. */
  hasStopped(): boolean;
}

interface Exchange {
  readonly method: string | undefined;
  /** As received. A router may rewrite the request's own `url`. */
  readonly url: string | undefined;
  readonly response: ServerResponse;
  /** The last argument of `writeHead()`, which holds the headers if it was given any. */
  head?: unknown;
}

/** A call to the store takes at most 10 seconds by default, but an HTTP client may stall. */
const responseTimeoutMs = 15_000;
const afterCloseTimeoutMs = 2_000;
const pollMs = 10;
const maxLoggedRequests = 10;

/**
 * Starts to track a server's requests.
 * @returns A function that stops the server, and closes the node once the accepted requests have
 *   been answered. A download may read from the node until its last byte, so it is awaited before
 *   that. An event stream ends only when the node closes, so it is awaited afterwards.
 */
export function drainServer(server: DrainableServer, node: ServedNode): () => Promise<void> {
  const open = new Set<Exchange>();
  let isStopping = false;
  server.prependListener("request", (...args) => {
    const [request, response] = args as [IncomingMessage, ServerResponse];
    const exchange = trackExchange(request, response);
    open.add(exchange);
    response.once("close", () => open.delete(exchange));
    if (isStopping) response.shouldKeepAlive = false;
  });
  // After a fatal error, the node serves nothing more, and a long body only delays the restart.
  const isAnswered = (exchange: Exchange): boolean =>
    exchange.response.headersSent && (node.hasStopped() || isEventStream(exchange));
  return async () => {
    isStopping = true;
    server.close();
    // A keep-alive connection would otherwise bring new requests to a stopping server.
    for (const { response } of open) response.shouldKeepAlive = false;
    await waitUntil(() => [...open].every(isAnswered), responseTimeoutMs);
    await node.close();
    await waitUntil(() => open.size === 0, afterCloseTimeoutMs);
    reportCut([...open].filter((exchange) => !isEventStream(exchange)));
  };
}

/** `getHeader()` may not return the headers that were passed to `writeHead()`, so they are kept. */
function trackExchange({ method, url }: IncomingMessage, response: ServerResponse): Exchange {
  const exchange: Exchange = { method, url, response };
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
  response.writeHead = (...args: unknown[]) => {
    exchange.head = args.findLast((one) => one !== undefined);
    return writeHead(...args);
  };
  return exchange;
}

function isEventStream({ response, head }: Exchange): boolean {
  // `writeHead()` takes an object, a list of pairs, or names and values in one flat list.
  const fields: unknown[] = (Array.isArray(head) ? head : Object.entries(head ?? {})).flat();
  const at = fields.findIndex((name, i) => i % 2 === 0 && /^content-type$/i.test(String(name)));
  const type = at === -1 ? response.getHeader("content-type") : fields[at + 1];
  return /^text\/event-stream\s*(;|$)/i.test(String(type));
}

/** Omits each query string, which may contain a token. */
function reportCut(exchanges: readonly Exchange[]): void {
  if (exchanges.length === 0) return;
  const requests = exchanges
    .slice(0, maxLoggedRequests)
    .map(({ method, url = "" }) => `${method} ${url.replace(/\?.*/s, "").slice(0, 200)}`);
  if (exchanges.length > requests.length) requests.push("and more");
  printToStderr(
    `The shutdown cuts ${exchanges.length} unfinished HTTP response(s): ${requests.join(", ")}`,
    "warn",
  );
}

async function waitUntil(isDone: () => boolean, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!isDone() && performance.now() < deadline) await sleep(pollMs);
}

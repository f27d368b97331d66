import type { IncomingMessage, ServerResponse } from "node:http";
import { getErrorMessage } from "@octopii/common";

/** A request listener for node:http and Express. `fetch` is the same handler for Hono. */
export interface HttpHandler {
  /** @param next - Called for a path that the handler does not serve. Default: respond with 404. */
  (request: IncomingMessage, response: ServerResponse, next?: () => void): void;
  readonly fetch: (request: Request) => Promise<Response>;
}

/** A response, independent of the HTTP framework. */
export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The function that responds to GET and HEAD, by path. */
export type Routes = Readonly<Record<string, () => Reply | Promise<Reply>>>;

/** Creates a response that is never cached. The default type is plain text. */
export function createReply(status: number, body: string, headers: Reply["headers"] = {}): Reply {
  const defaults = {
    "content-type": "text/plain; charset=utf-8",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  };
  return { status, body, headers: { ...defaults, ...headers } };
}

/** Creates a read-only handler that serves `routes` below `basePath`. */
export function createRouter(routes: Routes, basePath = ""): HttpHandler {
  const trim = (path: string): string => (path.endsWith("/") ? path.slice(0, -1) : path);
  const byPath = new Map(
    Object.entries(routes).map(([path, route]) => [trim(trim(basePath) + path), route]),
  );
  const respond = async (method: string | undefined, path: string): Promise<Reply> => {
    const route = byPath.get(trim(path));
    if (route === undefined) return createReply(404, "Not found\n");
    if (method !== "GET" && method !== "HEAD")
      return createReply(405, "This endpoint is read-only.\n", { allow: "GET, HEAD" });
    try {
      return await route();
    } catch (error) {
      return createReply(500, `Request failed: ${getErrorMessage(error)}\n`);
    }
  };
  const listener = (request: IncomingMessage, response: ServerResponse, next?: () => void) => {
    const [path = ""] = (request.url ?? "").split("?", 1);
    if (next !== undefined && !byPath.has(trim(path))) return next();
    void respond(request.method, path).then(({ status, headers, body }) => {
      // A timeout middleware may have responded in the meantime.
      if (response.headersSent) return;
      response.writeHead(status, headers).end(request.method === "HEAD" ? undefined : body);
    });
  };
  return Object.assign(listener, {
    async fetch({ method, url }: Request): Promise<Response> {
      const { status, headers, body } = await respond(method, new URL(url).pathname);
      return new Response(method === "HEAD" ? null : body, { status, headers: { ...headers } });
    },
  });
}

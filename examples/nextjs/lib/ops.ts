import type { IncomingMessage, ServerResponse } from "node:http";
import { serveHttp } from "@octopii/http";
import { store } from "./store";

async function respond({ url, method }: IncomingMessage, response: ServerResponse): Promise<void> {
  try {
    const reply = await store.monitor(new Request(`http://localhost${url}`, { method }));
    const body = await reply.text();
    response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(body);
  } catch {
    // Request rejects some methods and URLs that node:http accepts.
    response.writeHead(400).end();
  }
}

/** Serves the dashboard and the metrics, which have no authentication, on a private address. */
export async function serveOps(address: string): Promise<void> {
  const allowedHosts = process.env.OCTOPII_HTTP_HOSTS?.match(/[^\s,]+/g) ?? [];
  await serveHttp((request, response) => void respond(request, response), address, {
    allowedHosts,
  });
}

// The server side of the demonstration. `octopii dev --intercept` runs it in the process that
// supervises the nodes, so it responds even while all of them are stopped. The nodes never load
// this folder, so a deployed shop has no controls.

import { readdirSync, readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { DevCluster } from "@octopii/cli";
import { getMimeType } from "hono/utils/mime";

const publicFolder = new URL("../public/", import.meta.url);
/** The page must load while no node can serve it, so that the visitor can start one. */
const pageFiles = readdirSync(publicFolder, { recursive: true, encoding: "utf8" }).filter((name) =>
  name.includes("."),
);

const headers = {
  // Another site could hide this page in a frame, and lead the visitor to click its buttons. Those
  // requests would have the right origin, so `frame-ancestors` forbids all framing.
  "Content-Security-Policy": "default-src 'self'; frame-ancestors 'none'",
  "X-Content-Type-Options": "nosniff",
  "Cache-Control": "no-store",
};

/** Responds to a request of the demonstration. Returns false to leave a request to the nodes. */
export async function intercept(
  request: IncomingMessage,
  response: ServerResponse,
  cluster: DevCluster,
): Promise<boolean> {
  // Another site can point its own name at 127.0.0.1 (DNS rebinding), and the browser then treats
  // this server as part of that site. `Host` still has that name, so only local names get controls.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? "")) return false;

  const path = request.url?.split("?")[0] ?? "/";
  if (request.method === "POST" && path.startsWith("/demo/")) {
    const status = await controlNode(request, path, cluster);
    response.writeHead(status, headers).end();
    return true;
  }
  const content = request.method === "GET" ? findContent(path, cluster) : undefined;
  if (content === undefined) return false;
  response.writeHead(200, { ...headers, "Content-Type": content.type }).end(content.body);
  return true;
}

/** Handles `/demo/nodes/ID/stop` and `/demo/nodes/ID/start`, and returns the HTTP status. */
async function controlNode(request: IncomingMessage, path: string, cluster: DevCluster) {
  // Any site, even one on another local port, can make the browser post a form here (CSRF). It
  // cannot forge `Origin`, so a request must have the origin of this server's own page.
  if (request.headers.origin !== `http://${request.headers.host}`) return 403;

  const match = /^\/demo\/nodes\/(\d)\/(stop|start)$/.exec(path);
  if (match === null) return 404;
  const id = Number(match[1]);
  if (!cluster.members.some((member) => member.id === id)) return 404;
  // A killed node cannot hand over its leadership first, so the visitor sees a real crash.
  if (match[2] === "stop") await cluster.kill(id);
  else await cluster.start(id);
  return 204;
}

function findContent(path: string, cluster: DevCluster) {
  if (path === "/demo/nodes")
    return { type: "application/json", body: JSON.stringify(listNodes(cluster)) };
  const file = path === "/" ? "index.html" : path.slice(1);
  if (!pageFiles.includes(file)) return undefined;
  const body = readFileSync(new URL(file, publicFolder));
  return { type: getMimeType(file), body };
}

function listNodes(cluster: DevCluster) {
  const leader = cluster.leader();
  return cluster.report().map(({ id, state, pid, status }) => ({
    id,
    state,
    isRunning: pid !== null,
    isLeader: id === leader,
    appliedIndex: status?.appliedIndex ?? null,
    transports: [...new Set(status?.members.flatMap((member) => member.transports))].sort(),
  }));
}

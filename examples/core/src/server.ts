/** Runs one node and its HTTP server. */
import { serve } from "@hono/node-server";
import { continuousBackup } from "@octopii/backup";
import { closeOnSignal, createLogger, createNode, readEnvironment } from "@octopii/core";
import { createHttpHandler, serveHttp } from "@octopii/http";
import { createApi } from "./api.ts";
import { licences } from "./licences.ts";

const logger = createLogger(); // obeys OCTOPII_LOG_JSON and OCTOPII_LOG_LEVEL, as the node does
const { ADMIN_TOKEN, HTTP_HOST, NODE_ENV, PORT } = process.env;
const hostname = HTTP_HOST ?? "127.0.0.1";
const isLocalDevelopment = NODE_ENV === "development" && hostname === "127.0.0.1";
const adminToken = ADMIN_TOKEN ?? (isLocalDevelopment ? "dev" : undefined);
if (!adminToken) logger.warn({}, "ADMIN_TOKEN is not set, so /admin rejects every request.");

// The OCTOPII_* variables describe the cluster. `npm run dev` sets them.
const node = createNode(readEnvironment(), { stateMachine: licences.create(), continuousBackup });
await node.start();

const app = createApi(licences.client(node), adminToken);

// The dashboard, the metrics and the text of a failed health check describe the cluster, and have
// no authentication. The public port therefore serves only the status of each health check.
const ops = createHttpHandler(node, { basePath: "/ops" });
app.on("GET", ["/ops/livez", "/ops/readyz"], async (c) => {
  const { status } = await ops.fetch(c.req.raw);
  return new Response(null, { status, headers: { "Cache-Control": "no-store" } });
});
const allowedHosts = process.env.OCTOPII_HTTP_HOSTS?.match(/[^\s,]+/g) ?? [];
if (process.env.OCTOPII_HTTP) await serveHttp(ops, process.env.OCTOPII_HTTP, { allowedHosts });

const server = serve({ fetch: app.fetch, hostname, port: Number(PORT ?? 3000) }, (info) =>
  logger.info({}, `listening on http://${hostname}:${info.port} (process ${process.pid})`),
);
closeOnSignal(node, { server }); // finishes the accepted requests, and transfers leadership

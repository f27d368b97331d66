/** Runs one node and its HTTP server. */
import { serve } from "@hono/node-server";
import { createHttpHandler, serveHttp, toErrorResponse } from "@octopii/http";
import { closeOnSignal, createLogger, startNode } from "@octopii/store";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { except } from "hono/combine";
import { createApi } from "./api.ts";
import { readRelease } from "./release.ts";
import { store } from "./store.ts";

const logger = createLogger(); // obeys OCTOPII_LOG_JSON and OCTOPII_LOG_LEVEL, as the node does

// The OCTOPII_* variables describe the cluster. Without them, this starts a single node.
const node = await startNode({ ...store, release: readRelease() });

const app = new Hono();
// The routes under /uploads stream their bodies, so each must set its own `maxBytes`.
app.use(except("/uploads/*", bodyLimit({ maxSize: 1024 * 1024 })));

// The dashboard, the metrics and the text of a failed health check describe the cluster, and have
// no authentication. The public port therefore serves only the status of each health check.
const ops = createHttpHandler(node, { basePath: "/ops" });
app.on("GET", ["/ops/livez", "/ops/readyz"], async (c) => {
  const { status } = await ops.fetch(c.req.raw);
  return new Response(null, { status, headers: { "Cache-Control": "no-store" } });
});
const allowedHosts = process.env.OCTOPII_HTTP_HOSTS?.match(/[^\s,]+/g) ?? [];
if (process.env.OCTOPII_HTTP) await serveHttp(ops, process.env.OCTOPII_HTTP, { allowedHosts });

app.route("/", createApi(node));
app.onError((error) => toErrorResponse(error));

const hostname = process.env.HTTP_HOST ?? "127.0.0.1";
const port = Number(process.env.PORT ?? 3000);
const server = serve({ fetch: app.fetch, hostname, port }, (info) =>
  logger.info({}, `listening on http://${hostname}:${info.port} (process ${process.pid})`),
);
closeOnSignal(node, { server }); // finishes the accepted requests, and transfers leadership

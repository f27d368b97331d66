import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { serve } from "@hono/node-server";
import { createHttpHandler, serveHttp } from "@octopii/http";
import { closeOnSignal, startNode } from "@octopii/store";
import { build, stop } from "esbuild";
import { Hono } from "hono";
import { secureHeaders } from "hono/secure-headers";
import { getMimeType } from "hono/utils/mime";
import { createApi } from "./api.js";
import { readRelease } from "./release.js";
import { shop } from "./store.js";

// The page imports a package, so it needs a bundler. A larger application would run it in its
// build.
const locate = (name: string) => fileURLToPath(new URL(`../public/${name}`, import.meta.url));
const entryPoints = [locate("page.js")];
const bundle = await build({ entryPoints, bundle: true, format: "esm", write: false });
const [script] = bundle.outputFiles;
await stop();

// The OCTOPII_* variables describe the cluster.
const node = await startNode({ ...shop, release: readRelease() });

const app = new Hono();
app.use(secureHeaders({ contentSecurityPolicy: { defaultSrc: ["'self'"] } }));
app.route("/api", createApi(node));
for (const name of ["index.html", "page.js", "style.css", "icon.svg"]) {
  const text = name === "page.js" && script ? script.text : readFileSync(locate(name), "utf8");
  const headers = { "Content-Type": String(getMimeType(name)) };
  const path = name === "index.html" ? "/" : `/${name}`;
  app.get(path, (c) => c.body(text, 200, headers));
}

// The dashboard, the metrics and the text of a failed health check describe the cluster, and have
// no authentication. The public port therefore serves only the status of each health check.
const ops = createHttpHandler(node, { basePath: "/ops" });
app.on("GET", ["/ops/livez", "/ops/readyz"], async (c) => {
  const { status } = await ops.fetch(c.req.raw);
  return new Response(null, { status, headers: { "Cache-Control": "no-store" } });
});
const allowedHosts = process.env.OCTOPII_HTTP_HOSTS?.match(/[^\s,]+/g) ?? [];
if (process.env.OCTOPII_HTTP) await serveHttp(ops, process.env.OCTOPII_HTTP, { allowedHosts });

const hostname = process.env.HTTP_HOST ?? "127.0.0.1";
const port = Number(process.env.PORT ?? 3000);
const server = serve({ fetch: app.fetch, hostname, port });
closeOnSignal(node, { server });

/** One node of the shop. `octopii dev` runs this file three times, with the OCTOPII_* variables. */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { serve } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import { closeOnSignal, createNode, readEnvironment } from "@octopii/core";
import { createHttpHandler, toErrorResponse, toEventStream } from "@octopii/http";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { secureHeaders } from "hono/secure-headers";
import { createPhotos, onRequest } from "./photos.js";
import { shop } from "./shop.js";

const node = createNode(readEnvironment(), { stateMachine: shop.create(), onRequest });
const client = shop.client(node);
const photos = createPhotos(node);
await node.start();
void photos.catchUp();

// Only the leader ships. If it stops, the next leader finds the same orders in the state.
node.whileLeader(async (signal) => {
  for await (const numbers of shop.live(node, "listUnshipped", undefined, { signal })) {
    if (numbers.length === 0) continue;
    await sleep(1_000, undefined, { signal }); // A real shop would call its carrier here.
    await client.ship({ numbers, nodeId: node.id });
  }
});

const refuse = (status: number, message: string) => Response.json({ message }, { status });

const app = new Hono();
app.onError((error) => toErrorResponse(error, { NO_SUCH_PRODUCT: 404 }));
app.use(secureHeaders());
app.use(bodyLimit({ maxSize: 10_000_000, onError: () => refuse(413, "The limit is 10 MB.") }));

app.get("/api/live", () => toEventStream(shop.live(node, "getPage")));

app.post("/api/orders", async (c) => {
  const body = await c.req.text();
  // Parsing megabytes of JSON would block the node, and no valid order is that long.
  if (body.length > 2_000) return refuse(400, "An order has at most 2,000 characters.");
  // A double click or a retry repeats the key, and gets the first result from any node.
  const idempotencyKey = c.req.header("Idempotency-Key");
  if (!idempotencyKey) return refuse(400, "An order needs the header Idempotency-Key.");
  return c.json(await client.placeOrder(JSON.parse(body), { idempotencyKey }));
});

app.put("/api/products/:product/photo", async (c) => {
  const bytes = Buffer.from(await c.req.arrayBuffer());
  if (!findImageType(bytes)) return refuse(415, "The file is not a PNG, JPEG or WebP image.");
  const checksum = await photos.save(bytes).catch(console.warn);
  if (!checksum) return refuse(503, "The photo could not be stored on two nodes.");
  await client.setPhoto({ product: c.req.param("product"), checksum });
  return c.json({ checksum, nodeId: node.id });
});

app.get("/api/photos/:checksum{[0-9a-f]{64}}", async (c) => {
  const bytes = await photos.read(c.req.param("checksum")).catch(console.warn);
  if (!bytes) return refuse(404, "No running node has this photo.");
  return c.body(bytes, 200, { "Content-Type": findImageType(bytes) ?? "application/octet-stream" });
});

app.get("/api/nodes/:id{[1-9]}/photos", async (c) =>
  c.json(await photos.getProgress(Number(c.req.param("id")))),
);

app.mount("/dashboard", createHttpHandler(node).fetch);
app.use(serveStatic({ root: fileURLToPath(new URL("../public", import.meta.url)) }));

// The shop has no login, so only this machine may reach it.
const server = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(process.env.PORT) });
closeOnSignal(node, { server });

/**
 * Returns the media type that a file's first bytes show. The type that the uploader claims is never
 * used, because a browser would run the scripts in a file that is served as HTML or SVG.
 */
function findImageType(bytes: Buffer): string | undefined {
  const start = bytes.toString("latin1", 0, 12);
  if (start.startsWith("\x89PNG\r\n\x1a\n")) return "image/png";
  if (start.startsWith("\xff\xd8\xff")) return "image/jpeg";
  if (start.startsWith("RIFF") && start.slice(8) === "WEBP") return "image/webp";
  return undefined;
}

/** One node of the shop. `octopii dev` runs this file three times, with the OCTOPII_* variables. */
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { serve } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import { closeOnSignal, createNode, type NodeStatus, readEnvironment } from "@octopii/core";
import { createHttpHandler, toErrorResponse, toEventStream, toFileResponse } from "@octopii/http";
import { defineService, unary } from "@octopii/rpc";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { mount } from "hono/mount";
import { secureHeaders } from "hono/secure-headers";
import { shop } from "./shop.ts";

const tuning = { shippingLane: { maxBytesPerSecond: 2_000_000 } }; // So that you can watch a copy.
const node = createNode({ ...readEnvironment(), tuning }, { stateMachine: shop.create() });
const client = shop.client(node);
// An RPC service, through which any node can read another's progress with the photos.
const copies = defineService("copies", { get: unary<void, NodeStatus["files"] | null>() });
node.serve(copies, { get: () => node.status().files ?? null });
await node.start();

// Only the leader ships. If it stops, the next leader finds the same orders in the state.
node.whileLeader(async (signal) => {
  for await (const numbers of shop.live(node, "listUnshipped", undefined, { signal })) {
    if (numbers.length === 0) continue;
    await sleep(1_000, undefined, { signal }); // A real shop would call its carrier here.
    await client.ship({ numbers, nodeId: node.id });
  }
});

// Release 0 of the shop stored each photo under a name. The leader converts those to uploads. It
// deletes the named file last, so the next leader repeats a conversion that was interrupted.
node.whileLeader(async (signal) => {
  for (const { name } of await node.files.list({ prefix: "photos/", signal })) {
    const bytes = await buffer(await node.files.open(name, { signal }));
    const file = await node.files.upload(bytes, { signal });
    const type = findImageType(bytes) ?? "application/octet-stream";
    await client.adoptPhoto({ product: name.slice("photos/".length), photo: { file, type } });
    await node.files.delete(name, { signal });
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

app.put("/api/photos/:product", async (c) => {
  const { product } = c.req.param();
  // The route reads the body itself, so `upload` cannot see that it is only a part of a file.
  if (c.req.header("Content-Range")) return refuse(400, "Send the whole photo in one request.");
  const { signal } = c.req.raw; // Aborts if the visitor leaves.
  // A retry repeats the key, and so keeps the number of its first attempt.
  const idempotencyKey = c.req.header("Idempotency-Key") || crypto.randomUUID();
  const number = await client.startUpload(product, { idempotencyKey, signal });
  const bytes = Buffer.from(await c.req.arrayBuffer());
  const type = findImageType(bytes);
  if (!type) return refuse(415, "The file is not a PNG, JPEG or WebP image.");
  // The nodes delete an upload that no product refers to, such as the photo that this one replaces.
  const photo = { file: await node.files.upload(bytes, { signal }), type };
  await client.setPhoto({ product, photo, number }, { signal });
  return c.json(photo);
});

app.get("/api/photos/:product", async (c) => {
  const { photo } = await client.getProduct(c.req.param("product"), { timeoutMs: 2_000 });
  if (!photo) return refuse(404, "The product has no photo.");
  return toFileResponse(node.files, photo.file, c.req.raw, { type: photo.type });
});

app.get("/api/nodes/:id{[1-9]}/photos", async (c) =>
  c.json(await node.service(copies, Number(c.req.param("id"))).get(undefined, { timeoutMs: 500 })),
);

app.all("/dashboard/*", mount(createHttpHandler(node).fetch));
app.use(serveStatic({ root: fileURLToPath(new URL("../public", import.meta.url)) }));

// The shop has no login, so only this machine may reach it.
const server = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(process.env.PORT) });
closeOnSignal(node, { server });

/**
 * Returns the media type that a file's first bytes show. The type that the uploader claims is never
 * used, so that a product's photo is always an image.
 */
function findImageType(bytes: Buffer): string | undefined {
  const start = bytes.toString("latin1", 0, 12);
  if (start.startsWith("\x89PNG\r\n\x1a\n")) return "image/png";
  if (start.startsWith("\xff\xd8\xff")) return "image/jpeg";
  if (start.startsWith("RIFF") && start.slice(8) === "WEBP") return "image/webp";
  return undefined;
}

import { serve } from "@hono/node-server";
import { isStoreError, isStoreRejection, startNode } from "@octopii/store";
import { type Context, Hono } from "hono";
import { streamSSE } from "hono/streaming";
import { shop } from "./shop.js";

const node = await startNode(shop); // Configured by the OCTOPII_* variables.
const app = new Hono();

/** A request that is repeated with the same key, on any server, takes effect once. */
const once = (c: Context) => ({ idempotencyKey: c.req.header("Idempotency-Key") });

app.get("/stock/:sku", async (c) => c.json(await node.queries.available(c.req.param("sku"))));
app.post("/stock", async (c) => {
  await node.commands.restock(await c.req.json(), once(c));
  return c.body(null, 204);
});
app.post("/reservations", async (c) =>
  c.json({ id: await node.commands.reserve(await c.req.json(), once(c)) }, 201),
);
app.post("/orders", async (c) =>
  c.json({ receipt: await node.commands.order(await c.req.json(), once(c)) }, 201),
);

// A browser that reconnects, to any server, sends Last-Event-ID and misses no change.
app.get("/events", (c) => {
  const lastId = c.req.header("Last-Event-ID");
  const { signal } = c.req.raw;
  const changes = node.watch("stock", {
    afterRevision: lastId ? Number(lastId) : undefined,
    signal,
  });
  return streamSSE(c, async (stream) => {
    try {
      for await (const { revision, key, value } of changes)
        await stream.writeSSE({ id: String(revision), data: JSON.stringify({ [key]: value }) });
    } catch (error) {
      if (isStoreError(error, "OCTOPII_STORE_REVISION_UNAVAILABLE"))
        await stream.writeSSE({ event: "reset", data: error.message });
      else if (!signal.aborted) throw error;
    }
  });
});

/** The errors that a retry of the same request cannot fix. */
const badRequests = new Set([
  "OCTOPII_INVALID_ARGUMENT",
  "OCTOPII_STORE_INVALID_INPUT",
  "OCTOPII_STORE_INVALID_VALUE",
  "OCTOPII_TOO_LARGE",
  "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED",
]);

app.onError((error, c) => {
  if (isStoreRejection(error)) return c.json({ code: error.code, data: error.data }, 409);
  const isBad = error instanceof SyntaxError || badRequests.has(Object(error).code);
  return c.json({ message: error.message }, isBad ? 400 : 503);
});

serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(process.env.PORT ?? 3000) }, (info) =>
  console.log(`listening on http://127.0.0.1:${info.port}`),
);

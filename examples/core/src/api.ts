import { randomUUID } from "node:crypto";
import { toErrorResponse } from "@octopii/http";
import { type Context, Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { bodyLimit } from "hono/body-limit";
import type { licences } from "./licences.ts";

/** The key is a secret. It is in a header because proxies log URLs. */
const readKey = (c: Context) => c.req.header("Licence-Key") ?? "";

/** Creates the routes. Without an `adminToken`, those under `/admin` reject every request. */
export function createApi(client: ReturnType<typeof licences.client>, adminToken?: string): Hono {
  const api = new Hono();
  api.onError((error) => toErrorResponse(error, { NO_LICENCE: 403 }));
  api.use("/admin/*", bearerAuth({ token: adminToken ? [adminToken] : [] }));
  api.use(bodyLimit({ maxSize: 4 * 1024 }));

  api.put("/admin/licences/:customer", async (c) => {
    const customer = c.req.param("customer");
    // The body can be any JSON, even null. The command's schema validates the seats.
    const body = await c.req.json<{ seats: number }>();
    const result = await client.issue({ customer, seats: body?.seats, newKey: randomUUID() });
    return c.json(result);
  });
  api.delete("/admin/licences/:customer", async (c) => {
    await client.revoke(c.req.param("customer"));
    return c.body(null, 204);
  });

  api.get("/licence", async (c) => {
    const licence = await client.describe(readKey(c));
    return c.json(licence, 200, { "Cache-Control": "no-store" });
  });
  api.put("/devices/:device", async (c) => {
    const device = c.req.param("device");
    const result = await client.activate({ key: readKey(c), device });
    return c.json(result);
  });
  api.delete("/devices/:device", async (c) => {
    const device = c.req.param("device");
    await client.deactivate({ key: readKey(c), device });
    return c.body(null, 204);
  });
  return api;
}

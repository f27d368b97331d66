import { toEventStream } from "@octopii/http";
import type { Store } from "@octopii/store";
import { type Context, Hono } from "hono";
import type { store } from "./store.ts";

/** A request that is repeated with the same key, on any node, takes effect once. */
const once = (c: Context) => ({ idempotencyKey: c.req.header("Idempotency-Key") });

export function createApi({ commands, queries, live }: Store<typeof store>): Hono {
  const api = new Hono();
  api.post("/deposits", async (c) => {
    const result = await commands.deposit(await c.req.json(), once(c));
    return c.json(result);
  });
  api.post("/transfers", async (c) => {
    const result = await commands.transfer(await c.req.json(), once(c));
    return c.json(result);
  });
  api.get("/accounts/:name", async (c) => {
    const account = await queries.account(c.req.param("name"));
    return account === undefined ? c.notFound() : c.json(account);
  });
  // Any query can be live. This sends each new result as a server-sent event.
  api.get("/richest", () => toEventStream(live.richest()));
  return api;
}

import { readForm, toEventStream, toFileResponse } from "@octopii/http";
import type { Store } from "@octopii/store";
import { type Context, Hono } from "hono";
import { activity, type store } from "./store.ts";

/** A request that is repeated with the same key, on any node, takes effect once. */
const once = (c: Context) => ({ idempotencyKey: c.req.header("Idempotency-Key") });

export function createApi(bank: Store<typeof store>): Hono {
  const { commands, queries, live, files } = bank;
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

  api.post("/uploads/:account", async (c) => {
    const { uploads } = await readForm(files, c.req.raw, { maxBytes: 5e6 });
    await commands.attach({ account: c.req.param("account"), uploads }, once(c));
    return c.json(uploads);
  });
  api.get("/uploads/:account/:file", async (c) => {
    const { account, file } = c.req.param();
    const invoice = await queries.invoice([account, file]);
    return invoice ? toFileResponse(files, file, c.req.raw, { type: "text/plain" }) : c.notFound();
  });
  // A browser that reconnects, to any node, continues after the last message that it received.
  api.get("/activity", (c) => toEventStream(activity.events(bank, c.req.header("Last-Event-ID"))));
  return api;
}

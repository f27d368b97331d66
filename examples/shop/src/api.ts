import { toErrorResponse } from "@octopii/http";
import { createLiveHandler } from "@octopii/live";
import { type Store, StoreRejection } from "@octopii/store";
import { initTRPC } from "@trpc/server";
import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { deleteCookie, getCookie, setCookie } from "hono/cookie";
import { csrf } from "hono/csrf";
import { HTTPException } from "hono/http-exception";
import { parse as parseCookies } from "hono/utils/cookie";
import { z } from "zod";
import { createToken, hashPassword, hashToken, verifyPassword } from "./secrets.js";
import type { shop } from "./store.js";
import { sessionMs } from "./tables.js";

const statuses = { UNAUTHENTICATED: 401, WRONG_PASSWORD: 401, NOT_FOUND: 404, RATE_LIMITED: 429 };
const secure = process.env.NODE_ENV !== "development";
const cookie = { httpOnly: true, secure, sameSite: "Strict", maxAge: sessionMs / 1_000 } as const;

// The store validates the rest of the input. These values never reach it.
const credentials = z.object({ email: z.string(), password: z.string().min(8).max(200) });
const requestKey = z.object({ "idempotency-key": z.string().min(1).max(100) });

function parse<Output>(schema: z.ZodType<Output>, value: unknown): Output {
  const { success, data, error } = schema.safeParse(value);
  if (success) return data;
  const res = Response.json({ code: "INVALID_INPUT", message: z.prettifyError(error) });
  throw new HTTPException(400, { res });
}

async function readNewUser(c: Context) {
  const { email, password } = parse(credentials, await c.req.json());
  return { email, passwordHash: await hashPassword(password) };
}

async function openSession(c: Context, save: (session: string) => Promise<unknown>) {
  const token = createToken();
  await save(hashToken(token));
  setCookie(c, "session", token, cookie);
  return c.json({}, 201);
}

/** Exposes the page's live queries. Each checks the session, and ends when the session does. */
function serveLive({ live, queries }: Store<typeof shop>) {
  const t = initTRPC.context<{ session: string }>().create();
  const router = t.router({
    orders: t.procedure
      .input(z.record(z.string(), z.string()))
      .subscription(({ ctx, input }) => live.orders({ session: ctx.session, filter: input })),
  });
  return createLiveHandler({
    router,
    // Each user has one budget, for all of their sessions.
    identify: async ({ session }) => {
      const account = await queries.account(session);
      return account.email;
    },
    maxQueries: 20,
    createContext: ({ headers }) => {
      const cookies = parseCookies(headers.get("cookie") ?? "");
      return { session: hashToken(cookies.session ?? "") };
    },
  });
}

export function createApi(store: Store<typeof shop>) {
  const { commands, queries } = store;
  const api = new Hono<{ Variables: { session: string; tenant: number } }>();
  api.use(csrf(), bodyLimit({ maxSize: 16 * 1024 }));
  api.onError((error) => toErrorResponse(error, statuses));

  api.post("/tenants", async (c) => {
    const user = await readNewUser(c);
    const { name } = await c.req.json();
    return openSession(c, (session) => commands.signUp({ session, name, user }));
  });
  api.post("/session", async (c) => {
    const { email, password } = parse(credentials, await c.req.json());
    const found = await commands.attemptLogIn(email);
    // Verify even for an unknown email, so that both failures take equally long.
    const isCorrect = await verifyPassword(password, found?.passwordHash);
    if (!found || !isCorrect) throw new StoreRejection("WRONG_PASSWORD", undefined);
    return openSession(c, (session) => commands.logIn({ session, user: found.user }));
  });
  api.delete("/session", async (c) => {
    const token = getCookie(c, "session") ?? "";
    deleteCookie(c, "session");
    await commands.logOut(hashToken(token));
    return c.json({});
  });

  // The routes below need a session, and count toward the rate limit of its tenant.
  api.use(async (c, next) => {
    const session = hashToken(getCookie(c, "session") ?? "");
    const tenant = await commands.admit(session);
    c.set("session", session);
    c.set("tenant", tenant);
    c.header("Cache-Control", "no-store");
    await next();
  });

  api.get("/account", async (c) => c.json(await queries.account(c.var.session)));
  api.post("/users", async (c) => {
    const user = await readNewUser(c);
    await commands.addUser({ session: c.var.session, user });
    return c.json({}, 201);
  });
  api.put("/webhook", async (c) => {
    const body = await c.req.json();
    const url = body?.url;
    const webhook = url ? { url, secret: createToken() } : null;
    await commands.setWebhook({ session: c.var.session, webhook });
    return c.json({ webhook });
  });

  api.post("/orders", async (c) => {
    const headers = parse(requestKey, c.req.header());
    // A repeated request, on any node, places one order. All tenants share the store's keys.
    const idempotencyKey = `${c.var.tenant}/${headers["idempotency-key"]}`;
    const input = { session: c.var.session, order: await c.req.json() };
    const placed = await commands.placeOrder(input, { idempotencyKey });
    return c.json(placed, 201);
  });
  api.patch("/orders/:number", async (c) => {
    const number = Number(c.req.param("number"));
    const body = await c.req.json();
    await commands.setStatus({ session: c.var.session, number, status: body?.status });
    return c.json({});
  });
  api.get("/orders", async (c) =>
    c.json(await queries.orders({ session: c.var.session, filter: c.req.query() })),
  );
  const liveHandler = serveLive(store);
  api.post("/live", (c) => liveHandler(c.req.raw));
  return api;
}

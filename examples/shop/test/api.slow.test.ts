import { createHmac } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type StoreNode, startNode } from "@octopii/store";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { createApi } from "../src/api.js";
import { hashPassword } from "../src/secrets.js";
import { shop } from "../src/store.js";
import { postWebhook } from "../src/webhook.js";

const root = mkdtempSync(join(tmpdir(), "shop-"));
const password = "correct horse";
const tea = { customer: "Eve", product: "tea", quantity: 2 };
let node: StoreNode<typeof shop>;
let api: ReturnType<typeof createApi>;

beforeAll(async () => {
  const files = { directory: join(root, "data"), certificates: join(root, "certificates") };
  node = await startNode(shop, { dev: true, ...files, listenAddress: "127.0.0.1:0" });
  api = createApi(node);
});
afterAll(async () => {
  await node.close();
  rmSync(root, { recursive: true });
});

/** Returns a function that sends requests like one browser, with its cookie. */
function createVisitor() {
  let cookie = "";
  return async (
    method: string,
    path: string,
    input?: object,
    key: string = crypto.randomUUID(),
  ) => {
    const headers = { cookie, "content-type": "application/json", "idempotency-key": key };
    const response = await api.request(path, {
      method,
      headers,
      body: input ? JSON.stringify(input) : null,
    });
    const setCookie = response.headers.get("set-cookie") ?? "";
    if (method === "POST" && setCookie) cookie = setCookie.replace(/;.*/, "");
    const body = path.endsWith("live") ? null : JSON.parse(await response.text());
    return { status: response.status, body, setCookie, response };
  };
}

async function signUp(name: string) {
  const visitor = createVisitor();
  const { status } = await visitor("POST", "/tenants", { name, email: `${name}@a.com`, password });
  expect(status).toBe(201);
  return visitor;
}

test("shows a tenant only its own orders, and places a repeated order once", async () => {
  const [ann, bob] = [await signUp("ann"), await signUp("bob")];
  for (let i = 0; i < 24; i++) await ann("POST", "/orders", tea, `key-${i % 12}`);
  const first = (await ann("GET", "/orders?customer=Eve")).body;
  const second = (await ann("GET", `/orders?customer=Eve&cursor=${first.cursor}`)).body;
  expect([first.orders.length, first.orders[0].number, second.orders.length]).toEqual([10, 12, 2]);

  expect((await bob("POST", "/orders", tea, "key-5")).body).toEqual({ number: 1 });
  expect((await bob("PATCH", "/orders/2", { status: "cancelled" })).status).toBe(404);
  const { tenant } = first.orders[0];
  expect((await bob("POST", "/orders", { ...tea, tenant })).status).toBe(400);
  expect((await bob("GET", `/orders?tenant=${tenant}`)).status).toBe(400);
  const stolen = await bob("GET", `/orders?customer=Eve&cursor=${first.cursor}`);
  expect(stolen.body.orders ?? []).toEqual([]);

  await ann("PATCH", "/orders/1", { status: "cancelled" });
  const scheduledAt = Date.now() + 1_000;
  for (const _ of [1, 2]) await node.commands.report({ scheduledAt });
  expect((await ann("GET", "/account")).body.reports).toMatchObject([{ totalCents: 11 * 900 }]);
});

test("checks passwords, keeps emails unique, and ends a live view with its session", async () => {
  const cy = await signUp("cy");
  const again = await createVisitor()("POST", "/tenants", {
    name: "x",
    email: "CY@a.com",
    password,
  });
  expect(again.body.code).toBe("EMAIL_TAKEN");
  await cy("POST", "/users", { email: "di@a.com", password });
  const di = createVisitor();
  for (const email of ["di@a.com", "unknown@a.com"])
    expect((await di("POST", "/session", { email, password: "incorrect" })).status).toBe(401);
  expect((await di("GET", "/orders")).status).toBe(401);
  const { setCookie } = await di("POST", "/session", { email: "di@a.com", password });
  expect(setCookie).toMatch(/HttpOnly; Secure; SameSite=Strict/);
  expect((await di("GET", "/account")).body).toMatchObject({ name: "cy", email: "di@a.com" });

  const { response } = await di("POST", "/live", [["orders", "{}"]]);
  await di("DELETE", "/session");
  expect(await response.text()).toContain("UNAUTHENTICATED");
  expect((await di("GET", "/orders")).status).toBe(401);
});

test("limits the requests of each tenant separately", async () => {
  const [busy, quiet] = [await signUp("busy"), await signUp("quiet")];
  // A node answers 503 to calls that it cannot finish in time, which a slow machine would do to
  // hundreds of simultaneous requests. Small waves reach the rate limit without overloading it.
  const statuses: number[] = [];
  while (statuses.length < 1_500 && !statuses.includes(429)) {
    const wave = await Promise.all(Array.from({ length: 30 }, () => busy("GET", "/account")));
    statuses.push(...wave.map(({ status }) => status));
  }
  expect(new Set(statuses)).toEqual(new Set([200, 429]));
  expect(statuses.indexOf(429)).toBeGreaterThanOrEqual(600);
  expect((await quiet("GET", "/account")).status).toBe(200);
});

test("rejects a burst of passwords instead of queueing it", async () => {
  const flood = Array.from({ length: 9 }, () => hashPassword(password));
  await expect(flood[8]).rejects.toMatchObject({ code: "RATE_LIMITED" });
  await Promise.all(flood.slice(0, 8));
  await hashPassword(password);
});

test("retries a signed webhook, and makes one to an internal address a dead letter", async () => {
  const received: [signature: unknown, body: string][] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const count = received.push([request.headers["shop-signature"], body]);
      response.writeHead(count === 1 ? 500 : 204).end();
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  onTestFinished(() => void vi.unstubAllEnvs());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const fay = await signUp("fay");
  const { secret } = (await fay("PUT", "/webhook", { url })).body.webhook;
  const getState = async () => (await fay("GET", "/orders")).body.orders[0].webhook;

  await fay("POST", "/orders", tea);
  await expect.poll(getState, { interval: 200 }).toBe("failed");
  expect(received).toEqual([]);

  vi.stubEnv("NODE_ENV", "development");
  await fay("POST", "/orders", tea);
  await expect.poll(getState, { interval: 200 }).toBe("completed");
  expect(received).toHaveLength(2);
  for (const [signature, body] of received)
    expect(signature).toBe(createHmac("sha256", secret).update(body).digest("hex"));
});

test.each(["localhost", "0x7f.1", "169.254.169.254", "10.1.2.3", "[::1]", "[::ffff:7f00:1]"])(
  "sends no webhook to %s",
  async (host) => {
    const sent = postWebhook({ url: `https://${host}/`, secret: "" }, {}, AbortSignal.abort());
    await expect(sent).rejects.toThrow(/public address|getaddrinfo/);
  },
);

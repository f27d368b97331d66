import { once } from "node:events";
import { get, type RequestListener } from "node:http";
import { connect } from "node:net";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { Counter, Registry } from "prom-client";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createHttpHandler, type ObservedNode, serveHttp } from "../src/index.js";
import { createSimulatedCluster } from "./support/simulated-cluster.js";

const createNode = async () => (await createSimulatedCluster()).hosts[0].node;

async function listen(listener: RequestListener, address: number | string = 0): Promise<string> {
  const server = await serveHttp(listener, address);
  onTestFinished(() => server.close());
  return server.url;
}

function mountInHono(node: ObservedNode, prefix: string): RequestListener {
  const app = new Hono().get("/own", (context) => context.text("own"));
  app.mount(prefix, createHttpHandler(node).fetch);
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  return (request, response) => void listener(request, response);
}

const servers: Record<string, (node: ObservedNode, prefix: string) => RequestListener> = {
  "node:http": (node, basePath) => {
    const handler = createHttpHandler(node, { basePath });
    return (request, response) => handler(request, response, () => response.end("own"));
  },
  express: (node, prefix) =>
    express()
      .use(prefix, createHttpHandler(node))
      .get("/own", (_, response) => void response.send("own")),
  hono: mountInHono,
};

describe.each(Object.entries(servers))("in %s", (_, mount) => {
  it.each(["/", "/ops/db"])("serves every path below %s, read-only", async (prefix) => {
    const origin = await listen(mount(await createNode(), prefix));
    const base = origin + prefix.replace(/\/$/, "");
    const statuses = {
      "": 200,
      "/": 200,
      "/livez?x": 200,
      "/readyz": 503,
      "/dashboard.json": 200,
      "/metrics": 200,
    };
    for (const [path, status] of Object.entries(statuses)) {
      for (const method of ["GET", "HEAD"])
        expect((await fetch(base + path, { method })).status, path).toBe(status);
      for (const method of ["POST", "PUT", "DELETE"])
        expect((await fetch(base + path, { method })).status, path).toBe(405);
    }
    expect(await (await fetch(`${origin}/own`)).text()).toBe("own");
  });
});

describe("createHttpHandler", () => {
  it("adds the node's metrics to the application's registry", async () => {
    const registry = new Registry();
    new Counter({ name: "orders_total", help: "Orders.", registers: [registry] }).inc();
    const url = await listen(createHttpHandler(await createNode(), { registry }));
    const response = await fetch(`${url}/metrics`);
    expect(response.headers.get("content-type")).toBe(registry.contentType);
    const body = await response.text();
    expect(body).toContain("orders_total 1");
    expect(body).toMatch(/^octopii_\w+\{.*cluster="test"/m);
  });

  it("responds with 404 to an unknown path and with 500 if a collector throws", async () => {
    const registry = new Registry();
    const collect = () => Promise.reject(new Error("broken"));
    new Counter({ name: "orders_total", help: "Orders.", registers: [registry], collect });
    const url = await listen(createHttpHandler(await createNode(), { registry }));
    expect((await fetch(`${url}/constructor`)).status).toBe(404);
    expect((await fetch(`${url}/metrics`)).status).toBe(500);
  });

  it("stops its timer and removes the node's metrics when it is closed", async () => {
    const node = await createNode();
    const registry = new Registry();
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    const handler = createHttpHandler(node, { registry });
    expect(vi.getTimerCount()).toBe(1);
    handler.close();
    expect([vi.getTimerCount(), registry.getMetricsAsArray()]).toEqual([0, []]);
  });

  it("rejects invalid arguments", async () => {
    const node = await createNode();
    expect(() => createHttpHandler(Promise.resolve(node) as never)).toThrow(/await missing/);
    expect(() => createHttpHandler(node, { basePath: "ops" })).toThrow(/starts with \//);
    expect(() => createHttpHandler(node, { port: 1 } as never)).toThrow(/port is unknown/);
  });
});

describe("serveHttp", () => {
  const ok: RequestListener = (_, response) => response.end();

  it.each([0, "0", ":0"])("binds %o to loopback", async (address) => {
    expect(await listen(ok, address)).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/);
  });

  it.each([
    ["localhost:7700", 200],
    ["127.0.0.1", 200],
    ["[::1]:7700", 200],
    ["attacker.example:7700", 403],
    ["localhost.attacker.example", 403],
    ["127.0.0.1.attacker.example", 403],
  ])("responds to Host %s with %i on loopback", async (host, expected) => {
    const url = await listen(ok);
    const status = await new Promise((resolve, reject) =>
      get(url, { headers: { host } }, (reply) => resolve(reply.resume().statusCode)).on(
        "error",
        reject,
      ),
    );
    expect(status).toBe(expected);
  });

  it("closes an idle connection for a probe, and keeps a request in progress", async () => {
    let onSlow = (_respond: () => void): void => undefined;
    const received = new Promise<() => void>((resolve) => {
      onSlow = resolve;
    });
    const url = await listen((request, response) =>
      request.url === "/slow" ? onSlow(() => response.end()) : response.end(),
    );
    const slow = fetch(`${url}/slow`);
    const respond = await received;
    const closed: Promise<unknown>[] = [];
    for (let i = 0; i < 256; i++) {
      const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
      closed.push(new Promise((resolve) => socket.resume().once("close", resolve)));
      await once(socket, "connect");
    }
    expect((await fetch(`${url}/livez`)).status).toBe(200);
    await closed[0];
    respond();
    expect((await slow).status).toBe(200);
  }, 60_000);

  it("accepts IPv4 on [::]", async () => {
    const server = await serveHttp(ok, "[::]:0");
    const response = fetch(`http://127.0.0.1:${new URL(server.url).port}/`);
    expect((await response.finally(() => server.close())).status).toBe(200);
  });

  it("rejects an address that is invalid or in use", async () => {
    await expect(serveHttp(ok, "http://localhost")).rejects.toThrow(/PORT or HOST:PORT/);
    await expect(serveHttp(ok, new URL(await listen(ok)).port)).rejects.toMatchObject({
      code: "OCTOPII_HTTP_LISTEN_FAILED",
      message: expect.stringContaining("EADDRINUSE"),
    });
  });
});

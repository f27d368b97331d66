import { once } from "node:events";
import { Agent, get, type RequestListener, request } from "node:http";
import { connect, type Socket } from "node:net";
import { hostname } from "node:os";
import { posix } from "node:path";
import { text as readText } from "node:stream/consumers";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { mount } from "hono/mount";
import { Counter, Registry } from "prom-client";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createHttpHandler, serveHttp } from "../src/index.ts";
import type { ObservedNode } from "../src/metrics/node-series.ts";
import { createHosts } from "./hosts.ts";

const createNode = () => createHosts().hosts[0].node;

async function listen(listener: RequestListener, address: number | string = 0): Promise<string> {
  const server = await serveHttp(listener, address);
  onTestFinished(() => server.close());
  return server.url;
}

function mountInHono(node: ObservedNode, prefix: string): RequestListener {
  const app = new Hono().get("/own", (context) => context.text("own"));
  app.all(posix.join(prefix, "*"), mount(createHttpHandler(node).fetch));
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
    const origin = await listen(mount(createNode(), prefix));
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
    const url = await listen(createHttpHandler(createNode(), { registry }));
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
    const url = await listen(createHttpHandler(createNode(), { registry }));
    expect((await fetch(`${url}/constructor`)).status).toBe(404);
    expect((await fetch(`${url}/metrics`)).status).toBe(500);
  });

  it("scrapes at most ten times a second, however many requests arrive", async () => {
    const { hosts, world, run } = createHosts();
    const { clock, scheduler } = world.process("monitor");
    const registry = new Registry();
    const scrapes = vi.spyOn(registry, "metrics");
    const handler = createHttpHandler(hosts[0].node, { registry }, { clock, scheduler });
    onTestFinished(() => handler.close());
    const scrape = () => handler.fetch(new Request("http://localhost/metrics"));
    const start = world.now();
    for (let i = 0; i < 3; i++) await run(Promise.all(Array.from({ length: 50 }, scrape)));
    expect(scrapes).toHaveBeenCalledTimes(3);
    expect(world.now() - start).toBeGreaterThanOrEqual(200);
  });

  it("stops its timer and removes the node's metrics when it is closed", async () => {
    const node = createNode();
    const registry = new Registry();
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    const handler = createHttpHandler(node, { registry });
    expect(vi.getTimerCount()).toBe(1);
    handler.close();
    expect([vi.getTimerCount(), registry.getMetricsAsArray()]).toEqual([0, []]);
  });

  it("rejects invalid arguments", async () => {
    const node = createNode();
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
    [hostname(), 200],
    ["DB.example:7700", 200],
    ["1.09.0.0", 403],
    ["127.0.0.1.", 403],
    ["attacker.db.example", 403],
    ["attacker.example:7700", 403],
    ["localhost.attacker.example", 403],
    ["127.0.0.1.attacker.example", 403],
  ])("responds to Host %s with %i on every listen address", async (host, expected) => {
    for (const address of [0, "0.0.0.0:0"]) {
      const server = await serveHttp(ok, address, { allowedHosts: ["db.Example"] });
      onTestFinished(() => server.close());
      const url = server.url.replace("0.0.0.0", "127.0.0.1");
      const status = await new Promise((resolve, reject) =>
        get(url, { headers: { host } }, (reply) => resolve(reply.resume().statusCode)).on(
          "error",
          reject,
        ),
      );
      expect(status).toBe(expected);
    }
  });

  const send = (url: string, text: string): Socket => {
    const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
    socket.resume().write(text);
    return socket;
  };

  it("closes a connection that pipelines requests", async () => {
    const handler = vi.fn();
    const socket = send(
      await listen(handler),
      "GET / HTTP/1.1\r\nHost: [::1]\r\n\r\n".repeat(1_500),
    );
    await new Promise((resolve) => socket.once("close", resolve));
    expect(handler).toHaveBeenCalledTimes(1);
  });

  it("serves consecutive requests with large bodies on one connection", async () => {
    const ports = new Set<unknown>();
    const url = await listen((request, response) => {
      ports.add(request.socket.remotePort);
      request.pipe(response);
    });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    const body = "x".repeat(300_000);
    for (let i = 0; i < 3; i++) {
      const [reply] = await once(request(url, { agent, method: "POST" }).end(body), "response");
      expect(await readText(reply)).toBe(body);
    }
    expect([...ports]).toEqual([expect.any(Number)]);
  });

  it("parses at most 1 KiB per event loop turn, from all connections together", async () => {
    let chunks = 0;
    let most = 0;
    const url = await listen((request, response) => {
      request.on("end", () => response.end());
      request.on("data", () => {
        if (chunks === 0) setImmediate(() => (chunks = 0));
        most = Math.max(most, ++chunks);
      });
    });
    const head = "POST / HTTP/1.1\r\nHost: [::1]\r\nTransfer-Encoding: chunked\r\n\r\n";
    const text = `${head}${"1\r\nx\r\n".repeat(5_000)}0\r\n\r\n`;
    await Promise.all(Array.from({ length: 8 }, () => once(send(url, text), "data")));
    // A chunk has 6 bytes, and the counter is reset one turn late.
    expect(most).toBeLessThanOrEqual(2 * Math.ceil(1_024 / 6));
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
    onTestFinished(() => server.close());
    const response = await fetch(`http://127.0.0.1:${new URL(server.url).port}/`);
    expect(response.status).toBe(200);
  });

  it("rejects an address that is invalid or in use", async () => {
    await expect(serveHttp(ok, 0, { allowedHosts: ["a:1"] })).rejects.toThrow(/without ports/);
    await expect(serveHttp(ok, "http://localhost")).rejects.toThrow(/PORT or HOST:PORT/);
    await expect(serveHttp(ok, new URL(await listen(ok)).port)).rejects.toMatchObject({
      code: "OCTOPII_HTTP_LISTEN_FAILED",
      message: expect.stringContaining("EADDRINUSE"),
    });
  });
});

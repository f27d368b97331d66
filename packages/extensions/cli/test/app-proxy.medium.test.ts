import { once } from "node:events";
import { createServer, type RequestListener, request, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { reservePort, reservePorts } from "@octopii/test-helpers/reserve-ports";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { serveAppProxy } from "../src/dev/app-proxy.ts";

const getPort = (server: Server): number => (server.address() as AddressInfo).port;
const crash: RequestListener = ({ socket }) => socket.destroy();
const echo: RequestListener = (incoming, response) => incoming.pipe(response);

async function listen(listener: RequestListener): Promise<Server> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return server;
}

async function openProxy(...ports: number[]): Promise<string> {
  const proxy = await serveAppProxy(await reservePort(), () => ports);
  onTestFinished(() => proxy.close());
  return proxy.url;
}

describe("the proxy of octopii dev --app", () => {
  it.each([
    [{ method: "GET" }, 200],
    [{ method: "POST", body: "once", headers: { "Idempotency-Key": "a" } }, 200],
    [{ method: "POST", body: "once" }, 502],
  ])("repeats only a repeatable request after its node fails: %j", async (options, status) => {
    const url = await openProxy(getPort(await listen(crash)), getPort(await listen(echo)));
    expect((await fetch(url, options)).status).toBe(status);
  });

  it("does not forward a request if intercept() returns nothing", async () => {
    const ports = [getPort(await listen(echo))];
    const intercept = () => undefined as never;
    const proxy = await serveAppProxy(await reservePort(), () => ports, intercept);
    onTestFinished(() => proxy.close());
    expect(await (await fetch(proxy.url)).text()).toContain("intercept(): its result must be");
  });

  it("skips a node that does not listen", async () => {
    const url = await openProxy(...(await reservePorts(1)), getPort(await listen(echo)));
    expect(await (await fetch(url, { method: "POST", body: "hello" })).text()).toBe("hello");
  });

  it.each([
    ["text/event-stream", "part"],
    ["text/plain", "broken"],
  ])("ends a cut response of the type %s as %s", async (type, outcome) => {
    const node = await listen((_, response) =>
      response.writeHead(200, { "content-type": type }).write("part"),
    );
    const response = await fetch(await openProxy(getPort(node)));
    node.closeAllConnections();
    expect(await response.text().catch(() => "broken")).toBe(outcome);
  });

  it("responds with 413 to a body over 256 MiB, and does not pass it on", async () => {
    const onRequest = vi.fn(crash);
    const outgoing = request(await openProxy(getPort(await listen(onRequest))), { method: "POST" });
    const mebibyte = Buffer.alloc(1024 * 1024);
    for (let count = 0; count < 256; count++) outgoing.write(mebibyte);
    const [response] = await once(outgoing.end("x"), "response");
    expect(response.statusCode).toBe(413);
    expect(await text(response)).toContain("at most 268435456 bytes");
    expect(onRequest).not.toHaveBeenCalled();
  });

  it("passes on an upgraded connection", async () => {
    const node = (await listen(crash)).on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n");
      socket.once("data", (bytes) => socket.end(bytes));
    });
    const headers = { connection: "upgrade", upgrade: "echo" };
    const [, socket] = await once(
      request(await openProxy(getPort(node)), { headers }).end(),
      "upgrade",
    );
    socket.write("hello");
    expect(await text(socket)).toBe("hello");
  });
});

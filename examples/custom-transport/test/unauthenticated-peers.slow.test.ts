import { once } from "node:events";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import webSocket from "../src/web-socket.ts";

const host = "127.0.0.1";
const ignore = () => undefined;

/** Starts an echo server, and opens one WebSocket to it. */
async function start(): Promise<{ port: number; ws: WebSocket }> {
  const echo = (stream: Duplex) => stream.on("error", ignore).pipe(stream);
  const listener = await webSocket.listen({ host, port: 0, accept: (one) => echo(one as Duplex) });
  const ws = new WebSocket(`ws://${host}:${listener.port}`);
  onTestFinished(() => ws.terminate());
  onTestFinished(() => listener.close());
  await once(ws, "open");
  return { port: listener.port, ws };
}

it.each<[string, (ws: WebSocket) => void]>([
  ["a ping", (ws) => ws.ping()],
  ["a pong", (ws) => ws.pong()],
  ["an empty message", (ws) => ws.send("")],
  ["an oversized message", (ws) => ws.send(Buffer.alloc(64 * 1024 + 1))],
  [
    "fragments",
    (ws) => {
      for (const part of ["a", ""]) ws.send(part, { fin: false });
    },
  ],
])("disconnects a peer that sends %s", async (_name, send) => {
  const { ws } = await start();
  send(ws);
  await vi.waitFor(() => expect(ws.readyState).toBe(WebSocket.CLOSED), { timeout: 10_000 });
});

it("drops the oldest stalled socket, but no WebSocket", async () => {
  const { port, ws } = await start();
  const open = () => connect(port, host).on("error", ignore).resume();
  const oldest = open();
  oldest.write("GET /");
  // The trickle keeps the idle timeout from closing the socket.
  const trickle = setInterval(() => oldest.write("a"), 100);
  onTestFinished(() => clearInterval(trickle));
  for (let i = 0; i < 256; i++) await once(open(), "connect");
  await vi.waitUntil(() => oldest.destroyed, { timeout: 10_000 });
  ws.send("open");
  expect(String((await once(ws, "message"))[0])).toBe("open");
});

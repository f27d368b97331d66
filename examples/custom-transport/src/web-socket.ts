import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import type { DuplexTransport } from "@octopii/interfaces";
import { createWebSocketStream, WebSocket, WebSocketServer } from "ws";

// Octopii writes at most 64 KiB at a time, and encrypted bytes do not compress.
const options = { maxPayload: 64 * 1024, maxFragments: 1, perMessageDeflate: false };

/** Disconnects on a frame without data, because Octopii's limits cannot see a flood of those. */
function toStream(ws: WebSocket): Duplex {
  for (const event of ["ping", "pong", "error"]) ws.once(event, () => ws.terminate());
  ws.on("message", (data: Buffer) => data.length === 0 && ws.terminate());
  return createWebSocketStream(ws);
}

const webSocket: DuplexTransport = {
  dial: ({ address }) => toStream(new WebSocket(`ws://${address}`, options)),

  async listen({ host, port, accept }) {
    const upgrades = new WebSocketServer({ ...options, noServer: true });
    const server = createServer((request) => request.socket.destroy()).setTimeout(5_000);
    // Drop the oldest socket that has not upgraded, so that stalled ones cannot lock members out.
    const pending = new Set<Duplex>();
    server.on("connection", (socket) => {
      const [oldest = socket] = pending.add(socket.on("close", () => pending.delete(socket)));
      if (pending.size > 256) pending.delete(oldest.destroy());
    });
    server.on("upgrade", (request, socket, head) =>
      upgrades.handleUpgrade(request, socket, head, (ws) => {
        pending.delete(socket);
        accept(toStream(ws), request.socket.remoteAddress);
      }),
    );
    await once(server.listen(port, host), "listening");
    server.on("error", (error) => process.emitWarning(error));
    const bound = server.address() as AddressInfo;
    // This closes the connections that are still HTTP, but no WebSocket.
    const close = () => server.close().closeAllConnections();
    return { host: bound.address, port: bound.port, close };
  },
};

export default webSocket;

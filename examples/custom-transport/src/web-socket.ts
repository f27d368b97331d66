import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import type { DuplexTransport } from "@octopii/interfaces";
import { createWebSocketStream, WebSocket, WebSocketServer } from "ws";

// Octopii writes at most 64 KiB at a time, and encrypted bytes do not compress.
const options = { maxPayload: 64 * 1024, maxFragments: 1, perMessageDeflate: false };
const maxPendingSockets = 256;

/** Disconnects on a frame without data, because Octopii's limits cannot see a flood of those. */
function toStream(ws: WebSocket): Duplex {
  for (const event of ["ping", "pong", "error"]) ws.once(event, () => ws.terminate());
  ws.on("message", (data: Buffer) => {
    if (data.length === 0) ws.terminate();
  });
  return createWebSocketStream(ws);
}

const webSocket: DuplexTransport = {
  dial: ({ address }) => toStream(new WebSocket(`ws://${address}`, options)),

  async listen({ host, port, accept }) {
    const upgrades = new WebSocketServer({ ...options, noServer: true });
    const server = createServer((request) => request.socket.destroy());
    server.setTimeout(5_000);
    // Octopii's limits apply to a socket only after its upgrade, so this code limits the others.
    // If it refused new sockets at the limit, stalled ones could lock members out. It therefore
    // drops the oldest, which is the first in the set.
    const pending = new Set<Duplex>();
    server.on("connection", (socket) => {
      pending.add(socket);
      socket.on("close", () => pending.delete(socket));
      const [oldest] = pending;
      if (oldest !== undefined && pending.size > maxPendingSockets) {
        oldest.destroy();
        pending.delete(oldest);
      }
    });
    server.on("upgrade", (request, socket, head) =>
      upgrades.handleUpgrade(request, socket, head, (ws) => {
        pending.delete(socket);
        accept(toStream(ws), request.socket.remoteAddress);
      }),
    );
    server.listen(port, host);
    await once(server, "listening");
    server.on("error", (error) => process.emitWarning(error));
    const bound = server.address() as AddressInfo;
    // This closes the connections that are still HTTP, but no WebSocket.
    const close = () => {
      server.close();
      server.closeAllConnections();
    };
    return { host: bound.address, port: bound.port, close };
  },
};

export default webSocket;

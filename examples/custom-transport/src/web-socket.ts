import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { DuplexTransport } from "@octopii/interfaces";
import { createWebSocketStream, WebSocket, WebSocketServer } from "ws";

// Octopii writes at most 64 KiB at a time, and encrypted bytes do not compress.
const options = { maxPayload: 64 * 1024, perMessageDeflate: false };

const webSocket: DuplexTransport = {
  dial: ({ address }) => createWebSocketStream(new WebSocket(`ws://${address}`, options)),

  async listen({ host, port, accept }) {
    const upgrades = new WebSocketServer({ ...options, noServer: true });
    const server = createServer((_request, response) => response.writeHead(426).end());
    // Octopii's own limits apply only from `accept` on.
    server.maxConnections = 4_096;
    server.timeout = 5_000;
    server.on("upgrade", (request, socket, head) =>
      upgrades.handleUpgrade(request, socket, head, (ws) =>
        accept(createWebSocketStream(ws), request.socket.remoteAddress),
      ),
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

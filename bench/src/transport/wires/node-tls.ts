import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer as createTlsServer, type TLSSocket } from "node:tls";
import type { Identities } from "../credentials.ts";
import { messageBytes, pieceBytes, timeRoundTrips, type Wire } from "./wire.ts";

type Mode = "bulk" | "echo";

/** Plain node:tls with TLS 1.3 and mutual authentication. */
export async function openNodeTls({ server, client }: Identities): Promise<Wire> {
  let mode: Mode = "echo";
  let wanted = 0;
  let onBulkEnd = (): void => undefined;
  const accepted = (socket: TLSSocket): void => {
    socket.setNoDelay(true);
    socket.on("data", (bytes) => {
      if (mode === "echo") return void socket.write(bytes);
      wanted -= bytes.length;
      if (wanted === 0) onBulkEnd();
    });
  };
  const listening = createTlsServer(
    {
      cert: server.certificate,
      key: server.privateKey,
      ca: server.authorities,
      requestCert: true,
      rejectUnauthorized: true,
      minVersion: "TLSv1.3",
    },
    accepted,
  );
  await once(listening.listen(0, "127.0.0.1"), "listening");
  const { port } = listening.address() as AddressInfo;
  const socket = connect({
    port,
    host: "127.0.0.1",
    cert: client.certificate,
    key: client.privateKey,
    ca: client.authorities,
    servername: "node.octopii.internal",
    minVersion: "TLSv1.3",
  });
  socket.setNoDelay(true);
  await once(socket, "secureConnect");
  return {
    bulk: (bytes) =>
      new Promise((resolve) => {
        mode = "bulk";
        wanted = bytes;
        onBulkEnd = resolve;
        const piece = new Uint8Array(pieceBytes);
        let left = bytes / pieceBytes;
        const send = (): void => {
          while (left > 0) {
            left -= 1;
            if (socket.write(piece)) continue;
            socket.once("drain", send);
            return;
          }
        };
        send();
      }),
    echo: (count) => {
      mode = "echo";
      return timeRoundTrips(count, (onResponse) => {
        socket.on("data", onResponse);
        return () => void socket.write(new Uint8Array(messageBytes));
      }).finally(() => socket.removeAllListeners("data"));
    },
    close: async () => {
      socket.destroy();
      await once(listening.close(), "close");
    },
  };
}

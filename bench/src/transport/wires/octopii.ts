import type { Stream } from "@octopii/interfaces";
import { createQuicTransport, type QuicTransportOptions } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import type { Identities } from "../credentials.ts";
import { messageBytes, pieceBytes, timeRoundTrips, type Wire } from "./wire.ts";

function echo(stream: Stream): void {
  stream.onReadable = () => {
    for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) stream.write(bytes);
    if (stream.ended) stream.end();
  };
}

export async function openOctopii(
  kind: "quic" | "tcp",
  { server, client, identify }: Identities,
  quic: Pick<QuicTransportOptions, "udpPayloadBytes"> = {},
): Promise<Wire> {
  const create = kind === "quic" ? createQuicTransport : createTcpTransport;
  const listening = create({ credentials: server, identify, ...quic });
  const dialing = create({ credentials: client, identify, ...quic });
  let onBulkEnd = (): void => undefined;
  const onStream = (stream: Stream): void => {
    if (stream.protocol === "echo") return echo(stream);
    stream.onReadable = () => {
      while (stream.read() !== null);
      if (stream.ended) onBulkEnd();
    };
  };
  const { address } = await listening.listen({
    address: "127.0.0.1:0",
    onConnection(connection) {
      connection.onStream = onStream;
    },
  });
  const dialer = await dialing.connect(address);
  return {
    bulk: (bytes) =>
      new Promise((resolve) => {
        onBulkEnd = resolve;
        const stream = dialer.openStream("bulk", { unidirectional: true });
        const piece = new Uint8Array(pieceBytes);
        let left = bytes / pieceBytes;
        const send = (): void => {
          while (left > 0) {
            left -= 1;
            if (!stream.write(piece)) return;
          }
          stream.end();
        };
        stream.onDrain = send;
        send();
      }),
    echo: (count) => {
      const stream = dialer.openStream("echo");
      return timeRoundTrips(count, (onResponse) => {
        stream.onReadable = () => {
          let bytes = 0;
          for (let piece = stream.read(); piece !== null; piece = stream.read())
            bytes += piece.length;
          if (bytes > 0) onResponse();
        };
        return () => void stream.write(new Uint8Array(messageBytes));
      }).finally(() => stream.end());
    },
    close: async () => void (await Promise.all([dialing.close(), listening.close()])),
  };
}

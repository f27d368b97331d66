import type { DatagramSocket } from "@octopii/testing";
import type { UdpSocket, UdpSocketOptions, UdpSockets } from "../../src/dependencies.ts";

const prefixBytes = 4;
const firstFreePort = 49_152;

/**
 * UDP over the simulated network. A process has one datagram socket, so each datagram is prefixed
 * with its ports.
 */
export function simulatedSockets(datagrams: DatagramSocket): UdpSockets {
  const open = new Map<number, UdpSocketOptions["onDatagram"]>();
  let nextPort = firstFreePort;
  datagrams.onDatagram = (bytes, from) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    open.get(view.getUint16(0))?.(bytes.subarray(prefixBytes), from, view.getUint16(2));
  };
  return {
    open: async ({ port: wanted, datagramBytes, onDatagram }): Promise<UdpSocket> => {
      const port = wanted === 0 ? nextPort++ : wanted;
      if (open.has(port))
        throw Object.assign(new Error(`port ${port} is in use`), { code: "EADDRINUSE" });
      open.set(port, onDatagram);
      return {
        host: datagrams.host,
        port,
        acquire: () => new Uint8Array(datagramBytes),
        release: () => undefined,
        send: (buffer, length, host, remotePort) => {
          const bytes = new Uint8Array(prefixBytes + length);
          new DataView(bytes.buffer).setUint16(0, remotePort);
          new DataView(bytes.buffer).setUint16(2, port);
          bytes.set(buffer.subarray(0, length), prefixBytes);
          datagrams.send(host, bytes);
        },
        close: async () => {
          open.delete(port);
        },
      };
    },
  };
}

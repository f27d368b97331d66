// A worker of node:cluster that opens a socket on port 0 and reports its port.
import { nodeUdpSockets } from "../src/io/udp-socket.ts";

const { port } = await nodeUdpSockets.open({
  host: "127.0.0.1",
  port: 0,
  family: 4,
  datagramBytes: 1_200,
  systemBufferBytes: 65_536,
  onDatagram: () => undefined,
});
process.send?.(port);

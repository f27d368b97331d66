import { describe, expect, it, onTestFinished } from "vitest";
import type { UdpSockets } from "../src/dependencies.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { connectPair, createCluster, drain, echo, pattern, writeAll } from "./support.ts";

const cluster = await createCluster();
const data = pattern(1024 * 1024);

type Side = "dialer" | "acceptor";

/** An echo connection that loses the datagrams above 1,200 bytes on their way to `path.dropsTo`. */
async function openPath(udpPayloadBytes: number | null = 8_973) {
  const path = { dropsTo: [] as readonly Side[], dropped: 0, largestBytes: 0 };
  const sides: Side[] = ["acceptor", "dialer"];
  const sockets: UdpSockets = {
    open(options) {
      const side = sides.shift() as Side;
      return nodeUdpSockets.open({
        ...options,
        onDatagram(datagram, host, port) {
          if (datagram.length > 1_200 && path.dropsTo.includes(side)) {
            path.dropped += 1;
            return;
          }
          path.largestBytes = Math.max(path.largestBytes, datagram.length);
          options.onDatagram(datagram, host, port);
        },
      });
    },
  };
  const pair = await connectPair(cluster, {
    options: { udpPayloadBytes },
    dependencies: { sockets },
  });
  onTestFinished(() => pair.close());
  echo(pair.acceptor);
  const expectEcho = async (bytes: Uint8Array, onChunk?: () => void) => {
    const stream = pair.dialer.openStream("echo");
    const chunks: Uint8Array[] = [];
    void writeAll(stream, [bytes]);
    await drain(stream, (chunk) => {
      chunks.push(chunk);
      onChunk?.();
    });
    expect(Buffer.concat(chunks).equals(bytes)).toBe(true);
  };
  return { path, pair, expectEcho };
}

it.each([
  [null, process.platform === "linux" ? 16_383 : 1_200],
  [1_200, 1_200],
  [1_472, 1_472],
])("with udpPayloadBytes %s, grows from 1,200 to %i bytes on loopback", async (option, limit) => {
  const { path, expectEcho } = await openPath(option);
  await expectEcho(pattern(5_000));
  expect(path.largestBytes).toBe(1_200);
  await expectEcho(data);
  expect(path.largestBytes).toBe(limit);
});

describe.each<{ sides: Side[] }>([
  { sides: ["acceptor"] },
  { sides: ["dialer"] },
  { sides: ["acceptor", "dialer"] },
])("a path that drops large datagrams to $sides", ({ sides }) => {
  it("carries a transfer from the start, and large datagrams after it has healed", async () => {
    const { path, expectEcho } = await openPath();
    path.dropsTo = sides;
    await expectEcho(data);
    expect(path.dropped).toBeGreaterThan(0);
    path.dropsTo = [];
    path.largestBytes = 0;
    for (let round = 0; round < 50 && path.largestBytes <= 1_200; round++) await expectEcho(data);
    expect(path.largestBytes).toBeGreaterThan(1_200);
  });

  it("finishes a running transfer while small packets are still acknowledged", async () => {
    const { path, pair, expectEcho } = await openPath();
    const beats = pair.dialer.openStream("echo");
    const timer = setInterval(() => beats.write(Uint8Array.of(1)), 2);
    await expectEcho(pattern(3 * data.length), () => {
      if (path.largestBytes > 1_200) path.dropsTo = sides;
    }).finally(() => clearInterval(timer));
    expect(path.dropped).toBeGreaterThan(0);
  });

  it("stops losing requests that fit one large datagram", async () => {
    const { path, expectEcho } = await openPath();
    await expectEcho(data);
    path.dropsTo = sides;
    for (let request = 0; request < 100; request++) await expectEcho(pattern(2_000));
    expect(path.dropped).toBeGreaterThan(0);
    expect(path.dropped).toBeLessThan(50 * sides.length);
  });
});

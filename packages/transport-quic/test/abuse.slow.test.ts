import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { noopLogger } from "@octopii/common";
import type { Connection, Stream } from "@octopii/interfaces";
import { systemClock } from "@octopii/system";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { createQuicTransport, type QuicTransportOptions } from "../src/index.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import type { QuicTransportDependencies } from "../src/quic-transport.ts";
import { getPort } from "./plain-socket.ts";
import { RawClient } from "./raw-client.ts";
import {
  createNodes,
  echo,
  getNodeOptions,
  pattern,
  readAll,
  text,
  toText,
  until,
} from "./support.ts";

const nodes = createNodes();
const toClose: (() => unknown)[] = [];
const mebibyte = 1024 * 1024;
/** How long the garbage flood lasts: a second normally, a minute in the long test run. */
const garbageMs = process.env.OCTOPII_TEST_LONG === undefined ? 1_000 : 60_000;

afterEach(async () => {
  for (const close of toClose.splice(0).reverse()) await close();
});

async function serving(options: Partial<QuicTransportOptions> = {}) {
  const { address } = await (await nodes.node(1, options)).listen({
    address: "127.0.0.1:0",
    onConnection: echo,
  });
  return { address, port: getPort(address) };
}

/** Checks that a legitimate node can connect and get a response. */
async function expectService(address: string, id = 2): Promise<void> {
  const legitimate = await nodes.node(id, { connectTimeoutMs: 10_000 });
  const connection = await legitimate.connect(address);
  const stream = connection.openStream("p");
  stream.write(text("served"));
  stream.end();
  expect(toText(await readAll(stream))).toBe("served");
  await legitimate.close();
}

async function udpSocket(): Promise<Socket> {
  const socket = createSocket("udp4");
  socket.bind(0, "127.0.0.1");
  await once(socket, "listening");
  toClose.push(() => socket.close());
  return socket;
}

setFlagsFromString("--expose-gc");
const collectGarbage: (options?: object) => void = runInNewContext("gc");

// After an ordinary collection, Node.js 26 keeps the freed pages resident in a pool outside the
// heap. The garbage of earlier tests in this process would then count as a test's own growth. A
// last-resort collection returns those pages to the operating system.
beforeEach(() => collectGarbage({ type: "major", execution: "sync", flavor: "last-resort" }));

/**
 * Returns the resident memory outside V8's heap plus the live objects in it. The heap's garbage and
 * free space are left out, because they vary by about 50 MiB with the timing of collections.
 */
function residentBytes(): number {
  // Read before the collection, whose freed pages leave the heap at once but stay resident a while.
  const outsideHeapBytes = process.memoryUsage.rss() - getHeapStatistics().total_physical_size;
  collectGarbage();
  return outsideHeapBytes + getHeapStatistics().used_heap_size;
}

/**
 * Sockets that receive only Retry packets, so each dial leaves a half-open handshake on the server.
 */
const retryOnly: QuicTransportDependencies = {
  sockets: {
    ...nodeUdpSockets,
    open: (options) =>
      nodeUdpSockets.open({
        ...options,
        onDatagram: (datagram, host, port) => {
          if (((datagram[0] ?? 0) & 0xf0) === 0xf0) options.onDatagram(datagram, host, port);
        },
      }),
  },
};

describe("a QUIC listener under attack", () => {
  it("responds to an Initial flood with Retry packets and keeps no state", async () => {
    const { address, port } = await serving();
    const initial = pattern(1_200);
    initial.set([0xc3, 0, 0, 0, 1, 8, 1, 2, 3, 4, 5, 6, 7, 8, 8, 8, 7, 6, 5, 4, 3, 2, 1, 0]);
    const socket = await udpSocket();
    let retries = 0;
    socket.on("message", (response) => {
      if (((response[0] ?? 0) & 0xf0) === 0xf0) retries += 1;
    });
    const before = residentBytes();
    for (let i = 0; i < 20_000; i += 1) {
      initial.set([i >> 8, i], 6);
      socket.send(initial, port, "127.0.0.1");
      if (i % 100 === 99) await new Promise((resolve) => setImmediate(resolve));
    }
    await expectService(address);
    expect(retries).toBeGreaterThan(100);
    expect(residentBytes() - before).toBeLessThan(64 * mebibyte);
  });

  it("limits half-open handshakes and still serves legitimate peers", async () => {
    const { address } = await serving({ maxPendingHandshakes: 8, handshakeTimeoutMs: 300 });
    const attackers = await Promise.all(
      Array.from({ length: 4 }, (_, i) => nodes.node(10 + i, {}, retryOnly)),
    );
    const before = residentBytes();
    const dials = attackers.flatMap((attacker) =>
      Array.from({ length: 50 }, () =>
        attacker.connect(address, { timeoutMs: 1_500 }).catch((error: unknown) => error),
      ),
    );
    await expectService(address);
    await Promise.all(dials);
    expect(residentBytes() - before).toBeLessThan(96 * mebibyte);
    await expectService(address, 3);
  });

  it("ignores a host for the rest of a second in which 100 of its handshakes failed", async () => {
    let now = 0;
    let evicted = 0;
    const debug = (_: object, message: string): void => {
      if (message.startsWith("Oldest handshake dropped")) evicted += 1;
    };
    const server = await nodes.node(
      1,
      { maxPendingHandshakes: 1 },
      { clock: { ...systemClock, now: () => now }, logger: { ...noopLogger, debug } },
    );
    const { address } = await server.listen({ address: "127.0.0.1:0", onConnection: echo });
    const attacker = await nodes.node(10, {}, retryOnly);
    const dial = (timeoutMs: number) => attacker.connect(address, { timeoutMs }).catch(() => null);
    while (evicted < 100) await Promise.all(Array.from({ length: 40 }, () => dial(200)));
    await dial(200);
    expect(evicted).toBe(100);
    now = 1_000;
    await expectService(address);
  });

  it("warns once about a host whose handshakes keep exceeding the size limit", async () => {
    const levels: string[] = [];
    const record = (level: string) => (fields: object) => {
      if (JSON.stringify(fields).includes("before authenticating")) levels.push(level);
    };
    const logger = { ...noopLogger, warn: record("warn"), debug: record("debug") };
    const server = await nodes.node(1, {}, { logger });
    const { address } = await server.listen({ address: "127.0.0.1:0", onConnection: echo });
    const open: typeof nodeUdpSockets.open = async (options) => {
      const socket = await (retryOnly.sockets ?? nodeUdpSockets).open(options);
      const send = socket.send.bind(socket);
      socket.send = (buffer, ...rest) => {
        for (let i = 0; i < 60; i += 1) send(buffer.slice(), ...rest);
      };
      return socket;
    };
    const attacker = await nodes.node(10, {}, { sockets: { open } });
    while (levels.length < 3) await attacker.connect(address, { timeoutMs: 200 }).catch(() => null);
    expect(levels.slice(0, 3)).toEqual(["warn", "debug", "debug"]);
  });

  it("serves legitimate peers during a flood of garbage", async () => {
    const { address, port } = await serving();
    const socket = await udpSocket();
    const noise = pattern(64 * 1024, 9);
    let running = true;
    let sent = 0;
    const before = residentBytes();
    const flood = (async () => {
      while (running) {
        for (let i = 0; i < 32; i += 1) {
          const start = (sent * 97) % 60_000;
          socket.send(noise.subarray(start, start + 1_200 + (sent % 200)), port, "127.0.0.1");
          sent += 1;
        }
        await new Promise((resolve) => setImmediate(resolve));
      }
    })();
    const started = performance.now();
    let served = 0;
    // A busy machine sends little in that time, so the flood also has a minimum size.
    while (performance.now() - started < garbageMs || sent <= 1_000) {
      await expectService(address, 2 + (served % 3));
      served += 1;
    }
    running = false;
    await flood;
    expect(residentBytes() - before).toBeLessThan(96 * mebibyte);
  }, 120_000);

  it("survives a storm of short-lived connections", async () => {
    const { address } = await serving();
    const storming = await nodes.node(5);
    let before = 0;
    for (let round = 0; round < 6; round += 1) {
      // The engine's allocator keeps the memory from the first round and reuses it.
      if (round === 1) before = residentBytes();
      const connections = await Promise.all(
        Array.from({ length: 30 }, () => storming.connect(address)),
      );
      for (const connection of connections) connection.close(0, "");
      await Promise.all(connections.map(({ closed }) => closed));
    }
    expect(residentBytes() - before).toBeLessThan(96 * mebibyte);
    await expectService(address);
  });

  it("serves other peers while one trickles bytes on many streams", async () => {
    const { address } = await serving();
    const slow = await (await nodes.node(6)).connect(address);
    const streams = Array.from({ length: 200 }, () => slow.openStream("slow"));
    const before = residentBytes();
    // Each round waits for the previous echo. On a busy machine a fixed rate would become a flood.
    const pace = slow.openStream("slow");
    const round = (): void => {
      for (const stream of [...streams, pace]) stream.write(Uint8Array.of(1));
    };
    round();
    const drip = setInterval(() => {
      if (pace.read() !== null) round();
    }, 20);
    toClose.push(() => clearInterval(drip));
    for (const id of [2, 3, 4]) await expectService(address, id);
    expect(residentBytes() - before).toBeLessThan(64 * mebibyte);
    clearInterval(drip);
    for (const stream of streams) stream.end();
    for (const stream of streams) expect((await readAll(stream)).length).toBeGreaterThan(0);
  });

  it("bounds the memory for single bytes sent to an unread stream", async () => {
    const held: Stream[] = [];
    const server = await nodes.node(1);
    const onConnection = (connection: Connection): void => {
      echo(connection);
      const response = connection.onStream;
      connection.onStream = (stream) =>
        void (stream.protocol === "a" ? held.push(stream) : response?.(stream));
    };
    const { address } = await server.listen({ address: "127.0.0.1:0", onConnection });
    const client = await RawClient.open(
      address,
      (await getNodeOptions(nodes.cluster, 9)).credentials,
    );
    toClose.push(() => client.stop());
    client.send(2, [1, 1, 10, 10]);
    client.send(0, [1, 1, 97]);
    await until(() => held.length === 1);
    const before = residentBytes();
    const pieces = 20_000;
    for (let sent = 0; sent < pieces;) {
      // Each byte gets its own packet, which the engine stores separately.
      const taken = client.engine.streamSend(0, Uint8Array.of(7), false);
      client.pump();
      if (taken > 0) sent += taken;
      if (taken <= 0 || sent % 50 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await expectService(address);
    // Measured: about 250 bytes per piece for both ends together. security.md has the worst case.
    expect(residentBytes() - before).toBeLessThan(48 * mebibyte);
    let read = 0;
    await until(() => {
      for (let bytes = held[0]?.read() ?? null; bytes !== null; bytes = held[0]?.read() ?? null)
        read += bytes.length;
      return read >= pieces;
    });
    expect(read).toBe(pieces);
  });

  it("times out a dialer whose handshake is too slow", async () => {
    const { address } = await serving({ handshakeTimeoutMs: 300, maxPendingHandshakes: 4 });
    // A delay of 500 ms per datagram is within the idle timeout but exceeds the handshake timeout.
    const late: QuicTransportDependencies = {
      sockets: {
        ...nodeUdpSockets,
        open: async (options) => {
          const socket = await nodeUdpSockets.open(options);
          const send: typeof socket.send = (buffer, length, host, port) => {
            const copy = buffer.slice(0, length);
            socket.release(buffer);
            setTimeout(() => {
              const again = socket.acquire();
              again?.set(copy);
              if (again !== null) socket.send(again, length, host, port);
            }, 500).unref();
          };
          return {
            host: socket.host,
            port: socket.port,
            send,
            acquire: () => socket.acquire(),
            release: (b) => socket.release(b),
            close: () => socket.close(),
          };
        },
      },
    };
    const slow = await nodes.node(7, { connectTimeoutMs: 2_500 }, late);
    const dials = Array.from({ length: 8 }, () =>
      slow.connect(address).then(
        () => "connected",
        () => "failed",
      ),
    );
    await expectService(address, 2);
    expect(await Promise.all(dials)).toEqual(Array.from({ length: 8 }, () => "failed"));
    await expectService(address, 3);
  });

  it("buffers no more than the flow control windows for unread streams", async () => {
    const held: Stream[] = [];
    const server = await nodes.node(1, {
      streamWindowBytes: 64 * 1024,
      connectionWindowBytes: mebibyte,
    });
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => {
        connection.onStream = (stream) => held.push(stream);
      },
    });
    const client = createQuicTransport({
      ...(await getNodeOptions(nodes.cluster, 2)),
      sendBufferBytes: 64 * 1024,
    });
    toClose.push(() => client.close());
    const connection = await client.connect(address);
    const before = residentBytes();
    const piece = new Uint8Array(16 * 1024);
    const streams = Array.from({ length: 100 }, () => connection.openStream("unread"));
    for (const stream of streams) while (stream.write(piece));
    await until(() => held.length > 10);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(residentBytes() - before).toBeLessThan(96 * mebibyte);
    // The window is per connection, so another peer is not affected.
    const other = await (await nodes.node(3)).connect(address);
    other.openStream("mine").write(text("x"));
    await until(() => held.some(({ protocol }) => protocol === "mine"));
  });

  it("buffers no more than sendBufferBytes while waiting for credit", async () => {
    const accepted: Connection[] = [];
    const server = await nodes.node(1, { sendBufferBytes: 65_536 });
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => accepted.push(connection),
    });
    const client = await RawClient.open(
      address,
      (await getNodeOptions(nodes.cluster, 9)).credentials,
    );
    toClose.push(() => client.stop());
    // The control stream grants no stream credit.
    client.send(2, [1, 1, 0, 0]);
    await until(() => accepted.length === 1);
    const stream = accepted[0]?.openStream("starved");
    let taken = 0;
    while (stream?.write(new Uint8Array(16_384)) === true) taken += 16_384;
    expect(taken).toBeLessThanOrEqual(65_536);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(client.engine.readableStreams()).toEqual([3]);
    await expectService((await serving()).address, 3);
  });

  it("treats send errors as packet loss", async () => {
    let sends = 0;
    const failing: QuicTransportDependencies = {
      sockets: {
        ...nodeUdpSockets,
        open: async (options) => {
          const socket = await nodeUdpSockets.open(options);
          const send: typeof socket.send = (buffer, length, host, port) => {
            sends += 1;
            // Ports 0 and 65536 are invalid, so these sends fail.
            if (sends % 4 === 0) socket.send(buffer, length, host, sends % 8 === 0 ? 0 : 65_536);
            else socket.send(buffer, length, host, port);
          };
          return {
            host: socket.host,
            port: socket.port,
            send,
            acquire: () => socket.acquire(),
            release: (b) => socket.release(b),
            close: () => socket.close(),
          };
        },
      },
    };
    const { address } = await serving();
    const dialer = await nodes.node(2, { connectTimeoutMs: 20_000 }, failing);
    const connection = await dialer.connect(address);
    const stream = connection.openStream("p");
    stream.write(pattern(200_000));
    stream.end();
    expect(Buffer.compare(await readAll(stream), pattern(200_000))).toBe(0);
    expect(sends).toBeGreaterThan(20);
  });
});

import { once } from "node:events";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Connection, Scheduler, Stream } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { createTcpTransport, type TcpTransportOptions } from "../src/index.ts";
import { encodeHello, encodeOpen, frameTypes } from "../src/wire/frame.ts";
import { frame, parseTarget, RawPeer } from "./raw-peer.ts";
import {
  type Cluster,
  collectingLogger,
  createCluster,
  echo,
  getNodeOptions,
  readAll,
  steadyTime,
  text,
  toText,
  until,
} from "./support.ts";

let cluster: Cluster;
const logger = collectingLogger();
const toClose: (() => unknown)[] = [];
const mebibyte = 1024 * 1024;

beforeAll(async () => {
  cluster = await createCluster();
});

afterEach(async () => {
  for (const close of toClose.splice(0).reverse()) await close();
  expect(logger.errors).toEqual([]);
});

/** A scheduler whose timers of exactly `heldMs` fire only when the test calls `expire()`. */
function holdTimers(heldMs: number): { scheduler: Scheduler; expire: () => void } {
  const held = new Set<() => void>();
  const setTimer: Scheduler["setTimer"] = (delayMs, callback) => {
    if (delayMs !== heldMs) return systemScheduler.setTimer(delayMs, callback);
    held.add(callback);
    return { cancel: () => void held.delete(callback) };
  };
  const expire = (): void => {
    for (const callback of held) if (held.delete(callback)) callback();
  };
  return { scheduler: { ...systemScheduler, setTimer }, expire };
}

async function listening(
  options: Partial<TcpTransportOptions> = {},
  scheduler: Scheduler = steadyTime.scheduler,
) {
  const server = createTcpTransport(
    { ...(await getNodeOptions(cluster, 1)), ...options },
    { ...steadyTime, logger, scheduler },
  );
  toClose.push(() => server.close());
  const accepted: Connection[] = [];
  const { address } = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      accepted.push(connection);
      echo(connection);
    },
  });
  return { address, accepted };
}

/** Checks that a legitimate node can connect and get a response. */
async function expectService(address: string): Promise<void> {
  const legitimate = createTcpTransport(await getNodeOptions(cluster, 2), { logger });
  const connection = await legitimate.connect(address);
  const stream = connection.openStream("p");
  stream.write(text("served"));
  stream.end();
  expect(toText(await readAll(stream))).toBe("served");
  await legitimate.close();
}

function plainSocket(address: string): Socket {
  const { host, port } = parseTarget(address);
  const socket = connectTcp(port, host);
  socket.on("error", () => undefined);
  socket.resume();
  toClose.push(() => socket.destroy());
  return socket;
}

/** Heap size depends on garbage collection, but buffer allocations show here immediately. */
const externalBytes = () => process.memoryUsage().external;

describe("a TCP listener under attack", () => {
  it("drops a storm of unauthenticated connections, then serves a legitimate peer", async () => {
    const { address, accepted } = await listening({
      maxPendingHandshakes: 16,
      handshakeTimeoutMs: 1_000,
    });
    const sockets = Array.from({ length: 400 }, () => plainSocket(address));
    await until(() => sockets.filter(({ closed }) => closed).length >= 300);
    await until(() => sockets.every(({ closed }) => closed));
    expect(accepted).toEqual([]);
    await expectService(address);
  });

  it("serves legitimate peers while idle attackers keep reconnecting", async () => {
    const { address } = await listening({ maxPendingHandshakes: 16 });
    let attempts = 0;
    let running = true;
    const come = (): void => {
      if (!running) return;
      attempts += 1;
      plainSocket(address).once("close", () => setTimeout(come, 20));
    };
    for (let i = 0; i < 40; i += 1) come();
    await until(() => attempts > 60);
    for (let i = 0; i < 5; i += 1) await expectService(address);
    running = false;
    expect(attempts).toBeGreaterThan(100);
  });

  it("keeps a handshake that has begun, however many silent peers arrive", async () => {
    const { address, accepted } = await listening({ maxPendingHandshakes: 4 });
    // The TLS handshake completes, but the listener still waits for the peer's hello.
    const slow = await RawPeer.open(address, (await getNodeOptions(cluster, 9)).credentials);
    toClose.push(() => slow.destroy());
    const silent = Array.from({ length: 20 }, () => plainSocket(address));
    await until(() => silent.filter(({ closed }) => closed).length >= 17);
    expect(slow.socket.closed).toBe(false);
    expect(accepted).toEqual([]);
  });

  it("does not let rejected peers that stay connected use up maxConnections", async () => {
    // The timer that would close a rejected peer's socket never fires.
    const { scheduler } = holdTimers(1_000);
    const { address } = await listening({ maxPendingHandshakes: 2, maxConnections: 5 }, scheduler);
    for (let i = 0; i < 6; i += 1) {
      const { host, port } = parseTarget(address);
      const tcp = connectTcp({ host, port, allowHalfOpen: true }).on("error", () => undefined);
      const options = { socket: tcp, ALPNProtocols: ["octopii-tcp/1"], rejectUnauthorized: false };
      const socket = connectTls(options);
      toClose.push(() => socket.destroy());
      await once(socket, "data");
      socket.on("error", () => undefined);
    }
    await expectService(address);
  });

  it("drops a handshake with a long chain before it verifies the chain", async () => {
    const { address, accepted } = await listening();
    const { credentials } = await getNodeOptions(cluster, 9);
    const withCopies = (count: number) => ({
      ...credentials,
      certificate: `${credentials.certificate}\n`.repeat(count),
    });
    // The chain is valid, so a listener that verified it would send its hello.
    const long = await RawPeer.open(address, withCopies(60));
    await until(() => long.socket.closed || long.frames.length > 0);
    expect(long.frames).toEqual([]);
    const short = await RawPeer.handshake(address, withCopies(10));
    toClose.push(() => short.destroy());
    await until(() => accepted.length === 1);
  });

  it("does not lift the handshake's limits for an untrusted peer", async () => {
    // Each record may be a key update, which takes time and delivers no data.
    const { address } = await listening({}, holdTimers(1_000).scheduler);
    const tcp = connectTcp({ ...parseTarget(address), allowHalfOpen: true });
    tcp.on("error", () => undefined);
    const options = { socket: tcp, ALPNProtocols: ["octopii-tcp/1"], rejectUnauthorized: false };
    const socket = connectTls(options).on("error", () => undefined);
    toClose.push(() => socket.destroy());
    await once(socket, "secureConnect");
    await until(() => {
      if (socket.bytesWritten < mebibyte) socket.write(new Uint8Array(16_384));
      return socket.destroyed;
    });
  });

  it("accepts more data than a handshake may have right behind the handshake", async () => {
    const { address, accepted } = await listening();
    const { credentials } = await getNodeOptions(cluster, 9);
    const peer = await RawPeer.open(address, credentials);
    toClose.push(() => peer.destroy());
    const limits = { streamWindowBytes: 65_536, connectionWindowBytes: mebibyte, streams: 10 };
    const hello = encodeHello({ maxFrameBytes: 65_536, ...limits });
    const data = frame(frameTypes.data, 0, new Array<number>(40_000).fill(7));
    peer.send(Buffer.concat([hello, encodeOpen(0, "echo"), data]));
    await until(() => peer.bytesReceived >= 40_000);
    expect(accepted).toHaveLength(1);
  });

  it("bounds the memory for single bytes sent to an unread stream", async () => {
    const held: Stream[] = [];
    const server = createTcpTransport(
      { ...(await getNodeOptions(cluster, 1)), streamWindowBytes: 256 * 1024 },
      { logger },
    );
    toClose.push(() => server.close());
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => {
        connection.onStream = (stream) => held.push(stream);
      },
    });
    const { credentials } = await getNodeOptions(cluster, 9);
    const peer = await RawPeer.handshake(address, credentials);
    toClose.push(() => peer.destroy());
    peer.send(encodeOpen(0, "unread"));
    await until(() => held.length === 1);
    const before = process.memoryUsage().rss;
    const one = frame(frameTypes.data, 0, [7]);
    const thousand = new Uint8Array(one.length * 1_024);
    for (let i = 0; i < 1_024; i += 1) thousand.set(one, i * one.length);
    for (let i = 0; i < 256; i += 1) peer.send(thousand);
    let received = 0;
    await until(() => {
      for (let bytes = held[0]?.read() ?? null; bytes !== null; bytes = held[0]?.read() ?? null) {
        expect(bytes.every((byte) => byte === 7)).toBe(true);
        received += bytes.length;
        // The first reads return the data that was coalesced while unread.
        if (received < 200 * 1024) expect(bytes.length).toBeGreaterThan(1);
      }
      return received >= 256 * 1024;
    }, 20_000);
    expect(received).toBe(256 * 1024);
    expect(process.memoryUsage().rss - before).toBeLessThan(64 * mebibyte);
  });

  it("times out peers that trickle their handshake", async () => {
    const { address, accepted } = await listening({ handshakeTimeoutMs: 300 });
    const sockets = Array.from({ length: 20 }, () => plainSocket(address));
    const hello = [22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3, 0, 0, 0, 0];
    let at = 0;
    const drip = setInterval(() => {
      for (const socket of sockets)
        if (!socket.destroyed) socket.write(Uint8Array.of(hello[at % hello.length] ?? 0));
      at += 1;
    }, 30);
    toClose.push(() => clearInterval(drip));
    await expectService(address);
    await until(() => sockets.every(({ closed }) => closed));
    expect(accepted).toHaveLength(1);
  });

  it("times out peers that complete TLS but send no hello", async () => {
    // On a busy machine a real timer could fire during TLS, when no close frame can be sent.
    const { scheduler, expire } = holdTimers(300);
    const { address, accepted } = await listening({ handshakeTimeoutMs: 300 }, scheduler);
    const { credentials } = await getNodeOptions(cluster, 9);
    const peers = await Promise.all(
      Array.from({ length: 10 }, () => RawPeer.open(address, credentials)),
    );
    for (const peer of peers) toClose.push(() => peer.destroy());
    await until(() => peers.every((peer) => peer.frames.includes("hello")), 20_000);
    expire();
    await Promise.all(peers.map((peer) => peer.close()));
    expect(accepted).toEqual([]);
  });

  it("buffers no more than the flow control windows for unread streams", async () => {
    const [streamWindowBytes, connectionWindowBytes] = [256 * 1024, mebibyte];
    const held: Stream[] = [];
    const server = createTcpTransport(
      { ...(await getNodeOptions(cluster, 1)), streamWindowBytes, connectionWindowBytes },
      { logger },
    );
    toClose.push(() => server.close());
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => {
        connection.onStream = (stream) => held.push(stream);
      },
    });
    const before = externalBytes();
    const client = createTcpTransport(
      { ...(await getNodeOptions(cluster, 2)), sendBufferBytes: 65_536 },
      { logger },
    );
    toClose.push(() => client.close());
    const piece = new Uint8Array(65_536);
    const connection = await client.connect(address);
    for (let i = 0; i < 200; i += 1) {
      const stream = connection.openStream("unread");
      while (stream.write(piece));
    }
    await until(() => held.length === 200);
    await new Promise((resolve) => setTimeout(resolve, 100));
    // 1 MiB for the connection window, plus the socket buffers, the pool and TLS.
    expect(externalBytes() - before).toBeLessThan(24 * mebibyte);
    const { address: other } = await listening();
    await expectService(other);
  });

  it("buffers no more than sendBufferBytes while waiting for credit", async () => {
    const server = createTcpTransport(
      { ...(await getNodeOptions(cluster, 1)), sendBufferBytes: 65_536 },
      { logger },
    );
    toClose.push(() => server.close());
    const accepted: Connection[] = [];
    const { address } = await server.listen({
      address: "127.0.0.1:0",
      onConnection: (connection) => accepted.push(connection),
    });
    const { credentials } = await getNodeOptions(cluster, 9);
    const peer = await RawPeer.handshake(address, credentials, {
      streamWindowBytes: 0,
      connectionWindowBytes: 0,
    });
    toClose.push(() => peer.destroy());
    await until(() => accepted.length === 1);
    const stream = accepted[0]?.openStream("starved");
    let taken = 0;
    while (stream?.write(new Uint8Array(16_384)) === true) taken += 16_384;
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(taken).toBeLessThanOrEqual(65_536);
    expect(peer.bytesReceived).toBe(0);
    await expectService((await listening()).address);
  });

  it("serves other peers while one trickles a large frame", async () => {
    const { address } = await listening();
    const { credentials } = await getNodeOptions(cluster, 9);
    const peer = await RawPeer.handshake(address, credentials);
    toClose.push(() => peer.destroy());
    const before = externalBytes();
    peer.send(encodeOpen(0, "slow"), frame(frameTypes.data, 0, [1], 65_536));
    const drip = setInterval(() => peer.send(Uint8Array.of(1)), 5);
    toClose.push(() => clearInterval(drip));
    await expectService(address);
    expect(externalBytes() - before).toBeLessThan(8 * mebibyte);
    expect(peer.closed).toBeNull();
  });
});

import { monitorEventLoopDelay } from "node:perf_hooks";
import type { Connection } from "@octopii/interfaces";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createQuicTransport, type QuicTransportOptions } from "../src/index.ts";
import { type Faults, faultySockets } from "./faulty-sockets.ts";
import {
  type Cluster,
  connectPair,
  createCluster,
  echo,
  getNodeOptions,
  nextStream,
  type Pair,
  pattern,
  readAll,
  repeatIfStalled,
  text,
  toText,
  until,
  waitForClose,
  withSteadyTimeout,
  writeAll,
} from "./support.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await createCluster();
});

const faults = { loss: 0.1, duplication: 0.05, delay: 0.1 };

/**
 * A pair whose network becomes lossy after the handshake, during which each loss costs a second or
 * more.
 */
async function badPair(
  seed: number,
  options: Partial<QuicTransportOptions> = {},
  worse: Partial<Faults> = {},
): Promise<Pair> {
  const network: Faults = { seed, loss: 0 };
  const pair = await connectPair(cluster, {
    options: { idleTimeoutMs: 60_000, ...options },
    dependencies: { sockets: faultySockets(network) },
  });
  Object.assign(network, faults, worse);
  return pair;
}

describe("a lost CONNECTION_CLOSE", () => {
  it("is retransmitted even if the congestion window was full", async () => {
    const network: Faults = { seed: 9, loss: 0 };
    const pair = await connectPair(cluster, { dependencies: { sockets: faultySockets(network) } });
    pair.dialer.openStream("bulk").write(pattern(2 * 1024 * 1024));
    await new Promise((resolve) => setTimeout(resolve, 5));
    network.loss = 1;
    await new Promise((resolve) => setTimeout(resolve, 20));
    pair.dialer.close(7, "enough");
    await new Promise((resolve) => setTimeout(resolve, 100));
    network.loss = 0;
    // Long before the idle timeout of 10 s.
    const close = await withSteadyTimeout(pair.acceptor.closed, 3_000);
    expect(close).toMatchObject({ by: "remote", code: 7, reason: "enough" });
    await pair.close();
  });
});

describe("QUIC over a lossy network", () => {
  // These tests mostly wait for retransmissions, so they wait together.
  it.concurrent.each([1, 2, 3])("delivers a large stream intact, seed %i", async (seed) => {
    const pair = await badPair(seed);
    const arriving = nextStream(pair.acceptor);
    const stream = pair.dialer.openStream("bulk", { unidirectional: true });
    const bytes = pattern(2 * 1024 * 1024, seed);
    const received = arriving.then(readAll);
    await writeAll(
      stream,
      Array.from({ length: 64 }, (_, i) => bytes.subarray(i * 32_768, (i + 1) * 32_768)),
    );
    expect(Buffer.compare(await received, bytes)).toBe(0);
    await pair.close();
    expect(pair.logger.errors).toEqual([]);
  });

  it.concurrent.each([4, 5])(
    "completes every call despite lost stream starts and ends, seed %i",
    async (seed) => {
      const pair = await badPair(seed, { maxIncomingStreams: 16 });
      echo(pair.acceptor);
      const responses = await Promise.all(
        Array.from({ length: 400 }, async (_, i) => {
          const stream = pair.dialer.openStream("p");
          stream.write(text(`call ${i}`));
          stream.end();
          return toText(await readAll(stream));
        }),
      );
      expect(responses).toEqual(Array.from({ length: 400 }, (_, i) => `call ${i}`));
      await until(() => pair.acceptor.stats().openStreams === 0);
      await pair.close();
      expect(pair.logger.errors).toEqual([]);
    },
  );

  it.concurrent.each([6, 7])("delivers every reset and stop, seed %i", async (seed) => {
    const pair = await badPair(seed, { maxIncomingStreams: 16 });
    const codes: (number | undefined)[] = [];
    let arrivals = 0;
    pair.acceptor.onStream = (stream) => {
      arrivals++;
      stream.onReadable = () => {
        while (stream.read() !== null);
      };
      stream.onClose = ({ error }) => codes.push(error?.code);
    };
    const streams = Array.from({ length: 100 }, () => pair.dialer.openStream("p"));
    for (const stream of streams) stream.write(new Uint8Array(5_000));
    // A reset ends the retransmissions, so a stream whose start was lost never arrives. The resets
    // therefore wait until the acceptor has a stream to which it must deliver one.
    await until(() => arrivals > 0);
    const closes = streams.map((stream, i) => {
      setTimeout(() => {
        stream.stop(i);
        stream.reset(i);
      }, i);
      return waitForClose(stream);
    });
    await Promise.all(closes);
    await until(() => pair.acceptor.stats().openStreams === 0 && codes.length === arrivals);
    expect(codes.length).toBeGreaterThan(0);
    for (const code of codes) expect(code).toBeTypeOf("number");
    await pair.close();
    expect(pair.logger.errors).toEqual([]);
  });

  it("does not overestimate the round-trip time", async () => {
    for (const seed of [1, 2, 3]) {
      const pair = await badPair(seed, {}, { loss: 0.3, delay: 0.5 });
      const received = nextStream(pair.acceptor).then(readAll);
      const roundTrips: number[] = [];
      const delays = monitorEventLoopDelay();
      delays.enable();
      const looking = setInterval(() => roundTrips.push(pair.dialer.stats().roundTripMs ?? 0), 10);
      await writeAll(pair.dialer.openStream("bulk", { unidirectional: true }), [
        pattern(500_000, seed),
      ]);
      await received;
      clearInterval(looking);
      delays.disable();
      await pair.close();
      // Datagrams take at most 3 ms. With an estimate of seconds, each loss would cost seconds.
      // A round trip also takes four turns of the event loop, which a busy machine prolongs.
      const longestTurnMs = delays.max / 1e6;
      const median = roundTrips.sort((a, b) => a - b)[roundTrips.length >> 1] ?? 0;
      expect(median).toBeLessThan(50 + 4 * longestTurnMs);
    }
  });

  it("completes the handshake", async () => {
    const options = { connectTimeoutMs: 30_000, handshakeTimeoutMs: 30_000 };
    const pair = await connectPair(cluster, {
      options,
      dependencies: { sockets: faultySockets({ seed: 8, ...faults, loss: 0.05 }) },
    });
    expect(pair.dialer.peer.nodeId).toBe(1);
    await pair.close();
  });

  it.each(["dialer", "acceptor"] as const)(
    "resends a lost close from the %s when the peer sends again",
    async (end) => {
      const network: Faults = { seed: 1, loss: 0 };
      const pair = await connectPair(cluster, {
        options: { idleTimeoutMs: 60_000 },
        dependencies: { sockets: faultySockets(network) },
      });
      const [closer, peer] =
        end === "dialer" ? [pair.dialer, pair.acceptor] : [pair.acceptor, pair.dialer];
      network.loss = 1;
      closer.close(5, "lost");
      expect(await closer.closed).toEqual({ by: "local", code: 5, reason: "lost" });
      network.loss = 0;
      peer.openStream("probe").write(text("?"));
      expect(await peer.closed).toEqual({ by: "remote", code: 5, reason: "lost" });
      await pair.close();
    },
  );
});

describe("QUIC over a corrupting, slow or interrupted link", () => {
  it.concurrent.each([11, 12])(
    "survives 10% loss with reordering, duplication and corruption, seed %i",
    async (seed) => {
      const losses: boolean[] = [];
      // Only the 70% of the datagrams that are not reordered can be lost.
      const pair = await badPair(
        seed,
        {},
        {
          loss: 0.1 / 0.7,
          delay: 0.3,
          duplication: 0.02,
          corruption: 0.01,
          onSend: (isLost) => losses.push(isLost),
        },
      );
      const bytes = pattern(1024 * 1024, seed);
      const received = nextStream(pair.acceptor).then(readAll);
      const pieces = Array.from({ length: 64 }, (_, i) =>
        bytes.subarray(i * 16_384, (i + 1) * 16_384),
      );
      await writeAll(pair.dialer.openStream("bulk", { unidirectional: true }), pieces);
      expect(Buffer.compare(await received, bytes)).toBe(0);
      expect(losses.filter(Boolean).length / losses.length).toBeGreaterThan(0.05);
      await pair.close();
    },
  );

  it.each([0, 10])(
    "delivers a close on a slow link %i datagrams after a large write",
    async (datagrams) => {
      let sent = 0;
      const sockets = faultySockets({ seed: 1, loss: 0, latencyMs: 200, onSend: () => sent++ });
      const make = async (id: number) =>
        createQuicTransport(await getNodeOptions(cluster, id), { sockets });
      const [server, client] = await Promise.all([make(1), make(2)]);
      const accepted: Connection[] = [];
      const { address } = await server.listen({
        address: "127.0.0.1:0",
        onConnection: (connection) => accepted.push(connection),
      });
      const dialer = await client.connect(address);
      const before = sent;
      dialer.openStream("bulk").write(pattern(1024 * 1024));
      if (datagrams > 0) await until(() => sent >= before + datagrams);
      dialer.close(7, "enough");
      await until(() => accepted.length === 1);
      const close = await withSteadyTimeout((accepted[0] as Connection).closed, 4_000);
      expect(close).toMatchObject({ by: "remote", code: 7, reason: "enough" });
      await Promise.all([client.close(), server.close()]);
    },
  );

  it("survives a short outage and times out on a long one", () =>
    repeatIfStalled(300, async () => {
      const fromServer: Faults = { seed: 1, loss: 0 };
      const fromClient: Faults = { seed: 2, loss: 0 };
      const make = async (id: number, network: Faults) =>
        createQuicTransport(
          { ...(await getNodeOptions(cluster, id)), idleTimeoutMs: 1_500 },
          { sockets: faultySockets(network) },
        );
      const [server, client] = await Promise.all([make(1, fromServer), make(2, fromClient)]);
      const { address } = await server.listen({ address: "127.0.0.1:0", onConnection: echo });
      onTestFinished(async () => {
        await Promise.all([client.close(), server.close()]);
      });
      const dialer = await client.connect(address);
      const stream = dialer.openStream("p");
      for (const network of [fromServer, fromClient]) network.loss = 1;
      stream.write(text("through the gap"));
      // The outage takes real time, because the QUIC engine reads the OS clock.
      await new Promise((resolve) => setTimeout(resolve, 500));
      for (const network of [fromServer, fromClient]) network.loss = 0;
      stream.end();
      expect(toText(await readAll(stream))).toBe("through the gap");
      fromServer.loss = 1;
      expect(await dialer.closed).toMatchObject({ by: "timeout" });
    }));
});

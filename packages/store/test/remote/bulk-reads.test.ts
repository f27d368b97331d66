import type { Connection, Transport } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { asClient, getSystem, startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { connect, defineStore } from "../../src/index.js";
import { type Counter, startCounter } from "./support.js";

const mebibyte = 1024 * 1024;

/** Starts a store that records how many queries its leader runs in each turn. */
async function startRecording() {
  const runsByTurn: number[] = [];
  let lastEvent = 0;
  const definition = defineStore({
    name: "blobs",
    queries: {
      zeros(_context, bytes: number): Uint8Array {
        const { events } = cluster.world;
        runsByTurn.push(events === lastEvent ? (runsByTurn.pop() ?? 0) + 1 : 1);
        lastEvent = events;
        return new Uint8Array(bytes);
      },
    },
  });
  const cluster = await startCluster(definition);
  const { id } = cluster.leader().cluster;
  const connectClient = (name: string) => {
    const host = cluster.world.process(name, { identity: asClient() });
    return connect<typeof definition>({ addresses: [`n${id}:7000`] }, getSystem(host));
  };
  return { ...cluster, runsByTurn, connectClient };
}

describe("large reads", () => {
  it.each([0.6 * 1_000_000, mebibyte])("of %d bytes in one batch run once each", async (bytes) => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const { queries } = connectClient("client");
    await run(Promise.all(Array.from({ length: 4 }, () => queries.zeros(bytes))));
    expect(runsByTurn.reduce((sum, runs) => sum + runs)).toBe(4);
  });

  it("of many clients run in separate turns", async () => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const clients = ["a", "b", "c", "d", "e", "f"].map(connectClient);
    const readAll = (bytes: number) =>
      run(Promise.all(clients.map(({ queries }) => queries.zeros(bytes))));
    await readAll(0);
    runsByTurn.length = 0;
    await readAll(mebibyte);
    expect(runsByTurn).toEqual([1, 1, 1, 1, 1, 1]);
  });

  it("of the node itself run in separate turns, even without a read barrier", async () => {
    const { run, runsByTurn, leader } = await startRecording();
    const read = () => leader().queries.zeros(mebibyte, { consistency: "stale" });
    await run(Promise.all([read(), read(), read()]));
    expect(runsByTurn).toEqual([1, 1, 1]);
  });

  it("in many batches run once each, in separate turns, and beyond the RPC queue", async () => {
    const { run, runsByTurn, connectClient } = await startRecording();
    const { queries } = connectClient("client");
    // Calls with different timeouts are not batched together.
    const read = async (index: number) =>
      (await queries.zeros(2 * mebibyte, { timeoutMs: 60_000 + index })).length;
    const lengths = await run(Promise.all(Array.from({ length: 40 }, (_, index) => read(index))));
    expect(lengths).toEqual(Array(40).fill(2 * mebibyte));
    expect(runsByTurn).toEqual(Array(40).fill(1));
  });
});

describe("a client with both transports", () => {
  async function start(seed = 1, knowsAll = false) {
    const cluster = await startCounter({ seed });
    const host = cluster.createHost(asClient());
    const second = host.createTransport({});
    const tcp = { dials: 0, isBlocked: false, open: new Set<Connection>() };
    const dial: Transport["connect"] = async (address, options) => {
      tcp.dials++;
      const connection = await second.connect(tcp.isBlocked ? "n1:1" : address, options);
      tcp.open.add(connection);
      void connection.closed.then(() => tcp.open.delete(connection));
      return connection;
    };
    const wrap = (inner: Transport, connect = inner.connect.bind(inner)): Transport => ({
      listen: inner.listen.bind(inner),
      close: inner.close.bind(inner),
      connect,
    });
    const client = connect<Counter>(
      { addresses: (knowsAll ? [1, 2, 3] : [cluster.leader.id]).map((id) => `n${id}:7000`) },
      { ...getSystem(host), transport: { ...wrap(host.transport), tcp: wrap(second, dial) } },
    );
    const read = async (bytes: number) => {
      expect(await cluster.run(client.queries.zeros(bytes))).toHaveLength(bytes);
      await cluster.world.runFor(100);
    };
    return { ...cluster, client, tcp, read };
  }

  it("reads over TCP once a response was large", async () => {
    const { tcp, read } = await start();
    await read(1_000);
    expect(tcp.dials).toBe(0);
    await read(100_000);
    await read(100_000);
    const received = [...tcp.open].map((connection) => connection.stats().bytesReceived);
    expect(received.map((bytes) => Math.floor(bytes / 100_000))).toEqual([1]);
  });

  it.each([1, 2, 3])("repeats a query on the next leader (seed %i)", async (seed) => {
    const { leader, read } = await start(seed, true);
    for (let i = 0; i < 5; i++) await read(100_000);
    leader.process.crash();
    await read(100_000);
  });

  it("reads without TCP while it is blocked, and dials it again later", async () => {
    const { world, run, client, tcp, read } = await start();
    await read(100_000);
    tcp.isBlocked = true;
    for (const connection of tcp.open) connection.close(0, "lost");
    await read(100_000);
    await world.runFor(10_000);
    await read(100_000);
    await read(100_000);
    expect(tcp.open.size).toBe(0);
    tcp.isBlocked = false;
    await world.runFor(10_000);
    await read(100_000);
    expect(tcp.open.size).toBe(1);
    await run(client.close());
    await world.runFor(100);
    expect(tcp.open.size).toBe(0);
  });
});

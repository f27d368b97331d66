import type { Connection, ConnectionClose, Stream } from "@octopii/interfaces";
import { describe, expect, test } from "vitest";
import { createSimulation, type SimulationOptions, type World } from "../../src/index.ts";

interface Harness {
  readonly world: World;
  readonly client: Connection;
  readonly server: Connection;
  readonly received: number[];
  readonly streams: Stream[];
}

/** Connects two processes. The server records every byte that it receives. */
async function connect(options: SimulationOptions): Promise<Harness> {
  const world = createSimulation({ transport: { idleTimeoutMs: 1_000 }, ...options });
  const received: number[] = [];
  const streams: Stream[] = [];
  const accepted = new Promise<Connection>((resolve) => {
    const onConnection = (connection: Connection): void => {
      connection.onStream = (stream) => {
        streams.push(stream);
        stream.onReadable = () => {
          for (let chunk = stream.read(); chunk !== null; chunk = stream.read())
            received.push(...chunk);
        };
      };
      resolve(connection);
    };
    void world.process("server").transport.listen({ address: "server:1", onConnection });
  });
  const client = await world.runUntilSettled(
    world.process("client").transport.connect("server:1", { timeoutMs: 60_000 }),
  );
  return { world, client, server: await world.runUntilSettled(accepted), received, streams };
}

/** Returns a function that gives the promise's value, or null while it is pending. */
function watch(closed: Promise<ConnectionClose>): () => ConnectionClose | null {
  let seen: ConnectionClose | null = null;
  void closed.then((close) => {
    seen = close;
  });
  return () => seen;
}

const numbers = Array.from({ length: 200 }, (_, index) => index);

describe("streams over a faulty network", () => {
  test("delivers all bytes in order despite loss, duplication and reordering", async () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const network = {
        minDelayMs: 1,
        meanDelayMs: 20,
        lossPerMillion: 300_000,
        duplicatePerMillion: 300_000,
      };
      const { world, client, received } = await connect({
        seed,
        network,
        transport: { idleTimeoutMs: 60_000 },
      });
      const stream = client.openStream("numbers");
      for (const number of numbers) {
        stream.write(new Uint8Array([number]));
        await world.runFor(1);
      }
      await world.runUntil(() => received.length === numbers.length, { withinMs: 60_000 });
      expect(received).toEqual(numbers);
    }
  });

  test("reorders different streams of one connection", async () => {
    const orders = new Set<string>();
    for (let seed = 0; seed < 20; seed += 1) {
      const { world, client, streams } = await connect({
        seed,
        network: { meanDelayMs: 50 },
        transport: { idleTimeoutMs: 60_000 },
      });
      for (const name of ["first", "second", "third"]) {
        client.openStream(name);
        await world.runFor(1);
      }
      await world.runUntil(() => streams.length === 3);
      orders.add(streams.map(({ protocol }) => protocol).join());
    }
    expect(orders.size).toBeGreaterThan(3);
  });

  test("delays data during a short partition", async () => {
    const { world, client, received } = await connect({ seed: 1 });
    const stream = client.openStream("numbers");
    stream.write(new Uint8Array([1]));
    await world.runFor(50);
    const partition = world.network.partition(["client"], ["server"]);
    stream.write(new Uint8Array([2]));
    await world.runFor(500);
    expect(received).toEqual([1]);
    partition.heal();
    await world.runFor(2_000);
    expect(received).toEqual([1, 2]);
    expect(client.stats().openStreams).toBe(1);
  });

  test("drops in-flight data and times out both ends during a long partition", async () => {
    const { world, client, server, received } = await connect({
      seed: 2,
      network: { minDelayMs: 20 },
    });
    const ends = [watch(client.closed), watch(server.closed)];
    const stream = client.openStream("numbers");
    const closes: unknown[] = [];
    stream.onClose = (close) => closes.push(close);
    stream.write(new Uint8Array([1]));
    await world.runFor(5);
    world.network.partition(["client"], ["server"]);
    await world.runFor(900);
    expect(ends.map((end) => end())).toEqual([null, null]);
    await world.runFor(600);
    expect(ends.map((end) => end()?.by)).toEqual(["timeout", "timeout"]);
    expect(closes).toEqual([{ error: { by: "connection", code: 0 } }]);
    expect(received).toEqual([]);
    world.network.heal();
    await world.runFor(5_000);
    expect(received).toEqual([]);
  });

  test("times out after a one-way cut, at the receiving end first", async () => {
    const { world, client, server } = await connect({ seed: 3 });
    const [clientEnd, serverEnd] = [watch(client.closed), watch(server.closed)];
    world.network.cut("client", "server");
    await world.runUntil(() => clientEnd() !== null || serverEnd() !== null);
    expect([clientEnd()?.by, serverEnd()?.by]).toEqual([undefined, "timeout"]);
    await world.runUntil(() => clientEnd() !== null, { withinMs: 3_000 });
    expect(clientEnd()?.by).toBe("timeout");
  });

  test("keeps idle connections open and measures their round-trip time", async () => {
    const { world, client, server } = await connect({
      seed: 4,
      network: { minDelayMs: 10, meanDelayMs: 0 },
    });
    const ends = [watch(client.closed), watch(server.closed)];
    await world.runFor(60_000);
    expect(ends.map((end) => end())).toEqual([null, null]);
    expect(client.stats().roundTripMs).toBeCloseTo(20, 0);
  });
});

describe("process failures", () => {
  test("detects a crashed peer only by the idle timeout", async () => {
    const { world, client, server } = await connect({ seed: 1 });
    const [clientEnd, serverEnd] = [watch(client.closed), watch(server.closed)];
    world.process("server").crash();
    await world.runFor(900);
    expect(clientEnd()).toBeNull();
    await world.runFor(10_000);
    expect(clientEnd()?.by).toBe("timeout");
    expect(serverEnd()).toBeNull();
  });

  test("lets a restarted process reuse its address, without old connections", async () => {
    const { world, client, received } = await connect({ seed: 2 });
    const restarted = world.process("server").restart();
    let accepted = 0;
    await world.runUntilSettled(
      restarted.transport.listen({ address: "server:1", onConnection: () => (accepted += 1) }),
    );
    client.openStream("numbers").write(new Uint8Array([1]));
    await world.runFor(500);
    expect([accepted, received.length]).toEqual([0, 0]);
    await world.runUntilSettled(world.process("client").transport.connect("server:1"));
    await world.runFor(10);
    expect(accepted).toBe(1);
  });

  test("retries connect until a late listener appears on a lossy network", async () => {
    for (let seed = 0; seed < 10; seed += 1) {
      const world = createSimulation({ seed, network: { lossPerMillion: 400_000 } });
      const connecting = world
        .process("client")
        .transport.connect("server:1", { timeoutMs: 60_000 });
      await world.runFor(1_000);
      let accepted = 0;
      await world
        .process("server")
        .transport.listen({ address: "server:1", onConnection: () => (accepted += 1) });
      const connection = await world.runUntilSettled(connecting);
      await world.runFor(2_000);
      expect(accepted).toBe(1);
      connection.close(0, "");
    }
  });

  test("times out connect in virtual time, and rejects invalid arguments", async () => {
    const world = createSimulation({ seed: 3 });
    const { transport } = world.process("client");
    await expect(
      world.runUntilSettled(transport.connect("server:1", { timeoutMs: 700 })),
    ).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_UNREACHABLE",
    });
    expect(world.now()).toBe(700);
    await expect(
      world.runUntilSettled(transport.connect("server:1", { timeoutMs: 0 })),
    ).rejects.toThrow(RangeError);
    await expect(world.runUntilSettled(transport.connect("no port"))).rejects.toMatchObject({
      code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
    });
    await expect(
      transport.listen({ address: "elsewhere:1", onConnection: () => undefined }),
    ).rejects.toThrow(/use client:1/);
  });

  test("keeps the connection if a paused peer resumes before the idle timeout", async () => {
    const { world, client, received } = await connect({ seed: 5 });
    const stream = client.openStream("numbers");
    world.process("server").pause();
    stream.write(new Uint8Array([7]));
    await world.runFor(600);
    expect(received).toEqual([]);
    world.process("server").resume();
    await world.runFor(200);
    expect(received).toEqual([7]);
    expect(client.stats().openStreams).toBe(1);
  });
});

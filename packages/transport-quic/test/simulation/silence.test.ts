import type { Connection, Stream } from "@octopii/interfaces";
import { createSimulation, type World } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { createQuicTransport, type QuicTransportDependencies } from "../../src/quic-transport.ts";
import { createCluster, getNodeOptions } from "../support.ts";
import { fakeEngine } from "./fake-engine.ts";
import { simulatedSockets } from "./simulated-sockets.ts";

const cluster = await createCluster("silence");
const options = await getNodeOptions(cluster, 1);

function create(world: World, name: string, overrides: QuicTransportDependencies = {}) {
  const { clock, scheduler, random, datagrams } = world.process(name);
  return createQuicTransport(options, {
    clock,
    scheduler,
    random,
    sockets: simulatedSockets(datagrams),
    resolveHost: async (host) => [{ host, family: 4 }],
    loadEngine: () => Promise.resolve(fakeEngine(clock)),
    ...overrides,
  });
}

it.each([100, 4_000, 7_000, 61_000])(
  "times out within idleTimeoutMs of a server's death after %i ms",
  async (idleMs) => {
    const world = createSimulation({ seed: 1 });
    const [server, client] = [create(world, "server"), create(world, "client")];
    const { address } = await world.runUntilSettled(
      server.listen({ address: "server:0", onConnection: () => undefined }),
    );
    const connection = await world.runUntilSettled(client.connect(address));
    let reason: string | null = null;
    void connection.closed.then((close) => {
      reason = close.reason;
    });
    await world.runFor(idleMs);
    expect(reason).toBeNull();
    world.process("server").crash();
    await world.runFor(4_500);
    expect(reason).toBeNull();
    await world.runFor(5_550);
    expect(reason).toBe("idle timeout");
  },
);

it("stops sending new data while it receives nothing, and continues afterwards", async () => {
  const world = createSimulation({ seed: 1 });
  let received = 0;
  const onStream = (stream: Stream): void => {
    stream.onReadable = () => {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read())
        received += bytes.length;
    };
    stream.onReadable();
  };
  const onConnection = (connection: Connection) => void Object.assign(connection, { onStream });
  const listening = create(world, "server").listen({ address: "server:0", onConnection });
  const { address } = await world.runUntilSettled(listening);
  const stream = (await world.runUntilSettled(create(world, "client").connect(address))).openStream(
    "p",
  );
  const sendHeartbeats = async (count: number): Promise<number> => {
    for (let i = 0; i < count; i++) {
      stream.write(Uint8Array.of(1));
      await world.runFor(100);
    }
    return received;
  };
  expect(await sendHeartbeats(10)).toBe(10);
  const fault = world.network.isolate("client", "in");
  expect(await sendHeartbeats(20)).toBeLessThanOrEqual(13);
  fault.heal();
  expect(await sendHeartbeats(2)).toBe(32);
});

it("dials the next address of a name after 250 ms without a response", async () => {
  const world = createSimulation({ seed: 1 });
  const onDatagram = vi.fn();
  const { host, port } = await world.runUntilSettled(
    simulatedSockets(world.process("second").datagrams).open({
      host: "second",
      port: 0,
      family: 4,
      datagramBytes: 1_500,
      systemBufferBytes: 65_536,
      onDatagram,
    }),
  );
  const client = create(world, "client", {
    resolveHost: async () => [
      { host: "first", family: 4 },
      { host, family: 4 },
    ],
  });
  client.connect(`db:${port}`).catch(() => undefined);
  await world.runFor(249);
  expect(onDatagram).not.toHaveBeenCalled();
  await world.runFor(10);
  expect(onDatagram).toHaveBeenCalled();
});

import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { createQuicTransport } from "../../src/index.js";
import { createCluster, getNodeOptions } from "../support.js";
import { fakeEngine } from "./fake-engine.js";
import { simulatedSockets } from "./simulated-sockets.js";

const cluster = await createCluster("silence");
const options = await getNodeOptions(cluster, 1);

it.each([100, 4_000, 7_000, 61_000])(
  "times out within idleTimeoutMs of a server's death after %i ms",
  async (idleMs) => {
    const world = createSimulation({ seed: 1 });
    const make = (name: string) => {
      const { clock, scheduler, random, datagrams } = world.process(name);
      return createQuicTransport(options, {
        clock,
        scheduler,
        random,
        sockets: simulatedSockets(datagrams),
        resolveHost: async (host) => [{ host, family: 4 }],
        loadEngine: () => Promise.resolve(fakeEngine(clock)),
      });
    };
    const [server, client] = [make("server"), make("client")];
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

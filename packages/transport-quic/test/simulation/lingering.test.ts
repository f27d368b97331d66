import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import type { UdpSockets } from "../../src/dependencies.ts";
import { createQuicTransport } from "../../src/index.ts";
import { createCluster, getNodeOptions } from "../support.ts";
import { fakeEngine } from "./fake-engine.ts";
import { simulatedSockets } from "./simulated-sockets.ts";

const cluster = await createCluster("lingering");
const options = await Promise.all([1, 2].map((id) => getNodeOptions(cluster, id)));

it("closes a dial-only socket three seconds after its last connection", async () => {
  const world = createSimulation({ seed: 1 });
  let openSockets = 0;
  const make = (name: string, id: number) => {
    const { clock, scheduler, random, datagrams } = world.process(name);
    const system = simulatedSockets(datagrams);
    const counting: UdpSockets = {
      open: async (how) => {
        const socket = await system.open(how);
        const close = socket.close.bind(socket);
        openSockets += 1;
        socket.close = () => {
          openSockets -= 1;
          return close();
        };
        return socket;
      },
    };
    const own = options[id - 1];
    if (own === undefined) throw new Error(`node ${id} has no certificate`);
    const sockets = name === "client" ? counting : system;
    return createQuicTransport(own, {
      clock,
      scheduler,
      random,
      sockets,
      resolveHost: async (host) => [{ host, family: 4 }],
      loadEngine: () => Promise.resolve(fakeEngine(clock)),
    });
  };
  const [server, client] = [make("server", 1), make("client", 2)];
  const pause = (ms: number) =>
    new Promise<void>((resolve) => void world.scheduler().setTimer(ms, resolve));
  const scenario = async (): Promise<number[]> => {
    const { address } = await server.listen({ address: "server:0", onConnection: () => undefined });
    const open: number[] = [];
    for (const pauseMs of [2_900, 2_900, 200]) {
      const connection = await client.connect(address);
      connection.close(0, "");
      await connection.closed;
      await pause(pauseMs);
      open.push(openSockets);
    }
    await pause(2_900);
    open.push(openSockets);
    await Promise.all([client.close(), server.close()]);
    return open;
  };
  expect(await world.runUntilSettled(scenario())).toEqual([1, 1, 1, 0]);
});

import type { Identify } from "@octopii/interfaces";
import { createSimulation, type World } from "@octopii/testing";
import {
  refusalReason,
  type TransportNeeds,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { describe, expect, it } from "vitest";
import { createTcpTransport, type TcpTransportOptions } from "../../src/index.js";
import { createCluster, optionsOf } from "../support.js";
import { type Conditions, SimulatedTls } from "./simulated-tls.js";

const cluster = await createCluster("simulated");
const options = await Promise.all([1, 2, 3].map((id) => optionsOf(cluster, id)));
const identity = (id: number) => ({ name: `node-${id}`, cluster: cluster.name, nodeId: id });
/** Limits that a case can use up and more, so that one that never grows again shows. */
const limits = {
  maxIncomingStreams: 200,
  connectionWindowBytes: 1024 * 1024,
  streamWindowBytes: 128 * 1024,
};
const refuseAll: Identify = () => ({ accepted: false, reason: refusalReason });

/** The session logic alone: frames, credit, streams, limits and closes, in simulated time on simulated sockets. */
function suite(world: World, network: Conditions, waitMs: number) {
  const tls = new SimulatedTls(world.random.fork("tcp"), network);
  const make = (name: string, id: number, own: Partial<TcpTransportOptions>) => {
    const { clock, scheduler, random } = world.process(name);
    const common = options[id - 1];
    if (common === undefined) throw new Error(`node ${id} has no certificate`);
    const sockets = tls.at({ clock, scheduler }, name);
    return createTcpTransport(
      { ...common, ...limits, ...own },
      { clock, scheduler, random, sockets },
    );
  };
  const patience = (idleTimeoutMs: number | null) =>
    idleTimeoutMs === null ? {} : { idleTimeoutMs };
  const factory = async ({ idleTimeoutMs }: TransportNeeds) => ({
    server: make("server", 1, patience(idleTimeoutMs)),
    client: make("client", 2, patience(idleTimeoutMs)),
    listenAddress: "server:0",
    unreachableAddress: "nobody:1",
    stranger: {
      transport: make("stranger", 3, { identify: refuseAll }),
      listenAddress: "stranger:0",
    },
    serverIdentity: identity(1),
    clientIdentity: identity(2),
    cut: () => tls.cut(),
  });
  return testTransport("simulated TCP", factory, {
    scheduler: world.scheduler(),
    waitMs,
    quietMs: waitMs / 4,
    connectTimeoutMs: 300,
    largeBytes: 1024 * 1024,
    streamCount: 300,
    streamTotal: 500,
    connectionBytes: 2 * 1024 * 1024,
  });
}

const calm: Conditions = { meanDelayMs: 0.2, stallOneIn: 1_000_000, cutOneIn: 1_000_000 };
const conditions: Readonly<
  Record<string, Conditions & { readonly waitMs: number; readonly seeds: number }>
> = {
  // There a seed decides on little but how long each piece takes, so that more of them are for the long run.
  calm: { ...calm, waitMs: 2_000, seeds: process.env.OCTOPII_TEST_LONG === undefined ? 1 : 3 },
  rough: { meanDelayMs: 2, stallOneIn: 50, cutOneIn: 2, waitMs: 60_000, seeds: 3 },
};
const names = suite(createSimulation({ seed: 0 }), calm, 1).map(({ name }) => name);

for (const [condition, { waitMs, seeds, ...network }] of Object.entries(conditions)) {
  describe(`the TCP session logic on a ${condition} simulated network keeps the transport contract`, () => {
    for (const [index, name] of names.entries()) {
      it(name, async () => {
        for (let seed = 0; seed < seeds; seed += 1) {
          const world = createSimulation({ seed: `${condition}/${index}/${seed}` });
          const run =
            suite(world, network, waitMs)[index]?.run ??
            (() => Promise.reject(new Error("the suite has changed")));
          await expect(world.runUntilSettled(run()), `seed ${seed}`).resolves.toBeUndefined();
        }
      });
    }
  });
}

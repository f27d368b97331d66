import type { Identify } from "@octopii/interfaces";
import { createSimulation, type World } from "@octopii/testing";
import {
  rejectionReason,
  type TransportRequirements,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { describe, expect, it } from "vitest";
import { preparePeers } from "../../../internal/transport-common/test/support/peer-factory.ts";
import { resolveTcpTransportOptions, type TcpTransportOptions } from "../../src/options.ts";
import { TcpTransport } from "../../src/tcp-transport.ts";
import { createCluster, getNodeOptions } from "../support.ts";
import { type Conditions, SimulatedTls } from "./simulated-tls.ts";

const cluster = await createCluster("simulated");
const options = await Promise.all([1, 2, 3].map((id) => getNodeOptions(cluster, id)));
const createPeerFactory = await preparePeers(cluster, "forged");
const identity = (id: number) => ({ name: `node-${id}`, cluster: cluster.name, nodeId: id });
/** Limits that the cases exceed, so that they detect credit that is never renewed. */
const limits = {
  maxIncomingStreams: 200,
  connectionWindowBytes: 1024 * 1024,
  streamWindowBytes: 128 * 1024,
};
const rejectAll: Identify = () => ({ accepted: false, reason: rejectionReason });

/** Tests the session logic (frames, credit, streams, limits, closing) on simulated sockets. */
function suite(world: World, network: Conditions, waitMs: number) {
  const tls = new SimulatedTls(world.random.fork("tcp"), network);
  const make = (name: string, id: number, own: Partial<TcpTransportOptions>) => {
    const { clock, scheduler, random } = world.process(name);
    const common = options[id - 1];
    if (common === undefined) throw new Error(`node ${id} has no certificate`);
    const sockets = tls.at({ clock, scheduler }, name);
    return new TcpTransport(
      resolveTcpTransportOptions({ ...common, ...limits, ...own }),
      { clock, scheduler, random, resolveHost: async (host) => [{ host, family: 4 }] },
      sockets,
    );
  };
  const idleOptions = (idleTimeoutMs: number | null) =>
    idleTimeoutMs === null ? {} : { idleTimeoutMs };
  const factory = async ({ idleTimeoutMs }: TransportRequirements) => ({
    server: make("server", 1, idleOptions(idleTimeoutMs)),
    client: make("client", 2, idleOptions(idleTimeoutMs)),
    listenAddress: "server:0",
    unreachableAddress: "blackhole:1",
    rejectingPeer: {
      transport: make("rejecting", 3, { identify: rejectAll }),
      listenAddress: "rejecting:0",
    },
    createPeer: createPeerFactory((own) => make("peer", 3, own), "peer"),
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
  // On a calm network the seed affects only the delays, so extra seeds are left to the long run.
  calm: { ...calm, waitMs: 2_000, seeds: process.env.OCTOPII_TEST_LONG === undefined ? 1 : 3 },
  rough: { meanDelayMs: 2, stallOneIn: 50, cutOneIn: 2, waitMs: 60_000, seeds: 3 },
};
const names = suite(createSimulation({ seed: 0 }), calm, 1).map(({ name }) => name);

for (const [condition, { waitMs, seeds, ...network }] of Object.entries(conditions)) {
  describe(`TCP conformance on a ${condition} simulated network`, () => {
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

import type { Identify } from "@octopii/interfaces";
import { createSimulation, type SimulationOptions, type World } from "@octopii/testing";
import {
  type PeerRequest,
  rejectionReason,
  type TransportRequirements,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { describe, expect, it } from "vitest";
import { preparePeers } from "../../../internal/transport-common/test/support/peer-factory.ts";
import { createQuicTransport, type QuicTransportOptions } from "../../src/index.ts";
import { createCluster, getNodeOptions } from "../support.ts";
import { fakeEngine } from "./fake-engine.ts";
import { simulatedSockets } from "./simulated-sockets.ts";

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

/**
 * Tests the session logic (dialing, Retry, routing, limits, streams) with a fake engine on a
 * simulated network.
 */
function suite(world: World, waitMs: number) {
  const make = (name: string, id: number, own: Partial<QuicTransportOptions>) => {
    const process = world.process(name);
    const { clock, scheduler, random } = process;
    const common = options[id - 1];
    if (common === undefined) throw new Error(`node ${id} has no certificate`);
    return createQuicTransport(
      { ...common, ...limits, ...own },
      {
        clock,
        scheduler,
        random,
        resolveHost: async (host) => [{ host, family: 4 }],
        sockets: simulatedSockets(process.datagrams),
        loadEngine: () => Promise.resolve(fakeEngine(clock)),
      },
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
    createPeer(request: PeerRequest) {
      // Only the newest transport of a simulated host receives datagrams.
      const host = request.isForeign ? "foreign" : "peer";
      return createPeerFactory((own) => make(host, 3, own), host)(request);
    },
    serverIdentity: identity(1),
    clientIdentity: identity(2),
    cut: () => world.network.partition(["server"], ["client"]),
  });
  return testTransport("simulated QUIC", factory, {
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

const conditions: Readonly<
  Record<string, Omit<SimulationOptions, "seed"> & { readonly waitMs: number }>
> = {
  calm: { waitMs: 2_000 },
  rough: {
    waitMs: 60_000,
    network: { minDelayMs: 1, meanDelayMs: 5, lossPerMillion: 20_000, duplicatePerMillion: 20_000 },
  },
};
const names = suite(createSimulation({ seed: 0 }), 1).map(({ name }) => name);

for (const [condition, { waitMs, ...simulation }] of Object.entries(conditions)) {
  describe(`QUIC conformance on a ${condition} simulated network`, () => {
    for (const [index, name] of names.entries()) {
      it(name, async () => {
        const world = createSimulation({ seed: `${condition}/${index}`, ...simulation });
        const run =
          suite(world, waitMs)[index]?.run ??
          (() => Promise.reject(new Error("the suite has changed")));
        await expect(world.runUntilSettled(run())).resolves.toBeUndefined();
      });
    }
  });
}

import type { PeerIdentity } from "@octopii/interfaces";
import { describe, test } from "vitest";
import { createMemoryNetwork, createMemoryTransport } from "../../src/index.ts";
import {
  rejectionReason,
  type TransportFixture,
  type TransportRequirements,
  testTransport,
} from "../../src/transport-conformance/index.ts";
import { createPeerFactory, identify } from "./peer-factory.ts";
import { realClock, realScheduler } from "./real-time.ts";

const serverIdentity: PeerIdentity = { name: "server", cluster: "test", nodeId: 1 };
const clientIdentity: PeerIdentity = { name: "client", cluster: null, nodeId: null };

async function fixture({ idleTimeoutMs }: TransportRequirements): Promise<TransportFixture> {
  const network = createMemoryNetwork(realScheduler, realClock);
  const idleOptions = idleTimeoutMs === null ? {} : { idleTimeoutMs };
  return {
    server: createMemoryTransport(network, {
      host: "server",
      identity: serverIdentity,
      identify,
      ...idleOptions,
    }),
    client: createMemoryTransport(network, {
      host: "client",
      identity: clientIdentity,
      identify,
      ...idleOptions,
    }),
    listenAddress: "server:0",
    unreachableAddress: "unreachable:1",
    rejectingPeer: {
      transport: createMemoryTransport(network, {
        host: "rejecting",
        identity: { name: "rejecting", cluster: null, nodeId: null },
        identify: () => ({ accepted: false, reason: rejectionReason }),
      }),
      listenAddress: "rejecting:0",
    },
    serverIdentity,
    clientIdentity,
    createPeer: createPeerFactory("test", (host, identity) =>
      createMemoryTransport(network, { host, identity }),
    ),
    cut: () => network.cut(),
  };
}

describe("in-memory transport conformance", () => {
  for (const { name, run } of testTransport("memory", fixture, {
    scheduler: realScheduler,
    waitMs: 5_000,
    quietMs: 20,
    connectTimeoutMs: 100,
    connectionBytes: 16 * 1024 * 1024,
  })) {
    test(name, run);
  }
});

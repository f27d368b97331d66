import { systemScheduler } from "@octopii/system";
import { testTransportArguments } from "@octopii/test-helpers/transport-arguments";
import { rejectionReason, testTransport } from "@octopii/testing/transport-conformance";
import { describe, it } from "vitest";
import { preparePeers } from "../../internal/transport-common/test/support/peer-factory.ts";
import { createQuicTransport } from "../src/index.ts";
import { type Faults, faultySockets } from "./faulty-sockets.ts";
import { createCluster, getNodeOptions, repeatIfStalled } from "./support.ts";

const cluster = await createCluster("contract");
const createPeerFactory = await preparePeers(cluster);
const identity = (id: number) => ({ name: `node-${id}`, cluster: cluster.name, nodeId: id });
/** Limits that the cases exceed, so that they detect credit that is never renewed. */
const limits = { maxIncomingStreams: 500, connectionWindowBytes: 2 * 1024 * 1024 };
const make = async (id: number, faults: Faults, idleTimeoutMs: number | null) => {
  const options = {
    ...(await getNodeOptions(cluster, id)),
    ...limits,
    ...(idleTimeoutMs === null ? {} : { idleTimeoutMs }),
  };
  return createQuicTransport(
    options,
    idleTimeoutMs === null ? {} : { sockets: faultySockets(faults) },
  );
};

const rejectAll = () => ({ accepted: false as const, reason: rejectionReason });

const cases = testTransport(
  "quic",
  async ({ idleTimeoutMs }, faults: Faults = { seed: 1, loss: 0 }) => ({
    server: await make(1, faults, idleTimeoutMs),
    client: await make(2, faults, idleTimeoutMs),
    listenAddress: "127.0.0.1:0",
    // The discard port, on which nothing responds.
    unreachableAddress: "127.0.0.1:9",
    rejectingPeer: {
      transport: createQuicTransport({
        ...(await getNodeOptions(cluster, 3)),
        identify: rejectAll,
      }),
      listenAddress: "127.0.0.1:0",
    },
    createPeer: createPeerFactory((own) => createQuicTransport(own)),
    serverIdentity: identity(1),
    clientIdentity: identity(2),
    cut: () => {
      faults.loss = 1;
    },
  }),
  { scheduler: systemScheduler, streamTotal: 1_250, connectionBytes: 8 * 1024 * 1024 },
);

describe("the transport contract", () => {
  for (const { name, run } of cases)
    it(name, name.includes("idle connection") ? () => repeatIfStalled(800, run) : run);
});

describe("argument checks", () => {
  const create = async (dependencies: never) =>
    createQuicTransport(await getNodeOptions(cluster, 1), dependencies);
  for (const { name, run } of testTransportArguments(create)) it(name, run);
});

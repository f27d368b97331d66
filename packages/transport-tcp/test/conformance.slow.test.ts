import { type AddressInfo, createServer, type Server } from "node:net";
import { testTransportArguments } from "@octopii/test-helpers/transport-arguments";
import {
  createRelayedTransport,
  rejectionReason,
  testTransport,
} from "@octopii/testing/transport-conformance";
import { afterAll, beforeAll, describe, it } from "vitest";
import { preparePeers } from "../../internal/transport-common/test/support/peer-factory.ts";
import { createTcpTransport } from "../src/index.ts";
import { createCluster, getNodeOptions, steadyTime } from "./support.ts";

const cluster = await createCluster("contract");
const createPeerFactory = await preparePeers(cluster);
const identity = (id: number) => ({ name: `node-${id}`, cluster: cluster.name, nodeId: id });
/** Limits that the cases exceed, so that they detect credit that is never renewed. */
const limits = { maxIncomingStreams: 500, connectionWindowBytes: 2 * 1024 * 1024 };
const make = async (id: number, idleTimeoutMs: number | null) =>
  createTcpTransport(
    {
      ...(await getNodeOptions(cluster, id)),
      ...limits,
      ...(idleTimeoutMs === null ? {} : { idleTimeoutMs }),
    },
    steadyTime,
  );

// Accepts connections and never responds.
const mute: Server = createServer((socket) => {
  socket.on("error", () => undefined);
  socket.resume();
});
beforeAll(() => new Promise<void>((resolve) => void mute.listen(0, "127.0.0.1", resolve)));
afterAll(() => void mute.close());

const rejectAll = () => ({ accepted: false as const, reason: rejectionReason });

const cases = testTransport(
  "tcp",
  async ({ idleTimeoutMs }) => {
    const server = await make(1, idleTimeoutMs);
    const fixture = {
      server,
      client: await make(2, idleTimeoutMs),
      listenAddress: "127.0.0.1:0",
      unreachableAddress: `127.0.0.1:${(mute.address() as AddressInfo).port}`,
      rejectingPeer: {
        transport: createTcpTransport({
          ...(await getNodeOptions(cluster, 3)),
          identify: rejectAll,
        }),
        listenAddress: "127.0.0.1:0",
      },
      createPeer: createPeerFactory((own) => createTcpTransport(own, steadyTime)),
      serverIdentity: identity(1),
      clientIdentity: identity(2),
    };
    if (idleTimeoutMs === null) return fixture;
    const { transport, cut, dispose } = createRelayedTransport(server);
    return { ...fixture, server: transport, cut, dispose };
  },
  { scheduler: steadyTime.scheduler, streamTotal: 1_250, connectionBytes: 8 * 1024 * 1024 },
);

describe("the transport contract", () => {
  for (const { name, run } of cases) it(name, run);
});

describe("argument checks", () => {
  const create = async (dependencies: never) =>
    createTcpTransport(await getNodeOptions(cluster, 1), dependencies);
  for (const { name, run } of testTransportArguments(create)) it(name, run);
});

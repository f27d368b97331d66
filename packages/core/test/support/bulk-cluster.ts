import type { Connection, PeerIdentity, Transport } from "@octopii/interfaces";
import { createCluster, defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import {
  keyValueClient,
  keyValueStore,
  type NodeDependencies,
  type NodeOptions,
} from "../../src/index.ts";

export const kibibyte = 1_024;

/** Starts two members, so that every write needs the link between them. */
export async function start(
  dependencies: Pick<NodeDependencies, "onOffer" | "onRequest" | "allowLaneClients"> = {},
  options: Partial<NodeOptions> = {},
) {
  /** The TCP connections that were used for bulk traffic, and the node that dialed each. */
  const dialed: { by: number; connection: Connection; isOpen: boolean }[] = [];
  /** Changes what the members learn from the certificates of new TCP connections. */
  const certificate: { change: Partial<PeerIdentity> } = { change: {} };
  const overQuic: Connection[] = [];
  const observe = (by: number, transport: Transport): Transport => {
    const connectQuic = transport.connect.bind(transport);
    transport.connect = async (address, options) => {
      const connection = await connectQuic(address, options);
      overQuic.push(connection);
      return connection;
    };
    const tcp = transport.tcp as Transport;
    const { connect } = tcp;
    tcp.connect = async (address, options) => {
      const connection = await connect(address, options);
      Object.assign(connection, { peer: { ...connection.peer, ...certificate.change } });
      const openStream = connection.openStream.bind(connection);
      connection.openStream = (...parameters) => {
        connection.openStream = openStream;
        const record = { by, connection, isOpen: true };
        dialed.push(record);
        void connection.closed.then(() => Object.assign(record, { isOpen: false }));
        return openStream(...parameters);
      };
      return connection;
    };
    return transport;
  };
  const cluster = createCluster(keyValueStore, {
    size: 2,
    options: { ...defaultTiming, ...options },
    simulation: { transport: { hasTcp: true } },
    dependencies: (id): object => ({
      ...dependencies,
      transport: observe(id, cluster.getProcess(id).transport),
    }),
  });
  await cluster.start();
  const leader = await cluster.agreeOnLeader();
  const { world, run } = cluster;
  const put = (bytes: number) => keyValueClient(leader).put("key", new Uint8Array(bytes));
  return {
    ...cluster,
    dialed,
    overQuic,
    certificate,
    put,
    leader,
    followerId: 3 - leader.id,
    from: `n${leader.id}`,
    to: `n${3 - leader.id}`,
    listOpen: () => dialed.filter(({ isOpen }) => isOpen),
    /** Writes for `durationMs`, and returns the time of the slowest write. */
    async write(durationMs: number, { bytes = 4 * kibibyte, pauseMs = 50 } = {}): Promise<number> {
      let slowestMs = 0;
      for (const end = world.now() + durationMs; world.now() < end; await world.runFor(pauseMs)) {
        const startedAt = world.now();
        await run(put(bytes));
        slowestMs = Math.max(slowestMs, world.now() - startedAt);
      }
      return slowestMs;
    },
  };
}

export type Cluster = Awaited<ReturnType<typeof start>>;

export const faults: Record<string, (cluster: Cluster) => { heal(): void }> = {
  "is refused": ({ world, to }) => world.network.refuse(`${to}.tcp`),
  "loses the leader's packets": ({ world, from, to }) => world.network.cut(from, `${to}.tcp`),
  "loses the follower's packets": ({ world, from, to }) => world.network.cut(to, `${from}.tcp`),
};

/** Writes until the leader sends its appends over TCP, and the follower its responses. */
export async function startLoaded(): Promise<Cluster> {
  const cluster = await start();
  while (cluster.listOpen().length < 2) await cluster.write(20, { bytes: 256, pauseMs: 0 });
  await cluster.write(100);
  return cluster;
}

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createTransport, type Member } from "@octopii/core";
import type { Connection, Transport } from "@octopii/interfaces";
import { createStoreNode, type Engine, memoryEngine } from "@octopii/store";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import type { CoordinationClient } from "../../src/client/coordination-client.ts";
import { connectStore, readClientConfig } from "../../src/config/client-config.ts";

/** An in-process, single-node cluster that can drop the response to a write after applying it. */
export interface LossyNode {
  readonly members: readonly Member[];
  /** The path of a client configuration. */
  readonly config: string;
  readonly client: CoordinationClient;
  /** The number of writes applied so far. */
  readonly changes: number;
  /** Drops the first response to each of the next `count` writes. Retries get a response. */
  dropResponses(count: number): void;
  /** With `true`, makes the node unreachable from its next write on. `false` restores it. */
  vanish(wanted: boolean): void;
  close(): Promise<void>;
}

export async function openLossyNode(directory: string): Promise<LossyNode> {
  const port = await reservePort();
  const cluster = "lossy";
  const authority = await createAuthority({ cluster });
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...own, authorities: authority.certificate };
  const connections = new Set<Connection>();
  let isGone = false;
  const transport = trackConnections(
    await createTransport({ credentials }),
    connections,
    () => isGone,
  );
  const members: readonly Member[] = [{ id: 1, address: `127.0.0.1:${port}` }];
  let changes = 0;
  let losses = 0;
  let vanishes = false;
  const onChange = (row: string): void => {
    if (!/^.?kv/.test(row)) return;
    changes += 1;
    isGone = vanishes;
    if (losses > 0 || isGone) for (const connection of connections) connection.close(1, "lost");
    losses = Math.max(0, losses - 1);
  };
  const node = createStoreNode(
    coordinationStore,
    {
      cluster,
      id: 1,
      directory: join(directory, "data"),
      members,
      tickMs: 10,
      tuning: { reconnectMaxMs: 10 },
      engine: observeWrites(onChange),
    },
    { transport },
  );
  await node.start();
  const config = await writeClient(directory, cluster, authority, members);
  const client = await connectStore(await readClientConfig(config));
  return {
    members,
    config,
    client,
    get changes() {
      return changes;
    },
    dropResponses: (count) => {
      losses = count;
    },
    vanish: (wanted) => {
      vanishes = wanted;
      isGone = false;
    },
    close: async () => {
      await client.close();
      await node.close();
    },
  };
}

/** Returns an engine that reports the key of each row before it writes or deletes the row. */
function observeWrites(onWrite: (row: string) => void): Engine {
  const engine = memoryEngine();
  const [put, remove] = [engine.put.bind(engine), engine.delete.bind(engine)];
  engine.put = (row, value) => {
    onWrite(row);
    put(row, value);
  };
  engine.delete = (row) => {
    onWrite(row);
    remove(row);
  };
  return engine;
}

/** Wraps a transport to record accepted connections, and to close new ones while `isGone()`. */
function trackConnections(
  transport: Transport,
  connections: Set<Connection>,
  isGone: () => boolean,
): Transport {
  return {
    listen: ({ address, onConnection }) => {
      const remember = (connection: Connection): void => {
        if (isGone()) return connection.close(1, "gone");
        connections.add(connection);
        void connection.closed.then(() => connections.delete(connection));
        onConnection(connection);
      };
      return transport.listen({ address, onConnection: remember });
    },
    connect: (address, options) => transport.connect(address, options),
    close: () => transport.close(),
  };
}

/** Writes a client's certificate and configuration. @returns The path of the configuration. */
export async function writeClient(
  directory: string,
  cluster: string,
  authority: Awaited<ReturnType<typeof createAuthority>>,
  members: readonly Member[],
): Promise<string> {
  const { certificate, privateKey } = await issueClientCertificate(authority, {
    role: "admin",
    cluster,
    name: "test",
  });
  writeFileSync(join(directory, "client.pem"), certificate);
  writeFileSync(join(directory, "client.key"), privateKey);
  writeFileSync(join(directory, "authority.pem"), authority.certificate);
  const paths = {
    certificate: "client.pem",
    privateKey: "client.key",
    authorities: "authority.pem",
  };
  const path = join(directory, "client.json");
  writeFileSync(
    path,
    JSON.stringify({ cluster, addresses: members.map(({ address }) => address), ...paths }),
  );
  return path;
}

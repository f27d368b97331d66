import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { Member } from "../../../bench/src/cluster/cluster.js";
import { createAuthority, issueNodeCertificate } from "../../../packages/certificates/src/index.js";
import { scriptCommand } from "../../shared/run.js";
import { EtcdClient, timeoutMs } from "./client.js";
import type { NodeConfig } from "./node.js";

const cluster = "conformance";

/** A process that serves the etcd API, and a connection to it. */
export class Server extends Member {
  readonly name: string;
  readonly client: EtcdClient;

  constructor(name: string, address: string, command: readonly string[], directory: string) {
    super(address, command, join(directory, `${name}.log`));
    this.name = name;
    this.client = new EtcdClient(address);
  }

  /** Waits until a linearizable read succeeds. */
  async waitUntilReady(): Promise<void> {
    await retry(
      async () => {
        const { failure } = await this.client.call("KV/Range", { key: Buffer.from("ready") });
        if (failure) throw new Error(`${this.name} is not ready: ${failure.details}`);
      },
      () => this.isRunning,
    );
  }
}

/** Repeats `attempt` until it succeeds. Throws its last error after a minute. */
export async function retry<Result>(
  attempt: () => Promise<Result>,
  isRetryable: (error: Error) => boolean = () => true,
): Promise<Result> {
  for (const end = performance.now() + timeoutMs; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end || !isRetryable(error as Error)) throw error;
    }
  }
}

/** Waits until one of `servers` reports that it is the leader. */
export function findLeader(servers: readonly Server[]): Promise<Server> {
  return retry(async () => {
    for (const server of servers) {
      const { header, leader } = await server.client.call("Maintenance/Status", {});
      if (header && header.member_id === leader) return server;
    }
    throw new Error("No node reports that it is the leader.");
  });
}

/** Runs `use` while the servers run. An error gets the ends of their logs. */
export async function withServers(
  servers: readonly Server[],
  use: () => Promise<void>,
): Promise<void> {
  try {
    for (const server of servers) server.start();
    await Promise.all(servers.map((server) => server.waitUntilReady()));
    await use();
  } catch (error) {
    const logs = servers.map((server) => `The log of ${server.name} ends:\n${server.readLog()}`);
    throw new Error([(error as Error).message, ...logs].join("\n"), { cause: error });
  } finally {
    for (const { client } of servers) client.close();
    await Promise.all(servers.map((server) => server.stop("SIGKILL")));
  }
}

/** Configures a single member of real etcd. */
export async function createEtcd(program: string, directory: string): Promise<Server> {
  const [address = "", peer] = (await reservePorts(2)).map((port) => `127.0.0.1:${port}`);
  const command = [
    program,
    `--data-dir=${join(directory, "etcd")}`,
    `--listen-client-urls=http://${address}`,
    `--advertise-client-urls=http://${address}`,
    `--listen-peer-urls=http://${peer}`,
    "--unsafe-no-fsync",
    "--log-level=error",
  ];
  return new Server("etcd", address, command, directory);
}

/** Configures a cluster with one node for each of `engines`. */
export async function createCluster(
  directory: string,
  engines: readonly ("memory" | "lmdb")[],
  controlPorts?: readonly number[],
): Promise<Server[]> {
  mkdirSync(directory, { recursive: true });
  const authority = await createAuthority({ cluster });
  const addresses = (await reservePorts(2 * engines.length)).map((port) => `127.0.0.1:${port}`);
  const members = engines.map((_, at) => ({ id: at + 1, address: addresses.pop() as string }));
  const servers: Server[] = [];
  for (const [at, engine] of engines.entries()) {
    const [id, address] = [at + 1, addresses[at] as string];
    const name = `${engine}-node-${id}`;
    const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name });
    const { certificate, privateKey } = issued;
    const config: NodeConfig = {
      options: {
        cluster,
        id,
        members,
        directory: join(directory, name),
        transport: "tcp",
        credentials: { certificate, privateKey, authorities: authority.certificate },
        // A node that returns from a fault then often needs a snapshot.
        ...(controlPorts && { snapshotThreshold: 200, trailingEntries: 50 }),
      },
      controlPort: controlPorts?.[at],
      usesLmdb: engine === "lmdb",
      port: Number(address.split(":")[1]),
    };
    const node = scriptCommand("tools/conformance/etcd-api/node.ts", JSON.stringify(config));
    servers.push(new Server(name, address, node.flat(), directory));
  }
  return servers;
}

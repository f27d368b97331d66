import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  findFreePort,
  type Host,
  loopback,
  Member,
  stopAll,
} from "../../bench/src/cluster/cluster.ts";
import { createIssuer, type Issuer } from "../../bench/src/cluster/create-issuer.ts";
import { writeCertificates } from "../../bench/src/cluster/octopii-cluster.ts";
import { createNetwork } from "../../bench/src/failover/network.ts";
import {
  type Client,
  createClient,
  createTransport,
  type NodeStatus,
} from "../../packages/core/src/index.ts";
import { describeError } from "./history.ts";
import type { NodeConfig } from "./node.ts";

const cluster = "chaos";
const size = 5;
const program = [process.execPath, join(import.meta.dirname, "node.ts")];
/** The mount option of a healthy disk. A tmpfs uses memory only for what it stores. */
export const diskSize = "size=16g";

/** A host with its disk and its process. A membership change can give it a new node ID. */
export class ChaosNode extends Member {
  id = 0;
  /** Whether a fault has damaged the disk, which allows the process to exit. */
  isDamaged = false;
  readonly host: Host;
  readonly home: string;
  readonly data: string;
  config: NodeConfig = {
    options: {},
    isTyped: false,
    usesLmdb: false,
    version: 1,
    clockErrorMs: 0,
  };

  constructor(host: Host, port: number, home: string) {
    const command = [...program, join(home, "config.json")];
    super(`${host.ip}:${port}`, [...host.commandPrefix, ...command], join(home, "log.txt"));
    this.host = host;
    this.home = home;
    this.data = join(home, "data");
    mkdirSync(this.data, { recursive: true });
  }

  /** Changes the configuration that the process reads. */
  update(changes: Partial<NodeConfig>): void {
    this.config = { ...this.config, ...changes };
    writeFileSync(join(this.home, "config.json"), JSON.stringify(this.config));
  }

  /** Kills the process and empties its data directory. */
  async wipe(): Promise<void> {
    await this.stop("SIGKILL");
    for (const name of readdirSync(this.data)) rmSync(join(this.data, name), { recursive: true });
  }
}

export interface ChaosCluster {
  readonly nodes: readonly ChaosNode[];
  readonly admin: Client;
  /** The directory with the clients' certificate. */
  readonly certificates: string;
  /** Gives a stopped node a new ID, and a configuration with which it waits to be added. */
  renumber(node: ChaosNode): Promise<void>;
  close(): Promise<void>;
}

/** Starts the nodes. If `isIsolated`, each gets its own network namespace and file system. */
export async function startCluster(
  directory: string,
  isIsolated: boolean,
  isTyped: boolean,
): Promise<ChaosCluster> {
  const network = isIsolated ? await createNetwork(size) : null;
  const issuer = await createIssuer(cluster);
  const nodes: ChaosNode[] = [];
  let lastId = 0;
  while (lastId < size) {
    const host = network?.hosts[lastId] ?? loopback;
    const node = new ChaosNode(host, await findFreePort(), join(directory, `host-${++lastId}`));
    if (isIsolated) execFileSync("mount", ["-t", "tmpfs", "-o", diskSize, cluster, node.data]);
    node.id = lastId;
    node.update({ isTyped });
    nodes.push(node);
  }
  for (const node of nodes) {
    await configure(node, nodes, issuer);
    node.start();
  }
  const certificates = join(directory, "client");
  const credentials = await issuer.issueClient("admin");
  writeCertificates(certificates, credentials);
  const admin = createClient(
    { addresses: nodes.map(({ address }) => address) },
    { transport: await createTransport({ transport: "tcp", credentials }) },
  );
  return {
    nodes,
    admin,
    certificates,
    renumber(node) {
      node.id = ++lastId;
      return configure(node, nodes, issuer);
    },
    async close() {
      await admin.close();
      await stopAll(nodes, "SIGKILL");
      network?.close();
    },
  };
}

async function configure(
  node: ChaosNode,
  nodes: readonly ChaosNode[],
  issuer: Issuer,
): Promise<void> {
  const { id, home, data } = node;
  writeCertificates(home, await issuer.issueNode(id));
  const options = {
    cluster,
    id,
    members: nodes.map((member) => ({ id: member.id, address: member.address })),
    ...(id > size && { join: true }),
    directory: data,
    certificates: home,
    // Small segments make faults coincide with rotation and compaction.
    tuning: { logSegmentBytes: 64 * 1024 },
  };
  node.update({ options, usesLmdb: !node.config.isTyped && id % 2 === 1 });
}

/** Returns the leader if every node is a working voter that follows it, and otherwise why not. */
export async function findHealthyLeader({
  nodes,
  admin,
}: ChaosCluster): Promise<ChaosNode | string> {
  const statuses: NodeStatus[] = [];
  for (const { id, address } of nodes) {
    const status = await admin.status(address, { timeoutMs: 5_000 }).catch(describeError);
    if (typeof status === "string") return `node ${id} does not respond: ${status}`;
    const voters = status.members.filter(({ membership }) => membership === "voter");
    if (status.isRecovering) return `node ${id} is recovering`;
    if (status.halted !== null) return `node ${id} has halted`;
    if (status.alarms.length > 0) return `node ${id} has alarms: ${JSON.stringify(status.alarms)}`;
    if (voters.length !== size) return `node ${id} has ${voters.length} voters`;
    statuses.push(status);
  }
  const leader = nodes.find(({ id }) => statuses.every(({ leaderId }) => leaderId === id));
  return leader ?? `the nodes follow ${statuses.map(({ leaderId }) => leaderId).join(", ")}`;
}

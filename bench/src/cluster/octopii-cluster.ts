import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { identifyForCluster } from "@octopii/certificates";
import { createClient, type NodeStatus } from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { createTcpTransport } from "@octopii/transport-tcp";
import { type ClusterPlan, type PlannedNode, planCluster } from "../store/cluster.ts";
import {
  type Cluster,
  type ClusterOptions,
  findFreePort,
  loopback,
  type Member,
  stopAll,
  waitForLeader,
} from "./cluster.ts";
import {
  getProfileFlags,
  getProfileName,
  getScriptCommand,
  ProbedMember,
} from "./probed-member.ts";
import type { Probes } from "./serve-probes.ts";

interface OctopiiOptions extends ClusterOptions {
  /** Default: none, so the nodes have `auto`. */
  readonly transport?: "tcp" | undefined;
  /** Runs each node, with the arguments of `createProbedProcess`. Default: `octopii node`. */
  readonly script?: string | undefined;
  readonly args?: readonly string[];
}

export interface OctopiiCluster<Served extends Probes> extends Cluster {
  readonly members: readonly ProbedMember<Served>[];
  findLeader(): Promise<ProbedMember<Served>>;
  /** Returns the options of `connect()`, with the leader as the first address. */
  getConnectOptions(): Promise<ClusterPlan["client"]>;
  /** The options of `connect()`, with the addresses in the order of the members. */
  readonly connectOptions: ClusterPlan["client"];
  /** Returns the status of each of `members`, or null for one that does not respond. */
  readStatuses(members: readonly Member[]): Promise<(NodeStatus | null)[]>;
}

export const cli: string = join(
  import.meta.dirname,
  "../../../packages/extensions/cli/dist/main.js",
);

/** Starts a process for each node, with default options. Waits for a leader. */
export async function startOctopiiCluster<Served extends Probes>(
  options: OctopiiOptions,
): Promise<OctopiiCluster<Served>> {
  const { nodes, client } = await planCluster(options);
  const members = await Promise.all(nodes.map((node) => createMember<Served>(node, options)));
  for (const member of members) member.start();
  const getAddress = (member: Member): string =>
    client.addresses[(members as Member[]).indexOf(member)] as string;
  const readStatuses = (chosen: readonly Member[]) =>
    queryStatuses(chosen.map(getAddress), client.credentials);
  const findLeader = () =>
    waitForLeader(members, async () => {
      const statuses = await readStatuses(members);
      return members.find((_, position) => statuses[position]?.role === "leader");
    });
  await findLeader();
  return {
    members,
    connectOptions: client,
    getConnectOptions: async () => ({
      ...client,
      addresses: [...new Set([await findLeader(), ...members])].map(getAddress),
    }),
    readStatuses,
    findLeader,
    // A process writes its profile only when it exits normally.
    close: () =>
      stopAll(members, process.env.OCTOPII_BENCH_PROFILES === undefined ? "SIGKILL" : "SIGTERM"),
  };
}

async function createMember<Served extends Probes>(
  node: PlannedNode,
  { hosts, transport, script, args = [] }: OctopiiOptions,
): Promise<ProbedMember<Served>> {
  const options = { ...node, ...(transport && { transport }) };
  const profile = getProfileName(node.directory);
  const port = await findFreePort();
  const command =
    script === undefined
      ? [
          process.execPath,
          ...getProfileFlags(profile),
          cli,
          "node",
          "--config",
          writeConfig(options),
        ]
      : getScriptCommand(script, profile, JSON.stringify(options), `${port}`, ...args);
  const prefix = hosts?.[node.id - 1]?.commandPrefix ?? [];
  return new ProbedMember(
    `${loopback.ip}:${port}`,
    [...prefix, ...command],
    `${node.directory}.log`,
  );
}

/** Returns the path of a configuration file. The CLI reads certificates only from files. */
function writeConfig({ credentials, ...options }: PlannedNode): string {
  const certificates = `${options.directory}-tls`;
  writeCertificates(certificates, credentials);
  writeFileSync(`${options.directory}.json`, JSON.stringify({ ...options, certificates }));
  return `${options.directory}.json`;
}

/** Writes the files of a Kubernetes TLS secret to `directory`. */
export function writeCertificates(
  directory: string,
  { authorities, certificate, privateKey }: TlsCredentials,
): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "ca.crt"), authorities);
  writeFileSync(join(directory, "tls.crt"), certificate);
  writeFileSync(join(directory, "tls.key"), privateKey, { mode: 0o600 });
}

/** Uses new connections and closes them, so that they add no traffic to a measurement. */
async function queryStatuses(
  addresses: string[],
  credentials: TlsCredentials,
): Promise<(NodeStatus | null)[]> {
  const transport = createTcpTransport({
    credentials,
    identify: identifyForCluster({ cluster: "bench" }),
  });
  const client = createClient({ addresses }, { transport });
  const statuses = await Promise.all(
    addresses.map((address) => client.status(address, { timeoutMs: 1_000 }).catch(() => null)),
  );
  await client.close();
  await transport.close();
  return statuses;
}

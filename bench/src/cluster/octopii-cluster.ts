import { mkdirSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import {
  createAuthority,
  type IssuedCertificate,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificateDirectory,
} from "@octopii/certificates";
import { createClient, type NodeStatus } from "@octopii/core";
import type { ConnectOptions } from "@octopii/store";
import { createTcpTransport } from "@octopii/transport-tcp";
import {
  type Cluster,
  type ClusterOptions,
  findFreePort,
  loopback,
  Member,
  waitForLeader,
} from "./cluster.js";

export interface OctopiiOptions extends ClusterOptions {
  /** Default: none, so the nodes have `auto`. */
  readonly transport?: "tcp" | undefined;
  /** Returns the command of the node whose files are in `home`. Default: `octopii node`. */
  readonly getCommand?: ((home: string) => string[]) | undefined;
  /** The port of each node's `--http`. Default: none, so the nodes record no metrics. */
  readonly httpPorts?: readonly number[] | undefined;
}

export interface OctopiiCluster extends Cluster {
  /** The `certificates` option of `connect()`. */
  readonly clientCertificates: string;
  /** Returns the options of `connect()`, with the leader as the first address. */
  getConnectOptions(): Promise<Omit<ConnectOptions, "version">>;
  /** Returns the status of each of `members`, or null for one that does not respond. */
  readStatuses(members: readonly Member[]): Promise<(NodeStatus | null)[]>;
}

const cluster = "bench";
export const cli: string = join(
  import.meta.dirname,
  "../../../packages/extensions/cli/dist/main.js",
);

/** Starts `octopii node` processes from the built CLI, with default options. Waits for a leader. */
export async function startOctopiiCluster(options: OctopiiOptions): Promise<OctopiiCluster> {
  const { directory } = options;
  const authority = await createAuthority({ cluster });
  const members = await configureMembers(options, authority);
  const clientCertificates = join(directory, "client");
  const issued = await issueClientCertificate(authority, { cluster, name: "client" });
  writeCertificates(clientCertificates, authority, issued);
  for (const member of members) member.start();
  const readStatuses: OctopiiCluster["readStatuses"] = (chosen) =>
    queryStatuses(chosen, clientCertificates);
  const findLeader = () =>
    waitForLeader(members, async () => {
      const statuses = await readStatuses(members);
      return members.find((_, position) => statuses[position]?.role === "leader");
    });
  await findLeader();
  const close = async (): Promise<void> => {
    // A process writes its profile only when it exits normally.
    const signal = process.env.OCTOPII_BENCH_PROFILES === undefined ? "SIGKILL" : "SIGTERM";
    await Promise.all(members.map((member) => member.stop(signal)));
  };
  const getConnectOptions = async (): Promise<Omit<ConnectOptions, "version">> => ({
    addresses: [...new Set([await findLeader(), ...members])].map(({ address }) => address),
    certificates: clientCertificates,
  });
  return { members, clientCertificates, getConnectOptions, readStatuses, findLeader, close };
}

/** Returns the Node.js flags that write a CPU profile to `$OCTOPII_BENCH_PROFILES/name`, if set. */
export function getProfileFlags(name: string): string[] {
  const { OCTOPII_BENCH_PROFILES: profiles, INIT_CWD: base = "." } = process.env;
  if (profiles === undefined) return [];
  return ["--cpu-prof", `--cpu-prof-dir=${resolve(base, profiles, name)}`];
}

async function configureMembers(
  { directory, size = 3, hosts, httpPorts, getCommand, transport }: OctopiiOptions,
  authority: IssuedCertificate,
): Promise<Member[]> {
  const nodes = [];
  for (let id = 1; id <= size; id++) {
    const { ip, commandPrefix } = hosts?.[id - 1] ?? loopback;
    const port = await findFreePort();
    const address = `${ip}:${port}`;
    nodes.push({ id, ip, commandPrefix, address });
  }
  const members = nodes.map(({ id, address }) => ({ id, address }));
  return Promise.all(
    nodes.map(async ({ id, address, commandPrefix }) => {
      const name = `node-${id}`;
      const home = join(directory, name);
      const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name });
      writeCertificates(home, authority, issued);
      const files = { certificate: "tls.crt", privateKey: "tls.key", authorities: "ca.crt" };
      const network = { listenAddress: address, transport };
      const config = { cluster, id, members, directory: join(home, "data"), ...network, ...files };
      const configFile = join(home, "config.json");
      writeFileSync(configFile, JSON.stringify(config));
      const flags = getProfileFlags(`${basename(directory)}-${name}`);
      const cliCommand = [process.execPath, ...flags, cli, "node", "--config", configFile];
      const command = getCommand?.(home) ?? cliCommand;
      if (httpPorts !== undefined) command.push("--http", String(httpPorts[id - 1]));
      return new Member(address, [...commandPrefix, ...command], join(home, "log"));
    }),
  );
}

/** Writes the files of a Kubernetes TLS secret to `directory`. */
export function writeCertificates(
  directory: string,
  authority: IssuedCertificate,
  { certificate, privateKey }: IssuedCertificate,
): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "ca.crt"), authority.certificate);
  writeFileSync(join(directory, "tls.crt"), certificate);
  writeFileSync(join(directory, "tls.key"), privateKey, { mode: 0o600 });
}

/** Uses new connections and closes them, so that they add no traffic to a measurement. */
async function queryStatuses(
  members: readonly Member[],
  certificates: string,
): Promise<(NodeStatus | null)[]> {
  const transport = createTcpTransport({
    credentials: await readCertificateDirectory(certificates),
    identify: identifyForCluster({ cluster }),
  });
  const client = createClient({ addresses: members.map(({ address }) => address) }, { transport });
  const statuses = await Promise.all(
    members.map(({ address }) => client.status(address, { timeoutMs: 1_000 }).catch(() => null)),
  );
  await client.close();
  await transport.close();
  return statuses;
}

import { execFile, execFileSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { buildGoProgram } from "../peers/go-peer.ts";
import {
  type Cluster,
  type ClusterOptions,
  findFreeAddress,
  loopback,
  Member,
  stopAll,
  waitForLeader,
} from "./cluster.ts";
import { writeSelfSignedCertificate } from "./self-signed-certificate.ts";

/** The programs that {@link findEtcd} built. */
export interface Etcd {
  readonly server: string;
  readonly client: string;
  /** The server's version, such as `3.7.5`. */
  readonly version: string;
}

export interface EtcdCluster extends Cluster {
  /** Returns the command line of the Go client. `peers/etcd/main.go` describes the modes. */
  getClientCommand(mode: "rounds" | "sequential" | "leader"): [string, ...string[]];
}

let built: Etcd | null | undefined;

/**
 * Builds the client in `bench/peers/etcd`, and the server from its published module unless
 * `OCTOPII_BENCH_ETCD` names one. Later calls return the same programs.
 * @returns Null if Go is missing, a build fails, or the server is older than 3.6.
 */
export function findEtcd(): Etcd | null {
  if (built === undefined) built = buildEtcd();
  return built;
}

function buildEtcd(): Etcd | null {
  console.error("etcd: building with Go, which takes a few minutes the first time");
  try {
    const client = buildGoProgram("etcd", "etcd-peer");
    const server =
      process.env.OCTOPII_BENCH_ETCD ?? buildGoProgram("etcd", "etcd", "go.etcd.io/etcd/server/v3");
    const output = execFileSync(server, ["--version"], { encoding: "utf8" });
    const version = /etcd Version: (\S+)/.exec(output)?.[1] ?? "0";
    if (version.localeCompare("3.6", "en", { numeric: true }) < 0)
      throw new Error(`${server} has version ${version}, but 3.6 or later is required`);
    return { server, client, version };
  } catch (error) {
    console.error(`etcd: missing (${(error as Error).message}). It needs Go; see bench/README.md.`);
    return null;
  }
}

/**
 * Starts etcd with mutual TLS for clients and peers, and otherwise defaults. Waits for a leader.
 */
export async function startEtcdCluster(etcd: Etcd, options: ClusterOptions): Promise<EtcdCluster> {
  writeSelfSignedCertificate(
    options.directory,
    (options.hosts ?? [loopback]).map(({ ip }) => ip),
  );
  const members = await configureMembers(etcd, options);
  for (const member of members) member.start();
  const endpoints = members.map(({ address }) => address);
  const getClientCommand: EtcdCluster["getClientCommand"] = (mode) => [
    etcd.client,
    mode,
    options.directory,
    ...endpoints,
  ];
  const findLeader = () =>
    waitForLeader(members, async () => {
      const [program, ...args] = getClientCommand("leader");
      const { stdout } = await promisify(execFile)(program, args);
      return members.find(({ address }) => address === stdout.trim());
    });
  await findLeader();
  return { members, getClientCommand, findLeader, close: () => stopAll(members, "SIGKILL") };
}

async function configureMembers(
  { server }: Etcd,
  { directory, size = 3, hosts }: ClusterOptions,
): Promise<Member[]> {
  const nodes = [];
  for (let id = 1; id <= size; id++) {
    const host = hosts?.[id - 1] ?? loopback;
    const peerUrl = `https://${await findFreeAddress(host)}`;
    nodes.push({ name: `node-${id}`, peerUrl, address: await findFreeAddress(host), ...host });
  }
  const initialCluster = nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  const tlsFlags = ["--", "--peer-"].flatMap((prefix) => [
    `${prefix}cert-file=${join(directory, "tls.crt")}`,
    `${prefix}key-file=${join(directory, "tls.key")}`,
    `${prefix}trusted-ca-file=${join(directory, "tls.crt")}`,
    `${prefix}client-cert-auth`,
  ]);
  return nodes.map(({ name, peerUrl, address, commandPrefix }) => {
    const command = [
      ...commandPrefix,
      server,
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=https://${address}`,
      `--advertise-client-urls=https://${address}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${initialCluster}`,
      // At the default level, etcd spends CPU time on logging each slow request under load.
      "--log-level=error",
      ...tlsFlags,
    ];
    return new Member(address, command, join(directory, `${name}.log`));
  });
}

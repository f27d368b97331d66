import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { withDirectory } from "../store/cluster.js";
import type { Cluster, Member } from "./cluster.js";
import { type Etcd, startEtcdCluster } from "./etcd-cluster.js";
import type { Round, RoundResult } from "./load.js";
import type { ClientSetup } from "./octopii-client.js";
import { getProfileFlags, startOctopiiCluster } from "./octopii-cluster.js";
import { writeSelfSignedCertificate } from "./self-signed-certificate.js";

/** `node` is `octopii node`, and `embedded` calls `startNode()`. Both have default options. */
export type ContenderName =
  | "node"
  | "embedded"
  | "tcp"
  | "quic"
  | "quic-jumbo"
  | "etcd"
  | "floor"
  | "redis"
  | "postgres";

/** A running cluster and its client process. */
export interface Contender {
  readonly members: readonly Member[];
  /** Returns the process IDs of the nodes. Call it after the first round. */
  listNodeProcesses(): number[];
  run(round: Round): Promise<RoundResult>;
  close(): Promise<void>;
}

export type Contenders = ReadonlyMap<ContenderName, Contender>;

/** How to start the contenders. Each has three nodes on loopback. */
export interface Setup {
  /** Null if etcd is missing or was not selected. */
  readonly etcd: Etcd | null;
  /** Runs a store that also has transfers, instead of the CLI's. */
  readonly hasAccounts?: boolean;
}

/** The UDP payload of a 9,000-byte Ethernet frame over IPv6. */
const jumboPayloadBytes = 8_952;

/** Starts the contenders, calls `run`, and stops them. Omits etcd if it is missing. */
export function withContenders<Result>(
  names: readonly ContenderName[],
  setup: Setup,
  run: (contenders: Contenders) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (parent) => {
    const contenders = new Map<ContenderName, Contender>();
    try {
      for (const name of names) {
        const directory = join(parent, name);
        mkdirSync(directory);
        const contender = await startContender(name, directory, setup);
        if (contender !== null) contenders.set(name, contender);
      }
      return await run(contenders);
    } finally {
      for (const contender of contenders.values()) await contender.close();
    }
  });
}

async function startContender(
  name: ContenderName,
  directory: string,
  { etcd, hasAccounts }: Setup,
): Promise<Contender | null> {
  if (name === "floor") {
    writeSelfSignedCertificate(directory, ["127.0.0.1"]);
    return startClient(name, getScriptCommand("floor.ts", directory));
  }
  if (name === "redis" || name === "postgres")
    return startClient(name, getScriptCommand(`databases/${name}.ts`, directory));
  if (name === "etcd") {
    if (etcd === null) return null;
    const cluster = await startEtcdCluster(etcd, { directory });
    return startClient(name, cluster.getClientCommand("rounds"), cluster);
  }
  const transport = name === "tcp" ? "tcp" : name.startsWith("quic") ? "quic" : "auto";
  const transportOptions =
    name === "quic-jumbo" ? { udpPayloadBytes: jumboPayloadBytes } : undefined;
  const getCommand =
    hasAccounts || name === "embedded"
      ? (home: string) => getScriptCommand("databases/accounts-node.ts", home)
      : undefined;
  const cluster = await startOctopiiCluster({ directory, getCommand, transport, transportOptions });
  const leader = await cluster.findLeader();
  const addresses = [...new Set([leader, ...cluster.members])].map(({ address }) => address);
  const setup: ClientSetup = {
    addresses,
    certificates: cluster.clientCertificates,
    ...(transport !== "auto" && { transport }),
    ...transportOptions,
  };
  const profileFlags = getProfileFlags(`${name}-client`);
  const command = getScriptCommand("octopii-client.ts", JSON.stringify(setup), profileFlags);
  if (profileFlags.length > 0)
    process.stderr.write(`${name}: node ${cluster.members.indexOf(leader) + 1} is the leader\n`);
  return startClient(name, command, cluster);
}

/** Returns the command that runs `script`, whose path is relative to this file. */
export function getScriptCommand(script: string, argument: string, flags: string[] = []): string[] {
  const file = join(import.meta.dirname, script);
  return [process.execPath, ...flags, ...process.execArgv, file, argument];
}

/** The floor's client starts its nodes. Its other child is the TypeScript compiler. */
function listFloorNodes(pid: number | undefined): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  return children
    .filter((child) => readFileSync(`/proc/${child}/cmdline`, "utf8").includes("floor.ts"))
    .map(Number);
}

function startClient(name: string, command: readonly string[], cluster?: Cluster): Contender {
  const [program = "", ...args] = command;
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  // The next round reports an early exit.
  child.stdin.on("error", () => undefined);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    members: cluster?.members ?? [],
    listNodeProcesses: () => cluster?.members.map(({ pid }) => pid) ?? listFloorNodes(child.pid),
    async run(round) {
      child.stdin.write(`${JSON.stringify(round)}\n`);
      const line = await lines.next();
      if (line.done) throw new Error(`The ${name} client exited during a round.`);
      const result = JSON.parse(line.value) as RoundResult;
      if (result.failures > 0) process.stderr.write(`${name}: ${result.failures} calls failed\n`);
      return result;
    },
    async close() {
      child.stdin.end();
      await exited;
      await cluster?.close();
    },
  };
}

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { withDirectory } from "../store/cluster.ts";
import type { Cluster, Member } from "./cluster.ts";
import { findPostgresProgram, findVersion } from "./databases/programs.ts";
import { type Etcd, findEtcd, startEtcdCluster } from "./etcd-cluster.ts";
import { startLineProcess } from "./line-process.ts";
import type { Round, RoundResult } from "./load.ts";
import { startOctopiiCluster } from "./octopii-cluster.ts";
import { getScriptCommand } from "./probed-member.ts";

/**
 * `node` is `octopii node`, and `embedded` calls `startNode()`, both with default options. `tcp` is
 * `node` with that transport. `typed` is `createNode()` with a state machine of
 * `defineStateMachine()`.
 */
export const contenderNames = [
  "node",
  "embedded",
  "tcp",
  "typed",
  "etcd",
  "redis",
  "postgres",
] as const;
export type ContenderName = (typeof contenderNames)[number];

const nodeSettings = {
  node: {},
  embedded: { script: "databases/accounts-node.ts" },
  tcp: { transport: "tcp" },
  typed: { script: "typed/items-node.ts" },
} as const;

/** A running cluster and its client process. */
export interface Contender {
  readonly members: readonly Member[];
  run(round: Round): Promise<RoundResult>;
  close(): Promise<void>;
}

export type Contenders = ReadonlyMap<ContenderName, Contender>;

/** Returns a contender's name and version for a row, or null if its programs are missing. */
export function findTitle(name: ContenderName): string | null {
  const label = (title: string, version?: string | null) =>
    version ? `${title} ${version}` : null;
  if (name === "redis")
    return label(
      "Redis",
      findVersion(() => "redis-server"),
    );
  if (name === "postgres") return label("PostgreSQL", findVersion(findPostgresProgram));
  if (name === "etcd") return label("etcd", findEtcd()?.version);
  return name === "tcp" ? "Octopii on TCP" : "Octopii";
}

/** Starts three servers and a client for each contender that is not missing, and calls `run`. */
export function withContenders<Result>(
  names: readonly ContenderName[],
  run: (contenders: Contenders) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (parent) => {
    const contenders = new Map<ContenderName, Contender>();
    try {
      for (const name of names.filter((one) => findTitle(one) !== null)) {
        const directory = join(parent, name);
        mkdirSync(directory);
        contenders.set(name, await startContender(name, directory));
      }
      return await run(contenders);
    } finally {
      for (const contender of contenders.values()) await contender.close();
    }
  });
}

async function startContender(name: ContenderName, directory: string): Promise<Contender> {
  if (name === "redis" || name === "postgres")
    return startClient(name, getScriptCommand(`databases/${name}.ts`, name, directory));
  if (name === "etcd") {
    const cluster = await startEtcdCluster(findEtcd() as Etcd, { directory });
    return startClient(name, cluster.getClientCommand("rounds"), cluster);
  }
  const cluster = await startOctopiiCluster({ directory, ...nodeSettings[name] });
  if (process.env.OCTOPII_BENCH_PROFILES !== undefined)
    console.error(`${name}: node ${cluster.members.indexOf(await cluster.findLeader()) + 1} leads`);
  const options = JSON.stringify(await cluster.getConnectOptions());
  const script = name === "typed" ? "typed/items-client.ts" : "octopii-client.ts";
  return startClient(name, getScriptCommand(script, `${name}-client`, options), cluster);
}

function startClient(name: string, command: readonly string[], cluster?: Cluster): Contender {
  const client = startLineProcess<RoundResult>(command);
  return {
    members: cluster?.members ?? [],
    async run(round) {
      const result = await client.ask(JSON.stringify(round));
      if (result.failures > 0) process.stderr.write(`${name}: ${result.failures} calls failed\n`);
      return result;
    },
    async close() {
      await client.close();
      await cluster?.close();
    },
  };
}

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { withDirectory } from "../store/cluster.js";
import type { Cluster, Member } from "./cluster.js";
import { findPostgresProgram, findVersion } from "./databases/programs.js";
import { type Etcd, findEtcd, startEtcdCluster } from "./etcd-cluster.js";
import type { Round, RoundResult } from "./load.js";
import { getProfileFlags, startOctopiiCluster } from "./octopii-cluster.js";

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
    return startClient(name, getScriptCommand(`databases/${name}.ts`, directory));
  if (name === "etcd") {
    const cluster = await startEtcdCluster(findEtcd() as Etcd, { directory });
    return startClient(name, cluster.getClientCommand("rounds"), cluster);
  }
  const isTyped = name === "typed";
  const getCommand = (home: string): string[] =>
    getScriptCommand(
      isTyped ? "typed/items-node.ts" : "databases/accounts-node.ts",
      home,
      getProfileFlags(`${name}-${basename(home)}`),
    );
  const cluster = await startOctopiiCluster({
    directory,
    ...(name === "tcp" && { transport: name }),
    ...((name === "embedded" || isTyped) && { getCommand }),
  });
  const profileFlags = getProfileFlags(`${name}-client`);
  if (profileFlags.length > 0)
    console.error(`${name}: node ${cluster.members.indexOf(await cluster.findLeader()) + 1} leads`);
  const options = JSON.stringify(await cluster.getConnectOptions());
  const script = isTyped ? "typed/items-client.ts" : "octopii-client.ts";
  return startClient(name, getScriptCommand(script, options, profileFlags), cluster);
}

/** Returns the command that runs `script`, whose path is relative to this file. */
export function getScriptCommand(script: string, argument: string, flags: string[] = []): string[] {
  const file = join(import.meta.dirname, script);
  return [process.execPath, ...flags, ...process.execArgv, file, argument];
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

import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { connect, type Store } from "@octopii/store";
import { findFreePort, type Member } from "../cluster/cluster.js";
import { getScriptCommand } from "../cluster/contenders.js";
import { waitUntilReady } from "../cluster/databases/programs.js";
import { getProfileFlags, startOctopiiCluster } from "../cluster/octopii-cluster.js";
import { readSize, withDirectory } from "../store/cluster.js";
import type { EngineName } from "../store/rows-store.js";
import type { defineUsers } from "./users.js";
import type { Probes } from "./users-node.js";

type Users = ReturnType<typeof defineUsers>;

export interface UsersCluster {
  readonly members: readonly Member[];
  /** Follows the leader. */
  readonly client: Store<Users>;
  /** Returns a client that uses only a follower. */
  connectToFollower(): Promise<Store<Users>>;
  probe<Name extends keyof Probes>(member: Member, name: Name): ReturnType<Probes[Name]>;
  /** Runs the first step of a rolling deploy. Returns when the restarted node leads. */
  deployIndex(): Promise<Member>;
}

export const rowCount = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
export const teams = Math.ceil(rowCount / 100);

/** Starts node processes with default options on TCP, calls `run`, and stops them. */
export function withUsersCluster<Result>(
  { size, engine, indexCount }: { size: number; engine: EngineName; indexCount: number },
  run: (cluster: UsersCluster) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const httpPorts = await Promise.all(Array.from({ length: size }, findFreePort));
    const getCommand = (home: string): string[] => {
      const flags = getProfileFlags(`tables-${engine}-${indexCount}-${basename(home)}-of-${size}`);
      return [...getScriptCommand("../tables/users-node.ts", home, flags), engine, `${indexCount}`];
    };
    const transport = "tcp";
    const cluster = await startOctopiiCluster({
      directory,
      size,
      transport,
      httpPorts,
      getCommand,
    });
    const { members, clientCertificates: certificates } = cluster;
    const connectTo = (chosen: readonly Member[]): Store<Users> =>
      connect<Users>({ addresses: chosen.map(({ address }) => address), certificates, transport });
    const findFollower = async (): Promise<Member> =>
      members[(members.indexOf(await cluster.findLeader()) + 1) % size] as Member;
    const probe = (async (member: Member, name: string) => {
      const response = await fetch(
        `http://127.0.0.1:${httpPorts[members.indexOf(member)]}/${name}`,
      );
      return response.json();
    }) as UsersCluster["probe"];
    const deployIndex = async (): Promise<Member> => {
      const member = await findFollower();
      await member.stop("SIGTERM");
      writeFileSync(join(directory, `node-${members.indexOf(member) + 1}`, "deployed"), "");
      member.start();
      await waitUntilReady([member], () => probe(member, "watchBlocksOnceLeader"));
      return member;
    };
    const client = connectTo([...new Set([await cluster.findLeader(), ...members])]);
    const connectToFollower = async () => connectTo([await findFollower()]);
    try {
      return await run({ members, client, connectToFollower, probe, deployIndex });
    } finally {
      await client.close();
      await cluster.close();
    }
  });
}

/** Writes the users from 0 to `rowCount`, exclusive. */
export async function fill({ client }: UsersCluster): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < rowCount) {
      const from = next;
      next = Math.min(rowCount, from + 1_000);
      await client.commands.fill({ from, to: next, teams }, { timeoutMs: 120_000 });
    }
  };
  await Promise.all(Array.from({ length: 4 }, write));
}

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../cluster/cluster.ts";
import type { RoundResult } from "../cluster/load.ts";
import { createProbedCluster, findLeader } from "../cluster/probed-member.ts";
import { createMembers, createPeerClient, getTitle } from "../libraries/systems.ts";
import type { CallsProbes } from "./calls-process.ts";
import { type MachineKind, rowCount, type WorkName } from "./machines.ts";

export interface Load {
  readonly machine: MachineKind;
  readonly work: WorkName;
  readonly from: "leader" | "follower" | "client";
  readonly inFlight: number;
}

/** Three members and a client, each in its own process. */
export interface Contender {
  readonly title: string;
  readonly processes: readonly Member[];
  start(): Promise<void>;
  run(load: Load, durationMs: number): Promise<RoundResult>;
}

const script = "../calls/calls-process.ts";

/** @param checkout - The directory of a built checkout. */
export async function createOctopii(
  title: string,
  checkout: string,
  machine: Load["machine"],
  parent: string,
): Promise<Contender> {
  const name = `${machine}-${title.replaceAll(" ", "-")}`;
  const directory = join(parent, name);
  mkdirSync(directory);
  const { members, client } = await createProbedCluster<CallsProbes>(
    script,
    directory,
    machine,
    checkout,
  );
  const processes = [...members, client];
  return {
    title,
    processes,
    async start() {
      for (const one of processes) one.start();
      await (await findLeader(processes)).call("fill");
    },
    async run({ work, from, inFlight }, durationMs) {
      const leader = await findLeader(members);
      const follower = members.find((member) => member !== leader) ?? leader;
      return { leader, follower, client }[from].call("run", { work, inFlight, durationMs });
    },
  };
}

/** Returns hashicorp/raft, which has only a client's puts, or null if Go is missing. */
export async function createHashicorp(parent: string): Promise<Contender | null> {
  const system = { name: "hashicorp", keys: rowCount } as const;
  const directory = join(parent, system.name);
  mkdirSync(directory);
  const members = await createMembers(system, directory);
  if (members === null) return null;
  const client = await createPeerClient(directory);
  const processes = [...members, client];
  return {
    title: getTitle(system),
    processes,
    async start() {
      for (const one of processes) one.start();
      await (await findLeader(processes)).call("fill", system);
    },
    async run({ inFlight }, durationMs) {
      const server = await (await findLeader(members)).call("callAddress");
      return client.call("run", { keys: rowCount, inFlight, durationMs, server });
    },
  };
}

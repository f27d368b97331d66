import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { baseline, checkout } from "../cluster/checkouts.ts";
import type { Member } from "../cluster/cluster.ts";
import {
  createProbedCluster,
  createProbedProcess,
  findLeader,
  type ProbedMember,
} from "../cluster/probed-member.ts";
import { isContending } from "../cluster/settings.ts";
import type { BuildName } from "./compare-builds.ts";
import type { NodeProbes } from "./files-process.ts";
import { createNatsCluster } from "./nats-cluster.ts";

export type Role = "client" | "leader" | "follower";
export type Caller = ProbedMember<NodeProbes>;

/** Three servers and a client, each in its own process. They have not started. */
export interface Contender {
  readonly name: BuildName | "nats";
  readonly directory: string;
  readonly processes: readonly Member[];
  /** The addresses at which the servers accept clients. */
  readonly addresses: string[];
  readonly client: Caller;
  /** Waits for a leader. NATS has only its client, for every role. */
  findCaller(role: Role): Promise<Caller>;
}

/** Returns this build, and the selected ones that are not missing. */
export function listBuilds(): { name: BuildName; checkout: string }[] {
  const builds: ReturnType<typeof listBuilds> = [{ name: "this build", checkout }];
  // Two clusters of one build differ too. The control shows by how much.
  if (isContending("control")) builds.push({ name: "control", checkout });
  if (isContending("baseline") && baseline !== undefined)
    builds.push({ name: "baseline", checkout: baseline });
  return builds;
}

/** Returns a cluster of each build, and NATS if it is needed, selected and not missing. */
export async function createContenders(parent: string, needsNats: boolean): Promise<Contender[]> {
  const contenders: Contender[] = [];
  for (const build of listBuilds())
    contenders.push(await createOctopii(build.name, build.checkout, parent));
  if (needsNats && isContending("nats")) contenders.push(...(await createNats(parent)));
  return contenders;
}

async function createOctopii(
  name: Contender["name"],
  build: string,
  parent: string,
): Promise<Contender> {
  const directory = join(parent, name.replaceAll(" ", "-"));
  mkdirSync(directory);
  const { members, client, addresses } = await createProbedCluster<NodeProbes>(
    "../files/files-process.ts",
    directory,
    build,
  );
  async function findCaller(role: Role): Promise<Caller> {
    if (role === "client") return client;
    const leader = await findLeader(members);
    return role === "leader" ? leader : (members.find((one) => one !== leader) as Caller);
  }
  return { name, directory, processes: [...members, client], addresses, client, findCaller };
}

async function createNats(directory: string): Promise<Contender[]> {
  const nats = await createNatsCluster(directory);
  if (nats === null) return [];
  const client = await createProbedProcess<NodeProbes>(
    "../files/nats-client.ts",
    nats.clientOptions,
    join(directory, "nats-client"),
  );
  const processes = [...nats.servers, client];
  const addresses = nats.clientOptions.servers;
  return [
    { name: "nats", directory, processes, addresses, client, findCaller: async () => client },
  ];
}

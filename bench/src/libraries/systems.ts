import { join } from "node:path";
import { findFreeAddress, loopback } from "../cluster/cluster.ts";
import { createProbedCluster, ProbedMember } from "../cluster/probed-member.ts";
import { writeSelfSignedCertificate } from "../cluster/self-signed-certificate.ts";
import { buildGoProgram, findGoPeer } from "../peers/go-peer.ts";
import type { MapProbes } from "./map-node.ts";

/** Only the peers in Go have `callAddress`, and only their client reads `server`. */
type Probes = Omit<MapProbes, "run"> & {
  callAddress(): string;
  run(round: Parameters<MapProbes["run"]>[0] & { server?: string }): ReturnType<MapProbes["run"]>;
};
export type MapMember = ProbedMember<Probes>;

/** One of Octopii's two APIs or a peer, and the size of its map. */
export interface System {
  readonly name: "typed" | "hand-written" | "hashicorp" | "dragonboat";
  readonly keys: number;
}

/** The versions are those of `peers/libraries/go.mod`. */
export function getTitle({ name, keys }: System): string {
  if (name === "hashicorp") return "hashicorp/raft 1.8.0";
  if (name === "dragonboat") return "dragonboat 3.3.8";
  return `Octopii, ${name}, ${keys.toLocaleString("en")} items`;
}

/** Returns a client of the peer whose members were created in `directory`. It has not started. */
export async function createPeerClient(directory: string): Promise<MapMember> {
  const address = await findFreeAddress();
  const command = [buildGoProgram("libraries", "library-peer"), "client", directory, address];
  return new ProbedMember<Probes>(address, command, join(directory, "client.log"));
}

/** Returns three members that have not started, or null for a peer that is missing. */
export async function createMembers(
  { name }: System,
  directory: string,
): Promise<MapMember[] | null> {
  if (name === "typed" || name === "hand-written")
    return (await createProbedCluster<Probes>("../libraries/map-node.ts", directory, name)).members;
  const program = findGoPeer("libraries", "library-peer");
  if (program === null) return null;
  writeSelfSignedCertificate(directory, [loopback.ip]);
  const ids = ["1", "2", "3"];
  const raftAddresses = await Promise.all(ids.map(() => findFreeAddress()));
  return Promise.all(
    ids.map(async (id) => {
      const address = await findFreeAddress();
      const command = [program, name, directory, address, id, ...raftAddresses];
      return new ProbedMember<Probes>(address, command, join(directory, `node-${id}.log`));
    }),
  );
}

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Member, NodeOptions } from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { type ClusterOptions, findFreeAddress } from "../cluster/cluster.ts";
import { createIssuer } from "../cluster/create-issuer.ts";

/** Calls `run` with a new directory on the benchmarked disk, and removes it afterwards. */
export async function withDirectory<Result>(
  run: (directory: string) => Promise<Result>,
): Promise<Result> {
  const parent = process.env.OCTOPII_BENCH_DIRECTORY ?? join(import.meta.dirname, "../../.cache");
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, "store-"));
  try {
    return await run(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The options of a new cluster with mutual TLS. */
export interface ClusterPlan {
  readonly nodes: readonly PlannedNode[];
  /** The options of `connect()`. */
  readonly client: { readonly addresses: string[]; readonly credentials: TlsCredentials };
}

export type PlannedNode = NodeOptions & {
  readonly id: number;
  readonly members: readonly Member[];
  readonly directory: string;
  readonly credentials: TlsCredentials;
};

export async function planCluster(
  { directory, size = 3, hosts }: ClusterOptions,
  clientRole?: "admin",
): Promise<ClusterPlan> {
  const cluster = "bench";
  const { issueNode, issueClient } = await createIssuer(cluster);
  const addresses = await Promise.all(
    Array.from({ length: size }, (_, at) => findFreeAddress(hosts?.[at])),
  );
  const members = addresses.map((address, at) => ({ id: at + 1, address }));
  const nodes = await Promise.all(
    members.map(async ({ id, address }) => ({
      cluster,
      id,
      members,
      listenAddress: address,
      directory: join(directory, `node-${id}`),
      credentials: await issueNode(id),
    })),
  );
  const client = { addresses, credentials: await issueClient(clientRole) };
  return { nodes, client };
}

/** Reads a size from an environment variable. */
export function readSize(name: string, fallback: number): number {
  const size = Number(process.env[name] ?? fallback);
  if (Number.isSafeInteger(size) && size > 0) return size;
  throw new RangeError(`${name} must be a positive integer, but it is "${process.env[name]}".`);
}

import { connect, type Store } from "@octopii/store";

import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import type { ProbedMember } from "../cluster/probed-member.ts";
import { sendInBatches } from "../load/timing.ts";
import { readSize, withDirectory } from "../store/cluster.ts";
import type { EngineName } from "../store/rows-store.ts";
import type { UsersStore } from "./users.ts";
import type { UsersProbes } from "./users-node.ts";

export type Users = Store<UsersStore>;

export const rowCount = readSize("OCTOPII_BENCH_ROWS", 250_000);
export const teams = Math.ceil(rowCount / 100);

/** Starts node processes, calls `run` with a client, and stops them. */
export function withUsersCluster<Result>(
  engine: EngineName,
  size: number,
  run: (client: Users, nodes: readonly ProbedMember<UsersProbes>[]) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const cluster = await startOctopiiCluster<UsersProbes>({
      directory,
      size,
      script: "../tables/users-node.ts",
      args: [engine],
    });
    const client = connect<UsersStore>(await cluster.getConnectOptions());
    try {
      return await run(client, cluster.members);
    } finally {
      await client.close();
      await cluster.close();
    }
  });
}

/** Writes the users from 0 to `rowCount`, exclusive. */
export async function fill(client: Users): Promise<void> {
  await sendInBatches({ count: rowCount, size: 1_000, inFlight: 4 }, (from, to) =>
    client.commands.fill({ from, to, teams }, { timeoutMs: 120_000 }),
  );
}

import { basename } from "node:path";
import { connect, type Store } from "@octopii/store";
import { getScriptCommand } from "../cluster/contenders.js";
import {
  getProfileFlags,
  type OctopiiOptions,
  startOctopiiCluster,
} from "../cluster/octopii-cluster.js";
import { readSize, withDirectory } from "../store/cluster.js";
import type { EngineName } from "../store/rows-store.js";
import type { usersStore } from "./users.js";

export type Users = Store<typeof usersStore>;

export const rowCount = readSize("OCTOPII_BENCH_ROWS", 250_000);
export const teams = Math.ceil(rowCount / 100);

/** Starts node processes, calls `run` with a client, and stops them. */
export function withUsersCluster<Result>(
  engine: EngineName,
  options: Pick<OctopiiOptions, "size" | "httpPorts">,
  run: (client: Users) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const getCommand = (home: string): string[] => {
      const flags = getProfileFlags(`tables-${engine}-${basename(home)}-of-${options.size}`);
      return [...getScriptCommand("../tables/users-node.ts", home, flags), engine];
    };
    const cluster = await startOctopiiCluster({ ...options, directory, getCommand });
    const client = connect<typeof usersStore>(await cluster.getConnectOptions());
    try {
      return await run(client);
    } finally {
      await client.close();
      await cluster.close();
    }
  });
}

/** Writes the users from 0 to `rowCount`, exclusive. */
export async function fill(client: Users): Promise<void> {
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

import { keyValueStore, type NodeOptions } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { type ClusterSettings, createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { type ContinuousBackupOptions, continuousBackup } from "../../src/index.ts";
import { readBackups } from "./backups.ts";

/** Starts a simulated cluster with a continuous backup, and waits for the first upload. */
export async function start(
  backup: Partial<ContinuousBackupOptions> = {},
  { size = 3, ...options }: Partial<NodeOptions> & { size?: number } = {},
  simulation: ClusterSettings["simulation"] = {},
) {
  const destination = new MemoryDestination();
  const digests = new Map<number, string>();
  const cluster = withWrites(
    createCluster(keyValueStore, {
      size,
      simulation,
      options: { tickMs: 100, backup: { destination, ...backup }, ...options },
      dependencies: (id) => ({
        continuousBackup,
        stateMachine: { ...keyValueStore(), digest: () => digests.get(id) ?? "" },
      }),
    }),
  );
  const { world, leader } = cluster;
  await cluster.start();
  await cluster.write(1);
  await world.runUntil(() => leader().status().lastBackupAt !== null);
  /** Writes `count` keys, and waits for the default lag. */
  const write = async (count = 1): Promise<void> => {
    await cluster.write(count);
    await world.runFor(5_000);
  };
  const now = () => Math.floor(cluster.leaderProcess().clock.wallTime());
  const getAlarms = () => leader().status().alarms;
  const backups = readBackups(cluster, destination);
  return { ...cluster, ...backups, destination, digests, write, now, getAlarms };
}

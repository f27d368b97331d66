import { keyValueStore, type NodeOptions } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { type ContinuousBackupOptions, continuousBackup } from "../../src/index.ts";
import { readBackups } from "./backups.ts";

/** Creates a simulated cluster whose members have `perNode`, unless `own` has other options. */
export function createPerNode(options: Partial<NodeOptions> = {}) {
  const disks = new Map<number, MemoryDestination>();
  const getDisk = (id: number) => disks.getOrInsertComputed(id, () => new MemoryDestination());
  /** Applies at a node's next start. Null removes the option `backup`. */
  const own = new Map<number, Partial<ContinuousBackupOptions> | null>();
  const getBackup = (id: number) =>
    own.get(id) === null
      ? {}
      : { backup: { destination: getDisk(id), perNode: true, maxLagMs: 1_000, ...own.get(id) } };
  const cluster = withWrites(
    createCluster(keyValueStore, {
      options: (id) => ({ tickMs: 100, ...getBackup(id), ...options }),
      dependencies: { continuousBackup },
    }),
  );
  const { world, nodes, node } = cluster;
  const now = () => Math.floor(world.clock().wallTime());
  const getAlarm = (id: number) =>
    node(id)
      .status()
      .alarms.find(({ type }) => type === "backupLate")?.message;
  const within = (isDone: () => unknown) =>
    world.runUntil(() => Boolean(isDone()), { withinMs: 60_000 });
  return {
    ...cluster,
    own,
    now,
    getDisk,
    getAlarm,
    /** Runs the world until a condition holds. Fails after a minute. */
    within,
    read: (id: number) => readBackups(cluster, getDisk(id)),
    /** Writes a key, and returns a time at which it was the last write. */
    async mark(): Promise<number> {
      await cluster.write(1);
      await world.runFor(300);
      const time = now();
      await world.runFor(300);
      return time;
    },
    /** Waits until the members have backed up everything until now, and have no alarm. */
    async waitForBackup(ids = nodes.map(({ id }) => id)): Promise<void> {
      const time = now();
      const isDone = (id: number) => (node(id).status().lastBackupAt ?? 0) >= time;
      await within(() => ids.every((id) => isDone(id) && getAlarm(id) === undefined));
    },
  };
}

/** Also starts the members, and waits for their first uploads. */
export async function startPerNode(options: Partial<NodeOptions> = {}) {
  const cluster = createPerNode(options);
  await cluster.start();
  await cluster.write(1);
  await cluster.waitForBackup();
  return cluster;
}

import { sleep } from "@octopii/common";
import { keyValueStore } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { expect, it } from "vitest";
import { continuousBackup } from "../src/index.ts";
import { readBackups } from "./support/backups.ts";

it.for([3_000, 9_000])("finishes a backup whose snapshot() blocks for %i ms", async (blockMs) => {
  const destination = new MemoryDestination();
  const blocked: number[] = [];
  // The uploader waits for its first head, so that the snapshots of the bootstrap do not block.
  let isStarted = false;
  destination.before = (operation) => {
    if (operation === "putHead" && !isStarted) throw new Error("503 Slow Down");
  };
  const createMachine = (id: number) => {
    const machine = keyValueStore();
    const snapshot = () => {
      if (!isStarted) return machine.snapshot();
      const process = cluster.world.processes().find(({ name }) => name === `n${id}`);
      blocked.push(id);
      process?.pause();
      void sleep(cluster.world.scheduler(), blockMs).then(() => process?.resume());
      return machine.snapshot();
    };
    return { ...machine, snapshot };
  };
  const cluster = withWrites(
    createCluster(keyValueStore, {
      size: 3,
      options: { tickMs: 100, backup: { destination } },
      dependencies: (id) => ({ continuousBackup, stateMachine: createMachine(id) }),
    }),
  );
  const { replay } = readBackups(cluster, destination);
  await cluster.start();
  await cluster.write(2);
  await cluster.world.runFor(1_000);
  isStarted = true;
  await cluster.world.runFor(4 * blockMs + 15_000);
  expect(cluster.leader().status().lastBackupAt).not.toBeNull();
  // The first leader has lost its term, and no voter has blocked twice.
  expect(blocked.length).toBeGreaterThan(1);
  expect(new Set(blocked).size).toBe(blocked.length);

  await cluster.write(2);
  await cluster.world.runFor(5_000);
  expect((await replay()).rows).toEqual(cluster.acknowledged);
  expect(cluster.leader().status().alarms).not.toContainEqual(
    expect.objectContaining({ type: "backupLate" }),
  );
});

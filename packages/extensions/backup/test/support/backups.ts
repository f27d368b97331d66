import { keyValueStore } from "@octopii/core";
import type { TestCluster } from "@octopii/test-helpers/simulated-cluster";
import {
  type BackupDestination,
  listBackups,
  type ReplayOptions,
  replayBackup,
} from "../../src/index.ts";

/** Reads the backup of a cluster of key-value stores, on a host of its own. */
export function readBackups({ world, run }: TestCluster, destination: BackupDestination) {
  const host = world.process("operator");
  return {
    list: () => run(listBackups({ destination }, host)),
    async replay(options: Partial<ReplayOptions> = {}) {
      const machine = keyValueStore();
      const all = { createStateMachine: () => machine, ...options };
      const info = await run(replayBackup({ destination }, "/replayed", all, host));
      return {
        ...info,
        rows: new Map(
          machine.entries().map(([key, value]) => [key, new TextDecoder().decode(value)]),
        ),
      };
    },
  };
}

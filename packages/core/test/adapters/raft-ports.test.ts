import type { LogStorage, SnapshotStorage } from "@octopii/raft";
import {
  type ConformanceCase,
  testLogStorage,
  testSnapshotStorage,
} from "@octopii/raft/conformance";
import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { openWalrus, prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, test } from "vitest";
import { WalrusLogStorage } from "../../src/storage/log/walrus-log-storage.js";
import { FileSnapshotStorage } from "../../src/storage/snapshots/file-snapshot-storage.js";
import { noting } from "./snapshot-lab.js";

/**
 * How far apart the points are at which the cases crash: within one write to the simulated disk.
 */
const stepMs = 0.05;

async function openLog({ fileSystem, scheduler, random }: SimulatedProcess): Promise<LogStorage> {
  return new WalrusLogStorage(
    await openWalrus({ directory: "/log" }, { fileSystem, scheduler, random }),
  );
}

async function openSnapshots({ fileSystem }: SimulatedProcess): Promise<SnapshotStorage> {
  return new FileSnapshotStorage(fileSystem, "/snapshots", noting([]));
}

interface Fixture<Storage> {
  readonly storage: Storage;
  step(): Promise<void>;
  crash(): Promise<Storage>;
}

/**
 * A suite whose every storage is on a simulated disk that loses power; each draws what it keeps of
 * what was not flushed.
 */
function onSimulatedDisks<Storage>(
  suite: (name: string, factory: () => Promise<Fixture<Storage>>) => readonly ConformanceCase[],
  name: string,
  open: (process: SimulatedProcess) => Promise<Storage>,
): void {
  let world: World;
  let machines = 0;
  const factory = async (): Promise<Fixture<Storage>> => {
    let process = world.process(`machine-${machines++}`);
    return {
      storage: await open(process),
      step: () => new Promise((resolve) => void process.scheduler.setTimer(stepMs, resolve)),
      crash: async () => {
        process.crash();
        process = process.restart();
        return open(process);
      },
    };
  };
  for (const { name: title, run } of suite(name, factory)) {
    test(title, async () => {
      world = createSimulation({ seed: title });
      await world.runUntilSettled(run());
    });
  }
}

describe("what a node keeps is kept as Raft needs it", () => {
  // Its WebAssembly is compiled in real time, for which no simulated world waits.
  beforeAll(prepareWalrus);
  onSimulatedDisks(testLogStorage, "log in a Walrus", openLog);
  onSimulatedDisks(testSnapshotStorage, "snapshots in files", openSnapshots);
});

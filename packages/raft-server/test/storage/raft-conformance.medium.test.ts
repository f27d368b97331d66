import type { LogStorage, SnapshotStorage } from "@octopii/raft";
import {
  type ConformanceCase,
  testLogStorage,
  testSnapshotStorage,
} from "@octopii/raft/conformance";
import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { openWalrus, prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, test } from "vitest";
import { FileSnapshotStorage } from "../../src/storage/file-snapshot-storage.ts";
import { WalLogStorage } from "../../src/storage/wal-log-storage.ts";
import { createWarningLogger } from "../support/snapshot-harness.ts";

/** The interval between crash points. It is shorter than one write to the simulated disk. */
const stepMs = 0.05;

async function openLog({ fileSystem, scheduler, random }: SimulatedProcess): Promise<LogStorage> {
  return new WalLogStorage(
    await openWalrus({ directory: "/log" }, { fileSystem, scheduler, random }),
  );
}

async function openSnapshots({ fileSystem }: SimulatedProcess): Promise<SnapshotStorage> {
  return new FileSnapshotStorage("/snapshots", fileSystem, createWarningLogger([]));
}

interface Fixture<Storage> {
  readonly storage: Storage;
  step(): Promise<void>;
  crash(): Promise<Storage>;
}

/**
 * Runs a conformance suite on simulated disks. A crash keeps a random part of the unsynced data.
 */
function runOnSimulatedDisks<Storage>(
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

describe("Raft storage conformance", () => {
  // WebAssembly compiles in real time, and the simulation does not wait for it.
  beforeAll(prepareWalrus);
  runOnSimulatedDisks(testLogStorage, "WalLogStorage", openLog);
  runOnSimulatedDisks(testSnapshotStorage, "FileSnapshotStorage", openSnapshots);
});

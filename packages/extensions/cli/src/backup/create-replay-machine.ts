import { totalmem } from "node:os";
import { getErrorMessage } from "@octopii/common";
import { keyValueStore, type StateMachine } from "@octopii/core";
import type { Engine } from "@octopii/store";
import { createStoreMachine } from "@octopii/store/admin";
import { type Io, usageError } from "../command/command.js";

/** Other processes, such as a node, may be using most of a large machine's memory. */
const maxSnapshotBytesInMemory = 256 * 1024 * 1024;
/** The rows take several times the size of their snapshot, and the log after it adds more. */
const memoryPerSnapshotByte = 16;

interface ReplayedState {
  readonly name: string | null;
  readonly snapshotBytes: number;
  readonly observe: ((machine: StateMachine) => void) | undefined;
}

/** Creates the state machine that replays a backup. A large store keeps its rows on disk. */
export async function createReplayMachine(
  { name, snapshotBytes, observe }: ReplayedState,
  io: Io,
): Promise<StateMachine> {
  if (name?.startsWith("store/")) {
    const engine = isLarge(snapshotBytes) ? await loadLmdbEngine(io) : undefined;
    const machine = createStoreMachine(name.slice("store/".length), engine);
    observe?.(machine);
    return machine;
  }
  if (observe !== undefined) throw usageError("Only a store has a history of rows");
  const machine = keyValueStore();
  if (machine.name === name) return machine;
  throw usageError(
    "This backup is of a custom state machine, so only its code can replay the log. Call replayBackup() of @octopii/backup, and pass the file that it writes",
  );
}

function isLarge(snapshotBytes: number): boolean {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return snapshotBytes > Math.min(maxSnapshotBytesInMemory, memoryBytes / memoryPerSnapshotByte);
}

/** The package is an optional peer. Without it, the rows may still fit in memory. */
async function loadLmdbEngine(io: Io): Promise<Engine | undefined> {
  try {
    const { lmdbEngine } = await import("@octopii/store-lmdb");
    io.stderr.write("The store is large, so it is replayed on disk, in TMPDIR.\n");
    return lmdbEngine();
  } catch (error) {
    io.stderr.write(
      `Warning: the store is large, and is replayed in memory. To use the disk, install @octopii/store-lmdb beside @octopii/cli. Cause: ${getErrorMessage(error)}\n`,
    );
    return undefined;
  }
}

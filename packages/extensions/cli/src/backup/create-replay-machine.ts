import { totalmem } from "node:os";
import { getErrorMessage } from "@octopii/common";
import {
  type BackupInfo,
  defineStateMachine,
  keyValueStore,
  type StateMachine,
} from "@octopii/core";
import type { Engine } from "@octopii/store";
import { createStoreMachine } from "@octopii/store/admin";

import { type CliError, inputError } from "../errors.ts";
import { type Io, printNote } from "../terminal/output.ts";

/** Other processes, such as a node, may be using most of a large machine's memory. */
const maxSnapshotBytesInMemory = 256 * 1024 * 1024;
/** The rows take several times the size of their snapshot, and the log after it adds more. */
const memoryPerSnapshotByte = 16;

/** Why a backup is replayed. Only a store has rows to read, but a typed machine has an export. */
export type ReplayPurpose = "restore" | "verify" | "readRows" | "export";

interface ReplayedState {
  readonly purpose: ReplayPurpose;
  readonly isTyped: boolean;
  readonly name: string | null;
  readonly snapshotBytes: number;
  readonly observe: ((machine: StateMachine) => void) | undefined;
}

/** Creates the state machine that replays a backup. A large store keeps its rows on disk. */
export async function createReplayMachine(
  { purpose, name, isTyped, snapshotBytes, observe }: ReplayedState,
  io: Io,
): Promise<StateMachine> {
  if (!isTyped && name?.startsWith("store/")) {
    const engine = isLarge(snapshotBytes) ? await loadLmdbEngine(io) : undefined;
    const machine = createStoreMachine(name.slice("store/".length), engine);
    observe?.(machine);
    return machine;
  }
  if (purpose === "readRows")
    throw inputError(
      `This command needs a store, but the log is of ${name === null ? "an unnamed state machine" : `the state machine "${name}"`}.`,
    );
  // The log of a typed machine holds changes, so applying it needs none of the handlers.
  if (isTyped && name !== null)
    return defineStateMachine({ name, state: {}, commands: {}, queries: {} }).create();
  if (purpose === "export") throw cannotExportError();
  if (!isHandWritten({ stateMachine: name })) return keyValueStore();
  if (purpose === "verify") return createDiscardingMachine(name);
  throw inputError(
    "This backup is of a hand-written state machine, so only its code can replay the log. Call replayBackup() of @octopii/backup, and restore the file that it writes.",
  );
}

export const cannotExportError = (): CliError =>
  inputError(
    'An export needs a store or a defineStateMachine(), but this state machine is hand-written, so only its code can decode the state. Read it with its own queries, or save it with "octopii backup".',
  );

/** Whether only the application's code can interpret the state and the commands in a backup. */
export function isHandWritten({
  stateMachine,
  isTyped,
}: Pick<BackupInfo, "stateMachine" | "isTyped">): boolean {
  return !isTyped && !stateMachine?.startsWith("store/") && stateMachine !== keyValueStore().name;
}

/** Makes a replay read and check each object. The resulting file has no state to restore. */
function createDiscardingMachine(name: string | null): StateMachine {
  const empty = new Uint8Array(0);
  return {
    ...(name !== null && { name }),
    apply: () => empty,
    query: () => empty,
    snapshot: () => [],
    async restore(chunks) {
      for await (const _chunk of chunks) {
        // Reading a chunk verifies its checksum.
      }
    },
  };
}

function isLarge(snapshotBytes: number): boolean {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return snapshotBytes > Math.min(maxSnapshotBytesInMemory, memoryBytes / memoryPerSnapshotByte);
}

/** The package is an optional peer. Without it, the rows may still fit in memory. */
async function loadLmdbEngine(io: Io): Promise<Engine | undefined> {
  try {
    const { lmdbEngine } = await import("@octopii/store-lmdb");
    printNote(io.stderr, "The store is large, so it is replayed on disk, in TMPDIR.\n");
    return lmdbEngine();
  } catch (error) {
    io.stderr.write(
      `Warning: the store is large, and is replayed in memory. To use the disk, install @octopii/store-lmdb beside @octopii/cli. Cause: ${getErrorMessage(error)}\n`,
    );
    return undefined;
  }
}

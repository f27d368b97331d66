import { hashFnv1a, ifMissing, readU32, readU64, writeU32, writeU64 } from "@octopii/common";
import type { FileSystem, Logger, Scheduler } from "@octopii/interfaces";
import type { RaftNode } from "@octopii/raft";
import { withFile } from "../storage/files.ts";

/** `index u64, checksum u32`, little-endian. */
const markerBytes = 12;
const recordIntervalMs = 1_000;

/**
 * Reads the file `applied` of a data directory, which holds a recent applied index. Applied entries
 * are committed and durable, so a log that ends before that index has lost data. The log reports
 * corruption itself, but an end that was cut off or zeroed, or an older copy of its files, looks
 * like a crash.
 *
 * The file is never fsynced: an outdated, torn or missing marker only detects less. Its checksum
 * covers a `scope`, so that the marker of another log or cluster is ignored.
 * @returns The recorded index, or 0 if there is no valid one.
 */
export async function readAppliedMarker(
  fileSystem: FileSystem,
  directory: string,
  scope: string,
): Promise<number> {
  const file = await fileSystem
    .open(`${directory}/applied`, { mode: "read" })
    .catch(ifMissing(null));
  if (file === null) return 0;
  const bytes = new Uint8Array(markerBytes);
  await withFile(file, () => file.read(bytes, 0));
  const index = readU64(bytes, 0);
  return readU32(bytes, 8) === hashFnv1a(`${scope} ${index}`) ? index : 0;
}

/** See {@link readAppliedMarker}. */
export async function writeAppliedMarker(
  fileSystem: FileSystem,
  directory: string,
  scope: string,
  index: number,
): Promise<void> {
  const path = `${directory}/applied`;
  const bytes = new Uint8Array(markerBytes);
  writeU64(bytes, 0, index);
  writeU32(bytes, 8, hashFnv1a(`${scope} ${index}`));
  const file =
    (await fileSystem.open(path, { mode: "readWrite" }).catch(ifMissing(null))) ??
    (await fileSystem.open(path, { mode: "create" }));
  await withFile(file, () => file.write([bytes], 0));
}

/** Records the applied index once a second, until Raft stops or the returned function is called. */
export function trackAppliedIndex(
  directory: { readonly appliedIndex: number; recordAppliedIndex(index: number): Promise<void> },
  raft: Pick<RaftNode<unknown>, "stoppedBy" | "status">,
  scheduler: Scheduler,
  logger: Logger,
): () => void {
  // After a restart, Raft's applied index starts low and rises with the replay. Recording that
  // would hide a loss that the earlier value detects, so only a higher index is recorded.
  let recorded = directory.appliedIndex;
  let isStopped = false;
  let timer = scheduler.setTimer(recordIntervalMs, () => void run());
  async function run(): Promise<void> {
    if (raft.stoppedBy !== null) return;
    const { appliedIndex, durableIndex } = raft.status();
    const index = Math.min(appliedIndex, durableIndex);
    if (index > recorded) {
      recorded = index;
      await directory
        .recordAppliedIndex(index)
        .catch((error: unknown) => logger.debug({ error }, "Failed to record the applied index"));
    }
    if (!isStopped) timer = scheduler.setTimer(recordIntervalMs, () => void run());
  }
  return () => {
    isStopped = true;
    timer.cancel();
  };
}

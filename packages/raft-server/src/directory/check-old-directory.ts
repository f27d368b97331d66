import { getErrorCode, getErrorMessage } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { type LogContents, repairWalrus } from "@octopii/walrus/tools";
import { mismatchError, type RaftServerError } from "../errors.ts";
import { decodeEntry } from "../storage/entry-record.ts";
import { listDirectory, withFile } from "../storage/files.ts";
import { memberGroup } from "../storage/member-group.ts";
import { parseSnapshotName, type SnapshotError } from "../storage/snapshot-format.ts";
import { readSnapshotChunks } from "../storage/snapshot-reader.ts";
import { entryTopic } from "../storage/wal-log-storage.ts";
import type { OldDataCheck, StorageContext } from "./storage-context.ts";

/** Stored data is intact, but has a format that this release cannot convert. */
export class OldFormatError extends Error {
  /** @param commit - The last commit that reads the format. */
  constructor(commit: string) {
    super(
      `its format is too old for this release. It is not damaged, and has not been changed. Export the data with the build that wrote it (commit ${commit} or earlier), and import it into a new cluster`,
    );
  }
}

/** Replaces the error for a snapshot file of format 1, which lasted until commit b629e5de. */
export function explainOldSnapshot(error: unknown): unknown {
  const { code, details } = error as Partial<SnapshotError>;
  const isOld = code === "OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN" && details?.version === 1;
  return isOld ? new OldFormatError("b629e5de") : error;
}

/** Creates the `DATA_DIRECTORY_MISMATCH` error for an old directory that cannot be converted. */
export function createOldDirectoryError(directory: string, cause: unknown): RaftServerError {
  const problem = getErrorMessage(cause).replace(/\.$/, "");
  const message =
    cause instanceof OldFormatError
      ? `Cannot open ${directory}: ${problem}.`
      : `Cannot convert ${directory} from format 1, and no data has been changed. Start it with the build that wrote it (commit 7c840acd or earlier), which can repair or export it. The cause: ${problem}.`;
  return mismatchError(message, cause);
}

/**
 * Reads the newest snapshot and the later entries of a directory whose `node.json` has format 1.
 *
 * Many releases wrote that format, while their snapshots and entries changed. A normal start would
 * take the oldest of those for damage, or reset a state machine's files before it found out, and it
 * would raise the format, so that the old build refused the directory too. This check therefore
 * runs first, and writes nothing.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` if the data cannot be converted.
 */
export async function checkOldDirectory(
  { config: { directory }, dependencies: { fileSystem, random } }: StorageContext,
  hasWalrusLog: boolean,
  check: OldDataCheck | undefined,
): Promise<void> {
  try {
    const index = await checkSnapshot(fileSystem, `${directory}/snapshots`, check);
    if (!hasWalrusLog || check === undefined) return;
    // Opening a log writes to it. The dry run of a repair only reads it.
    const select = (log: LogContents) => checkEntries(log, index + 1, check).then(() => log);
    await repairWalrus(`${directory}/log`, { dryRun: true, select }, { fileSystem, random });
  } catch (error) {
    // A lock or a failed file operation says nothing about the data.
    if (/^(E[A-Z]+|OCTOPII_WALRUS_(LOCKED|IO_FAILED))$/.test(String(getErrorCode(error))))
      throw error;
    throw createOldDirectoryError(directory, explainOldSnapshot(error));
  }
}

/** Returns the index of the newest snapshot, or 0. */
async function checkSnapshot(
  fileSystem: FileSystem,
  folder: string,
  check: OldDataCheck | undefined,
): Promise<number> {
  const names = await listDirectory(fileSystem, folder);
  const name = names.findLast((one) => one.endsWith(".snapshot") && parseSnapshotName(one));
  if (name === undefined) return 0;
  const path = `${folder}/${name}`;
  const file = await fileSystem.open(path, { mode: "read" });
  await withFile(file, async () => check?.checkSnapshot(readSnapshotChunks(file, path)));
  return parseSnapshotName(name)?.index ?? 0;
}

async function checkEntries(log: LogContents, from: number, check: OldDataCheck): Promise<void> {
  const topic = log.topics.find(({ name }) => name === entryTopic(memberGroup));
  if (topic === undefined) return;
  for (let next = Math.max(from, topic.first); next < topic.next;) {
    const records = await log.read(topic.name, next, { maxEntries: 1_024, maxBytes: 1024 * 1024 });
    for (const { index, payload } of records) {
      const { kind, data } = decodeEntry(index, payload);
      if (kind === "command") check.checkCommand(data);
    }
    next += records.length;
  }
}

/**
 * In its first layout, `startRaftServer()` had no `node.json`. It used a log that its caller had
 * opened, and kept its snapshots in the log's folder. Without this check, that folder would become
 * a new, empty node, and its parent would be quarantined for the missing file.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` for either of the two.
 */
export async function refuseBareLog(fileSystem: FileSystem, directory: string): Promise<void> {
  const names = await listDirectory(fileSystem, directory);
  if (
    names.some((name) => /^\d{16}\.wal$/.test(name)) ||
    (names.includes("log") &&
      (await listDirectory(fileSystem, `${directory}/log`)).includes("snapshots"))
  )
    throw createOldDirectoryError(directory, new OldFormatError("f45181ee"));
}

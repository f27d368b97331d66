import { hashFnv1a } from "@octopii/common";
import type { FileSystem, NodeId } from "@octopii/interfaces";
import { mismatchError } from "../errors.ts";
import { readTextFile, replaceTextFile } from "../storage/files.ts";
import { createOldDirectoryError, OldFormatError } from "./check-old-directory.ts";

/** The file that records the owner of a data directory. */
export const identityFile = "node.json";
/**
 * Format 3 adds `clusterVersion`, `isOnProbation` and `contestedBy`. A directory without them keeps
 * format 2, so that its node can be rolled back to a release that knows none of them.
 */
const formatVersion = 3;
const unversionedFormat = 2;
/** The contents of `node.json` from the start of a restore until its last step replaces it. */
export const unfinishedRestoreText = '{"restore":"unfinished"}\n';

/** A node's durable place in its cluster. */
export interface BootstrapState {
  /** A random 53-bit ID of the data directory. The configuration records the one that votes. */
  readonly storageId: number;
  /** A random ID chosen at bootstrap; 0 until the node has learned it. */
  readonly clusterId: number;
  /** Whether the node may have voted or acknowledged entries, with this or an earlier directory. */
  readonly hasHistory: boolean;
  /** The checksum of the backup that the directory was restored from, if any. */
  readonly backup?: string;
  /** The first storage ID of each known peer, as `[nodeId, storageId]`, oldest first. */
  readonly peers: readonly (readonly [NodeId, number])[];
  /** On the node that bootstrapped the cluster, the initial members' storage IDs at that time. */
  readonly bootstrapStorageIds: readonly (readonly [NodeId, number])[];
  /** On an initial member that has bootstrapped or was restored, the initial members' IDs. */
  readonly bootstrapIds?: readonly NodeId[];
  /** Their number, which an early release recorded in place of `bootstrapIds`. */
  readonly bootstrapSize?: number;
  /** Present during the first minute of a cluster that this node created alone. */
  readonly isOnProbation?: true | undefined;
  /** The node of another cluster that made contact in that minute. This node then never starts. */
  readonly contestedBy?: NodeId | undefined;
  /** The cluster version that a release must support to use this directory; absent for 1. */
  readonly clusterVersion?: number;
}

/** The contents of `node.json`. */
export interface DirectoryIdentity extends BootstrapState {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /**
   * Sorted fingerprints of the authorities trusted at the last start; absent if the node never had
   * credentials.
   */
  readonly authorities?: readonly string[];
  /** The state machine's name at the last start; empty if it had none. */
  readonly stateMachine?: string;
  /** The WAL's ID; absent until the WAL exists. Once it is set, the node may have voted. */
  readonly log?: string;
  /** Present if the dependency `openLog` opens the log. */
  readonly hasCustomLog?: true | undefined;
  /** Present until a start has converted the directory. Only the file's format records it. */
  readonly hasFormat1?: true | undefined;
}

/**
 * Reads `node.json`. Returns null if it does not exist.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` if another release wrote it, or if a restore
 *   has not finished.
 */
export async function readIdentity(
  fileSystem: FileSystem,
  directory: string,
): Promise<DirectoryIdentity | "corrupt" | null> {
  const path = `${directory}/${identityFile}`;
  const text = await readTextFile(fileSystem, path);
  if (text === null) return null;
  if (text === unfinishedRestoreText)
    throw mismatchError(
      `A restore into ${directory} has not finished, so this node could create an empty cluster. If the restore failed, empty the directory and restore again. To start without the backup, delete ${path}.`,
    );
  const { checksum, ...value } = parse(text) ?? {};
  // Verify the checksum first, so that a flipped bit is not mistaken for another owner or format.
  // A later format must keep this checksum or omit the field.
  const isIntact = checksum === hashFnv1a(JSON.stringify(value));
  if (value.format === 1 && checksum === undefined && !("storageId" in value))
    throw createOldDirectoryError(directory, new OldFormatError("2b1423d"));
  const isOtherFormat =
    typeof value.format === "number" &&
    ![1, unversionedFormat, formatVersion].includes(value.format);
  if (isOtherFormat && (isIntact || checksum === undefined)) {
    throw mismatchError(
      `${path} has format ${value.format}, but this release reads format ${formatVersion}. Run the release that wrote it.`,
    );
  }
  if (!isIntact) return "corrupt";
  const { format, ...fields } = value;
  const identity = fields as unknown as DirectoryIdentity;
  return format === 1 ? readFormat1(identity) : identity;
}

/** If the file lacks the initial members' IDs, only the node that created the cluster has them. */
function readFormat1(identity: DirectoryIdentity): DirectoryIdentity {
  const ids = identity.bootstrapStorageIds.map(([id]) => id);
  const isKnown = identity.bootstrapSize === ids.length;
  return { ...(isKnown && { bootstrapIds: ids }), ...identity, hasFormat1: true };
}

/** Replaces `node.json` atomically and durably. */
export async function writeIdentity(
  fileSystem: FileSystem,
  directory: string,
  { hasFormat1, ...identity }: DirectoryIdentity,
): Promise<void> {
  const addition = identity.clusterVersion ?? identity.isOnProbation ?? identity.contestedBy;
  const format = addition === undefined ? unversionedFormat : formatVersion;
  const value = { format: hasFormat1 ? 1 : format, ...identity };
  const text = JSON.stringify({ ...value, checksum: hashFnv1a(JSON.stringify(value)) });
  await replaceTextFile(fileSystem, directory, identityFile, `${text}\n`);
}

/** Whether `node.json` is the one that `markUnfinishedRestore` writes. */
export async function hasUnfinishedRestore(
  fileSystem: FileSystem,
  directory: string,
): Promise<boolean> {
  return (await readTextFile(fileSystem, `${directory}/${identityFile}`)) === unfinishedRestoreText;
}

function parse(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? (value as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

import type { FileSystem, NodeId } from "@octopii/interfaces";
import { CoreError } from "../../types/errors.js";

/** The file that records the owner of a data directory. */
export const identityFile = "node.json";
const formatVersion = 1;
/** Enough for any valid file, even with the maximum number of authorities. */
const maxIdentityBytes = 64 * 1024;

/** The contents of `node.json`. */
export interface DirectoryIdentity {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /**
   * Sorted fingerprints of the authorities trusted at the last start; absent if the node never had
   * credentials.
   */
  readonly authorities?: readonly string[];
  /** The WAL's ID in hex; absent until the WAL exists. Once it is set, the node may have voted. */
  readonly log?: string;
  /** A random ID generated with this file. Peers use it to detect a replaced directory. */
  readonly storageId: number;
  /** A hash of the initial members' IDs; 0 until a joining node has learned it. */
  readonly clusterId: number;
  /** Whether the node was one of the initial members. */
  readonly isInitialMember: boolean;
  /** The storage ID of each known peer, as `[nodeId, storageId]`. */
  readonly peers: readonly (readonly [NodeId, number])[];
}

/**
 * Reads `node.json`. Returns null if it does not exist.
 * @throws {CoreError} `DATA_DIRECTORY_MISMATCH` if it is invalid.
 */
export async function readIdentity(
  fileSystem: FileSystem,
  directory: string,
): Promise<DirectoryIdentity | null> {
  const path = `${directory}/${identityFile}`;
  const text = await readText(fileSystem, path);
  if (text === null) return null;
  const parsed = parse(text);
  // Files written by older versions lack these fields.
  const value: Record<string, unknown> | null =
    parsed === null
      ? null
      : { storageId: 0, clusterId: 0, isInitialMember: false, peers: [], ...parsed };
  if (typeof value?.format === "number" && value.format !== formatVersion) {
    throw mismatchError(
      `${path} has format ${value.format}, but this release reads format ${formatVersion}. Run the release that wrote it, or a newer one.`,
    );
  }
  if (value === null || !isIdentity(value))
    throw mismatchError(`${path} is corrupt. Restore it from a backup, or use another directory.`);
  const { format: _, ...identity } = value;
  return identity;
}

/** Replaces `node.json` atomically and durably. */
export async function writeIdentity(
  fileSystem: FileSystem,
  directory: string,
  identity: DirectoryIdentity,
): Promise<void> {
  const temporary = `${directory}/${identityFile}.new`;
  await fileSystem.remove(temporary).catch(ifMissing(undefined));
  const file = await fileSystem.open(temporary, { mode: "create" });
  try {
    await file.write(
      [new TextEncoder().encode(`${JSON.stringify({ format: formatVersion, ...identity })}\n`)],
      0,
    );
    await file.sync();
  } finally {
    await file.close();
  }
  await fileSystem.rename(temporary, `${directory}/${identityFile}`);
  await fileSystem.syncDirectory(directory);
}

/** Creates a `DATA_DIRECTORY_MISMATCH` error. */
export function mismatchError(message: string): CoreError {
  return new CoreError("OCTOPII_CORE_DATA_DIRECTORY_MISMATCH", message);
}

/** Returns a `catch` handler that maps ENOENT to `value`. */
export const ifMissing =
  <T>(value: T) =>
  (error: unknown): T => {
    if ((error as { code?: unknown }).code === "ENOENT") return value;
    throw error;
  };

function parse(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? (value as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

function isIdentity(
  value: Record<string, unknown>,
): value is Record<string, unknown> & DirectoryIdentity {
  const {
    format,
    cluster,
    nodeId,
    authorities,
    log,
    storageId,
    clusterId,
    isInitialMember,
    peers,
  } = value;
  if (format !== formatVersion || typeof cluster !== "string" || !Number.isSafeInteger(nodeId))
    return false;
  if (
    authorities !== undefined &&
    !(Array.isArray(authorities) && authorities.every((one) => isHex(one, 64)))
  )
    return false;
  if (
    !Number.isSafeInteger(storageId) ||
    !Number.isSafeInteger(clusterId) ||
    typeof isInitialMember !== "boolean"
  )
    return false;
  if (
    !Array.isArray(peers) ||
    !peers.every(
      (peer) => Array.isArray(peer) && peer.length === 2 && peer.every(Number.isSafeInteger),
    )
  )
    return false;
  return log === undefined || isHex(log, 32);
}

const isHex = (value: unknown, digits: number): boolean =>
  typeof value === "string" && value.length === digits && /^[0-9a-f]+$/.test(value);

async function readText(fileSystem: FileSystem, path: string): Promise<string | null> {
  const file = await fileSystem.open(path, { mode: "read" }).catch(ifMissing(null));
  if (file === null) return null;
  try {
    const bytes = new Uint8Array(Math.min(await file.size(), maxIdentityBytes));
    const length = await file.read(bytes, 0);
    return new TextDecoder().decode(bytes.subarray(0, length));
  } finally {
    await file.close();
  }
}

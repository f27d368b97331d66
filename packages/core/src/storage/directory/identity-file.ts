import type { FileSystem, NodeId } from "@octopii/interfaces";
import { CoreError } from "../../types/errors.js";

/** The file that says whose directory it is. */
export const identityFile = "node.json";
const formatVersion = 1;
/** More than any identity needs, with as many authorities as a node may trust; a larger file is none. */
const maxIdentityBytes = 64 * 1024;

/** Whose a data directory is, as its `node.json` says. */
export interface DirectoryIdentity {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /** Fingerprints of the authorities that the node trusted when it last ran, sorted; absent if it never ran with credentials. */
  readonly authorities?: readonly string[];
  /** The id of the log in it, in hexadecimal; absent until there is one. From then on the node may have voted. */
  readonly log?: string;
  /** Drawn with the file: by this other members know whether the node still has the directory that it had. */
  readonly storageId: number;
  /** With whom the node began; 0 if it is yet to learn that. */
  readonly clusterId: number;
  /** Whether it began as one of them. */
  readonly isInitialMember: boolean;
  /** The same of every member that it has met, as `[id, storageId]`. */
  readonly peers: readonly (readonly [NodeId, number])[];
}

/** What a directory's file says; null if there is none. @throws {CoreError} `DATA_DIRECTORY_MISMATCH` if it makes no sense. */
export async function readIdentity(
  fileSystem: FileSystem,
  directory: string,
): Promise<DirectoryIdentity | null> {
  const path = `${directory}/${identityFile}`;
  const text = await readText(fileSystem, path);
  if (text === null) return null;
  const parsed = parse(text);
  // Older ones do not say whom the node has met.
  const value: Record<string, unknown> | null =
    parsed === null
      ? null
      : { storageId: 0, clusterId: 0, isInitialMember: false, peers: [], ...parsed };
  if (typeof value?.format === "number" && value.format !== formatVersion) {
    throw foreign(
      `${path} has format ${value.format}; this release reads format ${formatVersion}: run the release that wrote it, or a newer one.`,
    );
  }
  if (value === null || !isIdentity(value))
    throw foreign(`${path} is damaged; restore it from a backup, or choose another directory.`);
  const { format: _, ...identity } = value;
  return identity;
}

/** Puts an identity in place of what a directory's file says, durably: after a crash the file is the old one or the new one. */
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

/** The refusal of a directory. */
export function foreign(message: string): CoreError {
  return new CoreError("OCTOPII_CORE_DATA_DIRECTORY_MISMATCH", message);
}

/** Takes `value` where a file or directory is not there. */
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

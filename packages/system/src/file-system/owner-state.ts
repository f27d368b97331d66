import { stat, statfs } from "node:fs/promises";
import { hostname } from "node:os";
import { probeSocket } from "./lock-socket.js";
import { isAlive, ownIdentity, ownPidScope, type ProcessIdentity } from "./process-identity.js";

/** Where a process runs, and how it has mounted the directory. */
export interface Location {
  /** Used only in messages, because containers change and share hostnames. */
  readonly host: string;
  /** See {@link ownPidScope}. */
  readonly pidScope: string | null;
  /** The device number of the directory. */
  readonly device: number;
  /** Whether the file system is of a type that only one host can mount at a time. */
  readonly isLocal: boolean;
}

/** The statfs(2) types of ext4, XFS, Btrfs, ZFS, F2FS, bcachefs, tmpfs and overlayfs. */
const localTypes: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e, 0x01021994, 0x794c7630,
]);

/** Returns the location of the current process. */
export async function ownLocation(directory: string): Promise<Location> {
  return {
    host: hostname(),
    pidScope: ownPidScope(),
    device: (await stat(directory)).dev,
    isLocal: process.platform === "linux" && localTypes.has((await statfs(directory)).type >>> 0),
  };
}

/** Determines whether a claim's owner is running. Returns `dead` only with proof. */
export async function getOwnerState(
  directory: string,
  owner: ProcessIdentity & Location & { readonly nonce: string },
): Promise<"alive" | "dead" | "unknown"> {
  const socket = await probeSocket(directory, owner.nonce);
  if (socket === "listening") return "alive";
  const own = await ownLocation(directory);
  if (own.pidScope !== null && own.pidScope === owner.pidScope)
    return isAlive(owner) ? "alive" : "dead";
  const { bootId } = ownIdentity();
  if (bootId === null || owner.bootId === null) return "unknown";
  const isLocal = own.isLocal && owner.isLocal;
  // On a network file system, an earlier boot is indistinguishable from another running host.
  if (bootId !== owner.bootId) return isLocal ? "dead" : "unknown";
  // Separate mounts of one network file system do not share their sockets.
  return socket === "closed" && (isLocal || own.device === owner.device) ? "dead" : "unknown";
}

import { existsSync, type Stats } from "node:fs";
import { readFile, readlink, stat, statfs } from "node:fs/promises";
import { hostname } from "node:os";
import { errnoCode } from "./callbacks.ts";
import { beaconPrefix, lockFlags, probeBeacon } from "./lock-beacon.ts";

/** Where a process runs. It determines which other processes can see the process's beacon. */
interface Location {
  readonly host: string;
  /** Changes at every boot. Null without `/proc`, like `pidNamespace`. */
  readonly bootId: string | null;
  readonly pidNamespace: string | null;
  /** The device number of the directory. */
  readonly device: number;
  /** Whether the file system is of a type that only one host can mount at a time. */
  readonly isLocal: boolean;
}

/** The contents of a lock file. */
export interface Owner extends Location {
  readonly version: 1;
  readonly pid: number;
  /** Uniquely identifies this claim. */
  readonly nonce: string;
  readonly hasBeaconFile: boolean;
  /** The {@link getFileId} of the file that the owner wrote. */
  readonly fileId?: string;
}

/** Whether the owner of a claim is running. */
export type OwnerState = "alive" | "dead" | "unknown";

/**
 * Linux's statfs(2) types of ext4, XFS, Btrfs, ZFS, F2FS, bcachefs, tmpfs, overlayfs, ramfs, JFS,
 * ReiserFS, NILFS, UBIFS, JFFS2, FAT, exFAT, NTFS and HFS+.
 */
const localTypes: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e, 0x01021994, 0x794c7630,
  0x858458f6, 0x3153464a, 0x52654973, 0x3434, 0x24051905, 0x72b6, 0x4d44, 0x2011bab0, 0x7366746e,
  0x482b,
]);

async function isOnLocalDisk(directory: string, device: number): Promise<boolean> {
  // The real path of a mapped network drive is a UNC path.
  if (process.platform === "win32") return !directory.startsWith("\\\\");
  // The disks of macOS have the major device number 1.
  if (process.platform === "darwin" && device >>> 24 === 1) return true;
  const { type } = await statfs(directory);
  // macOS and the BSDs have no fixed type numbers, so compare with the root file system.
  return localTypes.has(type >>> 0) || (lockFlags !== null && type === (await statfs("/")).type);
}

/** Returns the location of the current process. `directory` must be a real path. */
export async function ownLocation(directory: string): Promise<Location> {
  const device = (await stat(directory)).dev;
  return {
    host: hostname(),
    bootId: await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => null),
    pidNamespace: await readlink("/proc/self/ns/pid").catch(() => null),
    device,
    isLocal: await isOnLocalDisk(directory, device),
  };
}

function hasExited(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return errnoCode(error) === "ESRCH";
  }
}

/** Returns whether a process at `own` would see the beacon of `owner` if the owner were running. */
function canSeeBeacon(own: Location, owner: Owner): boolean {
  const isLocal = own.isLocal && owner.isLocal;
  if (isLocal && owner.hasBeaconFile) return true;
  if (own.bootId === null || owner.bootId === null) return false;
  // On a network file system, an earlier boot is indistinguishable from another running host.
  if (own.bootId !== owner.bootId) return isLocal;
  // Separate mounts of one network file system do not share their sockets.
  return own.device === owner.device && owner.hasBeaconFile;
}

/** Returns whether the pid of `owner` means the same process at `own`. */
function sharesPids(own: Location, owner: Owner): boolean {
  if (process.platform !== "linux") return owner.bootId === null && own.host === owner.host;
  // On Linux a host name proves nothing, because containers can share one.
  const isKnown = own.bootId !== null && own.pidNamespace !== null;
  return isKnown && own.bootId === owner.bootId && own.pidNamespace === owner.pidNamespace;
}

/** Distinguishes a file from its copies, even from one that reuses its inode number. */
export function getFileId({ dev, ino, birthtimeMs }: Stats): string {
  return `${dev} ${ino} ${birthtimeMs}`;
}

/** Determines whether the owner of the claim at `path` runs. Returns `dead` only with proof. */
export async function getOwnerState(
  directory: string,
  path: string,
  owner: Owner,
): Promise<OwnerState> {
  const beacon = await probeBeacon(directory, owner.nonce);
  if (beacon === "held") return "alive";
  const own = await ownLocation(directory);
  // Copies omit sockets. Beside the original claim, a missing beacon may instead have been deleted
  // while its owner runs.
  const isDeleted =
    !existsSync(`${directory}/${beaconPrefix}${owner.nonce}`) &&
    owner.fileId === (await stat(path).then(getFileId, () => null));
  const hasBeaconFile = owner.hasBeaconFile && !isDeleted;
  if (beacon === "free" && canSeeBeacon(own, { ...owner, hasBeaconFile })) return "dead";
  // Only the pid remains. It may have been reused, so a process that has it proves nothing.
  return sharesPids(own, owner) && hasExited(owner.pid) ? "dead" : "unknown";
}

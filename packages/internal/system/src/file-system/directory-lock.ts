import { randomUUID } from "node:crypto";
import { constants, readFileSync } from "node:fs";
import { copyFile, link, open, readdir, readFile, realpath } from "node:fs/promises";
import { dirname } from "node:path";
import {
  isObject,
  objectOrEmpty,
  shareAcrossCopies,
  stopFileOperations,
  trackFileOperation,
} from "@octopii/common";
import type { FileLock } from "@octopii/interfaces";
import { onExit } from "../on-exit.ts";
import { flushBufferedFiles } from "./buffered-files.ts";
import { createSystemError, errnoCode } from "./callbacks.ts";
import { type Beacon, beaconPrefix, holdBeacon, probeBeacon, removeBeacon } from "./lock-beacon.ts";
import {
  getFileId,
  getOwnerState,
  type Owner,
  type OwnerState,
  ownLocation,
} from "./owner-state.ts";
import { OwnershipCheck } from "./ownership-check.ts";
import { rename, retryWhileBusy, unlink, unlinkSync } from "./retry-while-busy.ts";
import { syncHandle } from "./sync-handle.ts";

/*
 * Locking protocol. A process holds the directory by creating a claim file at `lock`. If a dead
 * owner's claim is there, it uses `lock.takeover.<nonce of that claim>` instead, and so on along
 * the chain of stale claims. A claim is created atomically and only at a free path. It is valid
 * only if every stale claim before it in the chain is still unchanged afterwards.
 *
 * Only the holder of `lock.takeover.<nonce>` may replace the stale claim with that nonce, so two
 * processes cannot both take over from one dead owner. An unconfirmed claim changes no existing
 * file. Confirming moves the claim up the chain with one atomic rename per stale claim.
 *
 * An owner holds a beacon (lock-beacon.ts) for as long as its claim is published. Other processes
 * probe the beacon to determine whether the claim is stale.
 */

/** Bounds the retries when other processes keep acquiring and releasing the lock. */
const maxAttempts = 20;

/**
 * How many stale claims a provisional lock leaves in place. Beyond this, all but `lock` are
 * removed.
 */
const maxKeptStaleClaims = 16;

/** The protocol never creates a longer chain, so one indicates edited files or a cycle. */
const maxChainLength = 64;

/**
 * The directories that this process has locked. A second lock fails even if the files were removed.
 */
const heldDirectories = /* @__PURE__ */ shareAcrossCopies(
  "heldDirectories.v1",
  () => new Set<string>(),
);

/** Matches a file that was created or extended, but not written. */
const blankText = /^\0*$/;

/** A dead owner's claim. */
interface StaleClaim {
  readonly path: string;
  readonly nonce: string;
}

/** The free path for a new claim, and the stale claims that precede it, starting with `lock`. */
interface ClaimChain {
  readonly staleClaims: StaleClaim[];
  readonly path: string;
}

function describeOwner({ pid, host }: Owner): string {
  const hint = pid === process.pid ? " (another thread of this process, or another container)" : "";
  return `process ${pid} on ${host}${hint}`;
}

/**
 * Whether a running process has locked `directory`. Changes no file.
 * @param ifUnknown - The result for an owner that cannot be probed, such as one on another host.
 */
export function isDirectoryLocked(directory: string, ifUnknown = true): Promise<boolean> {
  return realpath(directory)
    .then((path) => readClaimChain(path, randomUUID()))
    .then(
      () => false,
      (error: unknown) => {
        if (errnoCode(error) === "ELOCKED") {
          const { details } = objectOrEmpty(error);
          return ifUnknown || (isObject(details) && details.runningOwner !== undefined);
        }
        if (errnoCode(error) === "ENOENT" || errnoCode(error) === "ENOTDIR") return false;
        throw error;
      },
    );
}

/** Follows the stale claims from `lock`. Rejects if it reaches an owner that may be running. */
async function readClaimChain(
  directory: string,
  ownNonce: string,
  retries = maxAttempts,
): Promise<ClaimChain> {
  const staleClaims: StaleClaim[] = [];
  let path = `${directory}/lock`;
  while (staleClaims.length <= maxChainLength) {
    const owner = await readOwner(directory, path);
    if (owner === null) return { staleClaims, path };
    const isBlank = owner === "blank";
    const state = isBlank
      ? await getBlankState(directory, path, ownNonce)
      : await getOwnerState(directory, path, owner);
    // A concurrent release or takeover can make the state unknown. The error would then ask the
    // operator to remove a lock that belongs to a running process.
    if (state === "unknown" && retries > 0) return readClaimChain(directory, ownNonce, retries - 1);
    const by = isBlank ? "another process" : describeOwner(owner);
    if (state === "unknown")
      throw createLockedError(
        directory,
        `${by}, or was until that process ended. Its state cannot be determined from this host or container. Make sure that it has stopped, then remove ${path}.`,
      );
    if (state === "alive") throw createRunningOwnerError(directory, by, "Stop it first");
    // A blank claim has no nonce, so its place in the chain identifies it.
    const nonce = isBlank ? `${staleClaims.at(-1)?.nonce ?? ""}_` : owner.nonce;
    staleClaims.push({ path, nonce });
    path = `${directory}/lock.takeover.${nonce}`;
  }
  throw createLockedError(
    directory,
    "too many stale claims. Make sure that no process uses the directory, then remove the files lock and lock.* from it.",
  );
}

/**
 * Determines whether a blank claim was left by a crash, or is still being written. Its writer would
 * have a beacon or a `lock.claim.<nonce>` file.
 */
async function getBlankState(
  directory: string,
  path: string,
  ownNonce: string,
): Promise<OwnerState> {
  if (!(await ownLocation(directory)).isLocal) return "unknown";
  // The handle ensures that the last check reads the file that existed before the search.
  const file = await retryWhileBusy(() => open(path, "r")).catch(ignoreMissing);
  if (!file) return "unknown";
  try {
    for (const name of await readdir(directory)) {
      const isOfWriter = /^lock\.(claim|beacon)\./.test(name) && !name.endsWith(ownNonce);
      if (isOfWriter && (await isInUse(directory, name))) return "alive";
    }
    return blankText.test(await file.readFile("utf8")) && (await file.stat()).nlink > 0
      ? "dead"
      : "unknown";
  } finally {
    await file.close();
  }
}

/** Returns whether the owner of a beacon or claim may be running, or null if it names none. */
async function isInUse(directory: string, name: string): Promise<boolean | null> {
  if (name.startsWith(beaconPrefix))
    return (await probeBeacon(directory, name.slice(beaconPrefix.length))) !== "free";
  const owner = await readOwner(directory, `${directory}/${name}`);
  if (owner === null || owner === "blank") return null;
  return (await getOwnerState(directory, `${directory}/${name}`, owner)) !== "dead";
}

/** Returns whether the file at `path` holds the claim with `nonce`. */
async function hasClaim(directory: string, path: string, nonce: string): Promise<boolean> {
  const owner = await readOwner(directory, path);
  return owner !== "blank" && owner?.nonce === nonce;
}

/** Returns whether each of the stale claims is still in place. */
async function isUnchanged(
  directory: string,
  chain: ClaimChain,
  ownNonce: string,
): Promise<boolean> {
  for (const { path, nonce } of chain.staleClaims) {
    const isInPlace = nonce.endsWith("_")
      ? (await getBlankState(directory, path, ownNonce)) === "dead"
      : await hasClaim(directory, path, nonce);
    if (!isInPlace) return false;
  }
  return true;
}

/** The error codes of file systems that do not support hard links. */
const noLinkCodes: ReadonlySet<string | undefined> = new Set([
  "EPERM",
  "ENOTSUP",
  "EOPNOTSUPP",
  "ENOSYS",
  "EMLINK",
]);

/**
 * Creates `to` with the contents of `from`. Returns false if `to` exists. Without hard links the
 * copy is not atomic: the file is blank at first, and stays so after a crash.
 */
async function publish(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to).catch((error: unknown) => {
      if (!noLinkCodes.has(errnoCode(error))) throw error;
      return retryWhileBusy(() => copyFile(from, to, constants.COPYFILE_EXCL));
    });
    return true;
  } catch (error) {
    if (errnoCode(error) !== "EEXIST") throw error;
    return false;
  }
}

/**
 * Publishes the claim file `own` at the end of the chain. Returns null if another process won the
 * race.
 */
async function tryClaim(directory: string, own: string, owner: Owner): Promise<ClaimChain | null> {
  const chain = await readClaimChain(directory, owner.nonce);
  // The previous owner may have removed the beacon as stale, between its bind() and listen().
  if (owner.hasBeaconFile && (await probeBeacon(directory, owner.nonce)) !== "held")
    throw createLockedError(directory, "a process that locked it at the same time. Try again.");
  if (!(await publish(own, chain.path))) return null;
  let isOurs = false;
  try {
    isOurs = await isUnchanged(directory, chain, owner.nonce);
    return isOurs ? chain : null;
  } finally {
    if (!isOurs) await unlink(chain.path);
  }
}

async function claimDirectory(directory: string, owner: Owner): Promise<ClaimChain> {
  const own = `${directory}/lock.claim.${owner.nonce}`;
  try {
    await writeOwner(own, owner);
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const chain = await tryClaim(directory, own, owner);
      if (chain !== null) return chain;
    }
    throw createLockedError(
      directory,
      "other processes that keep locking and unlocking it. Try again later.",
    );
  } finally {
    // A leftover file is harmless: a later owner removes it.
    await unlink(own).catch(() => undefined);
  }
}

/** Removes the files of dead processes. Only the holder of a confirmed lock may call this. */
async function removeStaleClaims(directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => name.startsWith("lock."));
  // Beacons go last, because they prove that the claims are stale.
  for (const name of names.sort().reverse()) {
    if ((await isInUse(directory, name).catch(() => null)) === false)
      await unlink(`${directory}/${name}`).catch(ignoreMissing);
  }
}

class DirectoryLock implements FileLock {
  readonly #directory: string;
  readonly #nonce: string;
  readonly #staleClaims: StaleClaim[];
  readonly #beacon: Beacon;
  readonly #removeExitHook = onExit(() => this.#releaseAtExit());
  #path: string;
  #check: OwnershipCheck | null = null;
  #confirmed: Promise<void> | null = null;
  #released: Promise<void> | null = null;

  constructor(directory: string, nonce: string, chain: ClaimChain, beacon: Beacon) {
    this.#beacon = beacon;
    this.#directory = directory;
    this.#nonce = nonce;
    this.#staleClaims = chain.staleClaims;
    this.#path = chain.path;
  }

  confirm(): Promise<void> {
    if (this.#released !== null) {
      return Promise.reject(
        createSystemError("EBADF", `the lock of ${this.#directory} was released`),
      );
    }
    this.#confirmed ??= trackFileOperation(() => this.#confirm());
    return this.#confirmed;
  }

  verify(path: string, minBytes: number, listRequired?: () => Iterable<string>): void {
    if (this.#check === null) {
      const message = `the lock of ${this.#directory} is provisional or was released`;
      throw createSystemError("EBADF", message);
    }
    this.#check.verify(this.#path, path, minBytes, listRequired);
  }

  release(): Promise<void> {
    this.#released ??= trackFileOperation(() => this.#release());
    return this.#released;
  }

  /** Renames this claim over stale claims until at most `count` of them remain. */
  async replaceStaleClaims(count: number): Promise<void> {
    for (
      let dead = this.#staleClaims.at(-1);
      dead !== undefined && this.#staleClaims.length > count;
      dead = this.#staleClaims.at(-1)
    ) {
      await rename(this.#path, dead.path);
      this.#path = dead.path;
      this.#staleClaims.pop();
      await removeBeacon(this.#directory, dead.nonce);
    }
  }

  async #confirm(): Promise<void> {
    await this.#assertOurs();
    await this.replaceStaleClaims(0);
    this.#check = new OwnershipCheck(this.#path);
    // The check above must have opened this claim, not a replacement.
    await this.#assertOurs();
    await removeStaleClaims(this.#directory).catch(() => undefined);
  }

  async #assertOurs(): Promise<void> {
    if (await hasClaim(this.#directory, this.#path, this.#nonce)) return;
    const by = `an unknown owner: ${this.#path} was removed or replaced. Try again.`;
    throw createLockedError(this.#directory, by);
  }

  /** Without this, a process that exits would leave a network volume locked for other hosts. */
  #releaseAtExit(): void {
    if (!stopFileOperations()) return;
    try {
      flushBufferedFiles();
      const path = this.#check?.findLockPath() ?? this.#path;
      // An operator may have removed this claim, and another process may have locked since.
      if (JSON.parse(readFileSync(path, "utf8")).nonce !== this.#nonce) return;
      unlinkSync(path);
      this.#beacon.close();
      unlinkSync(`${dirname(path)}/${beaconPrefix}${this.#nonce}`);
    } catch {
      // The files remain, as after a crash.
    }
  }

  async #release(): Promise<void> {
    this.#removeExitHook();
    await this.#confirmed?.catch(() => undefined);
    try {
      // The directory may have been moved.
      this.#path = this.#check?.findLockPath() ?? this.#path;
      this.#check?.close();
      this.#check = null;
      if (await this.#isOurs()) await unlink(this.#path);
    } finally {
      this.#beacon.close();
      await removeBeacon(dirname(this.#path), this.#nonce);
      heldDirectories.delete(this.#directory);
    }
  }

  /**
   * Returns whether the lock file still holds this claim; an operator may have removed it. Assumes
   * that it does when the process is out of file descriptors, because a leftover file would block
   * other owners.
   */
  async #isOurs(): Promise<boolean> {
    try {
      return await hasClaim(this.#directory, this.#path, this.#nonce);
    } catch (error) {
      if (errnoCode(error) === "EMFILE" || errnoCode(error) === "ENFILE") return true;
      throw error;
    }
  }
}

/** Implements `FileSystem.lock()`. */
export async function lockDirectory(path: string): Promise<FileLock> {
  const directory = await realpath(path);
  if (heldDirectories.has(directory)) {
    const owner = `this process (${process.pid})`;
    throw createRunningOwnerError(directory, owner, "Close the log that is open there");
  }
  heldDirectories.add(directory);
  const nonce = randomUUID();
  let beacon: Beacon | undefined;
  try {
    // Check first, so that nothing is written to a directory that has a live owner.
    await readClaimChain(directory, nonce);
    beacon = await holdBeacon(directory, nonce);
    const location = await ownLocation(directory);
    const owner: Owner = {
      version: 1,
      pid: process.pid,
      nonce,
      hasBeaconFile: beacon.hasFile,
      ...location,
    };
    const chain = await claimDirectory(directory, owner);
    const isTooLong = chain.staleClaims.length > maxKeptStaleClaims;
    const lock = new DirectoryLock(directory, nonce, chain, beacon);
    if (isTooLong) await lock.replaceStaleClaims(1);
    return lock;
  } catch (error) {
    beacon?.close();
    await removeBeacon(directory, nonce);
    heldDirectories.delete(directory);
    throw error;
  }
}

/** Creates the `ELOCKED` error. `by` describes the owner and the remedy. */
function createLockedError(directory: string, by: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${directory} is in use by ${by}`), { code: "ELOCKED" });
}

/** Creates the `ELOCKED` error for an owner that is known to be running. */
function createRunningOwnerError(directory: string, runningOwner: string, remedy: string): Error {
  const by = `${runningOwner}. ${remedy}, or use a separate directory for each log.`;
  return Object.assign(createLockedError(directory, by), { details: { runningOwner } });
}

function ignoreMissing(error: unknown): undefined {
  if (errnoCode(error) !== "ENOENT") throw error;
}

function isOwner(value: unknown): value is Owner {
  if (typeof value !== "object" || value === null) return false;
  const { version, pid, nonce, hasBeaconFile } = value as Record<string, unknown>;
  const isNamed = typeof nonce === "string" && /^[0-9a-f-]{1,64}$/.test(nonce);
  return (
    version === 1 && Number.isSafeInteger(pid) && isNamed && typeof hasBeaconFile === "boolean"
  );
}

/** Reads the lock file at `path`. Returns null if it does not exist. */
async function readOwner(directory: string, path: string): Promise<Owner | "blank" | null> {
  let text: string;
  try {
    text = await retryWhileBusy(() => readFile(path, "utf8"));
  } catch (error) {
    ignoreMissing(error);
    return null;
  }
  if (blankText.test(text)) return "blank";
  try {
    const value: unknown = JSON.parse(text);
    if (isOwner(value)) return value;
  } catch {
    // Invalid JSON is reported below, like any other unreadable claim.
  }
  throw createLockedError(
    directory,
    `an unknown owner: ${path} is not a valid lock file. Make sure that no process uses the directory, then remove that file.`,
  );
}

/**
 * Writes a new claim file and fsyncs it. Otherwise a power loss could leave a partial file, which
 * would block later owners.
 */
async function writeOwner(path: string, owner: Owner): Promise<void> {
  const file = await open(path, "wx");
  try {
    // Another user must be able to take over, whatever the umask. FAT has no permissions.
    await file.chmod(0o644).catch(() => undefined);
    const fileId = getFileId(await file.stat());
    await file.writeFile(`${JSON.stringify({ ...owner, fileId })}\n`);
    await syncHandle(file);
  } finally {
    await file.close();
  }
}

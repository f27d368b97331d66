import { randomUUID } from "node:crypto";
import { constants } from "node:fs";
import {
  copyFile,
  link,
  open,
  readdir,
  readFile,
  realpath,
  rename,
  unlink,
} from "node:fs/promises";
import type { FileLock } from "@octopii/interfaces";
import { createSystemError, errnoCode } from "./callbacks.js";
import { listenOnSocket, probeSocket, removeSocket, socketPrefix } from "./lock-socket.js";
import { getOwnerState, type Location, ownLocation } from "./owner-state.js";
import { OwnershipCheck } from "./ownership-check.js";
import { ownIdentity, ownPidScope, type ProcessIdentity } from "./process-identity.js";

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
 * An owner listens on `lock.socket.<nonce>` for as long as its claim is published, so that
 * processes in other containers can determine whether it is alive. Node.js has no `flock()`, and a
 * pid is meaningless in another container.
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
const heldDirectories = new Set<string>();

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

function describeOwner({ pid, host, pidScope }: Owner): string {
  return pid === process.pid && pidScope === ownPidScope()
    ? `another thread of this process, ${pid}`
    : `process ${pid} on ${host}`;
}

async function readClaimChain(directory: string, retries = maxAttempts): Promise<ClaimChain> {
  const staleClaims: StaleClaim[] = [];
  let path = `${directory}/lock`;
  while (staleClaims.length <= maxChainLength) {
    const owner = await readOwner(directory, path);
    if (owner === null) return { staleClaims, path };
    const state = await getOwnerState(directory, owner);
    // A release or takeover since the read removes the socket, which makes the state unknown. The
    // error would then ask the operator to remove a lock that belongs to a running process.
    if (
      state === "unknown" &&
      retries > 0 &&
      !(await isUnchanged(directory, [{ path, nonce: owner.nonce }]))
    )
      return readClaimChain(directory, retries - 1);
    if (state === "unknown")
      throw createLockedError(
        directory,
        `${describeOwner(owner)}, or was until that process ended. Its state cannot be determined from this host or container. Make sure that it has stopped, then remove ${path}.`,
      );
    if (state === "alive")
      throw createLockedError(
        directory,
        `${describeOwner(owner)}. Stop it first, or use a separate directory for each log.`,
      );
    staleClaims.push({ path, nonce: owner.nonce });
    path = `${directory}/lock.takeover.${owner.nonce}`;
  }
  throw createLockedError(
    directory,
    "too many stale claims. Make sure that no process uses the directory, then remove its files lock and lock.*",
  );
}

/** Returns whether each of the stale claims is still in place. */
async function isUnchanged(
  directory: string,
  staleClaims: readonly StaleClaim[],
): Promise<boolean> {
  for (const { path, nonce } of staleClaims) {
    if ((await readOwner(directory, path))?.nonce !== nonce) return false;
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
 * copy is not atomic: a reader that sees a partial file treats the directory as locked.
 */
async function publish(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to).catch((error: unknown) => {
      if (!noLinkCodes.has(errnoCode(error))) throw error;
      return copyFile(from, to, constants.COPYFILE_EXCL);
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
async function tryClaim(directory: string, own: string): Promise<ClaimChain | null> {
  const chain = await readClaimChain(directory);
  if (!(await publish(own, chain.path))) return null;
  let isOurs = false;
  try {
    isOurs = await isUnchanged(directory, chain.staleClaims);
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
      const chain = await tryClaim(directory, own);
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
  for (const name of names.filter((name) => !name.startsWith(socketPrefix))) {
    const owner = await readOwner(directory, `${directory}/${name}`).catch(() => null);
    if (owner !== null && (await getOwnerState(directory, owner)) === "dead")
      await unlink(`${directory}/${name}`).catch(ignoreMissing);
  }
  // Sockets go last, because they are the proof that a claim is stale.
  for (const name of names.filter((name) => name.startsWith(socketPrefix))) {
    const nonce = name.slice(socketPrefix.length);
    if ((await probeSocket(directory, nonce)) === "closed") await removeSocket(directory, nonce);
  }
}

class DirectoryLock implements FileLock {
  readonly #directory: string;
  readonly #nonce: string;
  readonly #staleClaims: StaleClaim[];
  readonly #closeSocket: () => Promise<void>;
  #path: string;
  #check: OwnershipCheck | null = null;
  #confirmed: Promise<void> | null = null;
  #released: Promise<void> | null = null;

  constructor(
    directory: string,
    nonce: string,
    chain: ClaimChain,
    closeSocket: () => Promise<void>,
  ) {
    this.#closeSocket = closeSocket;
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
    this.#confirmed ??= this.#confirm();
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
    this.#released ??= this.#release();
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
      await removeSocket(this.#directory, dead.nonce);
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
    if ((await readOwner(this.#directory, this.#path))?.nonce === this.#nonce) return;
    const by = `an unknown owner: ${this.#path} was removed or replaced. Try again.`;
    throw createLockedError(this.#directory, by);
  }

  async #release(): Promise<void> {
    await this.#confirmed?.catch(() => undefined);
    try {
      // A claim left in a moved directory would lock it for as long as this process runs.
      this.#path = this.#check?.findLockPath() ?? this.#path;
      this.#check?.close();
      this.#check = null;
      if (await this.#isOurs()) await unlink(this.#path);
    } finally {
      await this.#closeSocket();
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
      return (await readOwner(this.#directory, this.#path))?.nonce === this.#nonce;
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
    const remedy = "Close the log that is open there, or use a separate directory for each log.";
    throw createLockedError(directory, `this process (${process.pid}). ${remedy}`);
  }
  heldDirectories.add(directory);
  let closeSocket: (() => Promise<void>) | undefined;
  try {
    // Check first, so that nothing is written to a directory that has a live owner.
    await readClaimChain(directory);
    const owner = await createOwner(directory, randomUUID());
    closeSocket = await listenOnSocket(directory, owner.nonce);
    const chain = await claimDirectory(directory, owner);
    const isTooLong = chain.staleClaims.length > maxKeptStaleClaims;
    const lock = new DirectoryLock(directory, owner.nonce, chain, closeSocket);
    if (isTooLong) await lock.replaceStaleClaims(1);
    return lock;
  } catch (error) {
    await closeSocket?.();
    heldDirectories.delete(directory);
    throw error;
  }
}

/** The contents of a lock file. */
interface Owner extends ProcessIdentity, Location {
  readonly version: 1;
  /** Uniquely identifies this claim. */
  readonly nonce: string;
}

/** Returns the lock file contents for a claim by the current thread. */
export async function createOwner(directory: string, nonce: string): Promise<Owner> {
  return { version: 1, ...ownIdentity(), ...(await ownLocation(directory)), nonce };
}

/** Creates the `ELOCKED` error. `by` describes the owner and the remedy. */
function createLockedError(directory: string, by: string): NodeJS.ErrnoException {
  return createSystemError("ELOCKED", `${directory} is in use by ${by}`);
}

function ignoreMissing(error: unknown): void {
  if (errnoCode(error) !== "ENOENT") throw error;
}

function isOwner(value: unknown): value is Owner {
  if (typeof value !== "object" || value === null) return false;
  const { version, pid, nonce, bootId, startTime, thread } = value as Record<string, unknown>;
  const text = (field: unknown): boolean => field === null || typeof field === "string";
  const named = typeof nonce === "string" && /^[0-9a-f-]{1,64}$/.test(nonce);
  return (
    version === 1 &&
    Number.isSafeInteger(pid) &&
    (pid as number) > 0 &&
    named &&
    text(bootId) &&
    text(startTime) &&
    isThread(thread)
  );
}

function isThread(value: unknown): boolean {
  if (value === null || value === undefined) return true;
  if (typeof value !== "object") return false;
  const { id, startTime } = value as Record<string, unknown>;
  return Number.isSafeInteger(id) && typeof startTime === "string";
}

/** Reads the lock file at `path`. Returns null if it does not exist. */
async function readOwner(directory: string, path: string): Promise<Owner | null> {
  let text: string;
  try {
    text = await readFile(path, "utf8");
  } catch (error) {
    ignoreMissing(error);
    return null;
  }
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
 * Writes a new claim file and fsyncs it. Otherwise a power loss could leave an empty file, which
 * would block later owners.
 */
async function writeOwner(path: string, owner: Owner): Promise<void> {
  const file = await open(path, "wx");
  try {
    await file.writeFile(`${JSON.stringify(owner)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
}

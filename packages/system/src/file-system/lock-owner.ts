import { open, readFile } from "node:fs/promises";
import { createSystemError, errnoCode } from "./callbacks.js";
import { type Location, ownLocation } from "./owner-state.js";
import { ownIdentity, type ProcessIdentity } from "./process-identity.js";

/** The contents of a lock file. */
export interface Owner extends ProcessIdentity, Location {
  readonly version: 1;
  /** Uniquely identifies this claim. */
  readonly nonce: string;
}

/** Returns the lock file contents for a claim by the current thread. */
export async function createOwner(directory: string, nonce: string): Promise<Owner> {
  return { version: 1, ...ownIdentity(), ...(await ownLocation(directory)), nonce };
}

/** Creates the `ELOCKED` error. `by` describes the owner and the remedy. */
export function createLockedError(directory: string, by: string): NodeJS.ErrnoException {
  return createSystemError("ELOCKED", `${directory} is in use by ${by}`);
}

export function ignoreMissing(error: unknown): void {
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
export async function readOwner(directory: string, path: string): Promise<Owner | null> {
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
export async function writeOwner(path: string, owner: Owner): Promise<void> {
  const file = await open(path, "wx");
  try {
    await file.writeFile(`${JSON.stringify(owner)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
}

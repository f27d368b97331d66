import { existsSync, readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { errnoCode } from "./callbacks.js";

/**
 * Identifies a process and thread even after their IDs are reused. A field is null if the platform
 * does not provide it.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** Changes at every boot. */
  readonly bootId: string | null;
  /** When the process started, in clock ticks since boot. */
  readonly startTime: string | null;
  /** Recorded because a worker thread can exit while its process continues. */
  readonly thread?: ThreadIdentity | null;
}

/** A thread's ID and start time. */
export interface ThreadIdentity {
  readonly id: number;
  readonly startTime: string;
}

const stateField = 3;
const threadCountField = 20;
const startTimeField = 22;

function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}

/**
 * Reads a field of a `/proc` stat file by its number in proc(5). Parsing starts after the command
 * name, which may contain spaces and parentheses.
 */
function statField(path: string, field: number): string | null {
  const stat = readOrNull(path);
  if (stat === null) return null;
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[field - 3] ?? null;
}

function readStartTime(path: string): string | null {
  return statField(path, startTimeField);
}

/**
 * Returns whether the process has exited but has not been reaped. The state field covers only the
 * main thread, so this also checks that no other thread could still be writing.
 */
function isZombie(pid: number): boolean {
  const path = `/proc/${pid}/stat`;
  return statField(path, stateField) === "Z" && statField(path, threadCountField) === "1";
}

function readProcessStartTime(pid: number): string | null {
  return readStartTime(`/proc/${pid}/stat`);
}

function threadStartTime(pid: number, thread: number): string | null {
  return readStartTime(`/proc/${pid}/task/${thread}/stat`);
}

/**
 * Identifies the current thread. `/proc/thread-self` must be read synchronously, or it would name a
 * thread pool thread.
 */
function ownThread(): ThreadIdentity | null {
  try {
    const id = Number(readlinkSync("/proc/thread-self").split("/").at(-1));
    const startTime = threadStartTime(process.pid, id);
    return startTime === null ? null : { id, startTime };
  } catch {
    return null;
  }
}

function bootId(): string | null {
  return readOrNull("/proc/sys/kernel/random/boot_id")?.trim() ?? null;
}

/**
 * Identifies the set of processes whose pids this process can check: the boot and pid namespace on
 * Linux, and the host elsewhere. Returns null if `/proc` is missing or shows another namespace.
 */
export function ownPidScope(): string | null {
  if (process.platform !== "linux") return hostname();
  try {
    const boot = bootId();
    if (boot === null || readlinkSync("/proc/self") !== `${process.pid}`) return null;
    return `${boot} ${readlinkSync("/proc/self/ns/pid")}`;
  } catch {
    return null;
  }
}

/** Returns the identity of the current process and thread. */
export function ownIdentity(): ProcessIdentity {
  return {
    pid: process.pid,
    bootId: bootId(),
    startTime: readProcessStartTime(process.pid),
    thread: ownThread(),
  };
}

/**
 * Returns whether the identified thread in this pid scope is still running. Returns true if that
 * cannot be determined, because taking over a live owner's lock would lose data.
 */
export function isAlive(identity: ProcessIdentity): boolean {
  try {
    process.kill(identity.pid, 0);
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    if (errnoCode(error) === "ESRCH") return false;
  }
  if (isZombie(identity.pid)) return false;
  const startTime = readProcessStartTime(identity.pid);
  if (startTime === null) return true;
  if (identity.startTime !== null && startTime !== identity.startTime) return false;
  const { thread = null } = identity;
  if (thread === null) return true;
  const threadStart = threadStartTime(identity.pid, thread.id);
  // The read may have failed with EMFILE. Checking for existence needs no file descriptor.
  return threadStart === null
    ? existsSync(`/proc/${identity.pid}/task/${thread.id}`)
    : threadStart === thread.startTime;
}

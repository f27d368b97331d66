import { existsSync, readFileSync, readlinkSync } from "node:fs";
import { errnoCode } from "./settle.js";

/** What tells one thread of one process from every other that ever had its numbers. Null stands where the system does not say. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Changes at every boot. */
  readonly bootId: string | null;
  /** When the process started, in clock ticks since boot. */
  readonly startTime: string | null;
  /** The thread: a worker may end, and leave the process to go on without it. */
  readonly thread?: ThreadIdentity | null;
}

/** A thread by its number and when it started. */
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

/** A field of a `stat` in `/proc` by its number in proc(5), counted after the command's name, which may itself hold spaces and parentheses. */
function statField(path: string, field: number): string | null {
  const stat = readOrNull(path);
  if (stat === null) return null;
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[field - 3] ?? null;
}

function startTimeIn(path: string): string | null {
  return statField(path, startTimeField);
}

/** It has ended, and its parent has not waited for it yet. The state is that of the first thread alone: others may still be in a write. */
function isZombie(pid: number): boolean {
  const path = `/proc/${pid}/stat`;
  return statField(path, stateField) === "Z" && statField(path, threadCountField) === "1";
}

function startTimeOf(pid: number): string | null {
  return startTimeIn(`/proc/${pid}/stat`);
}

function threadStartTime(pid: number, thread: number): string | null {
  return startTimeIn(`/proc/${pid}/task/${thread}/stat`);
}

/** The thread that runs this. Linux says so by a link that each thread sees differently, which only a blocking call follows. */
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

/** The identity of this process and thread. */
export function ownIdentity(): ProcessIdentity {
  return {
    pid: process.pid,
    bootId: bootId(),
    startTime: startTimeOf(process.pid),
    thread: ownThread(),
  };
}

/** Whether the thread that `identity` was taken from still runs. When in doubt it does: taking a live owner's lock costs data. */
export function isAlive(identity: ProcessIdentity): boolean {
  const boot = bootId();
  if (identity.bootId !== null && boot !== null && identity.bootId !== boot) return false;
  try {
    process.kill(identity.pid, 0);
  } catch (error) {
    // EPERM: it is there and belongs to somebody else.
    if (errnoCode(error) === "ESRCH") return false;
  }
  if (isZombie(identity.pid)) return false;
  const startTime = startTimeOf(identity.pid);
  if (startTime === null) return true;
  if (identity.startTime !== null && startTime !== identity.startTime) return false;
  const { thread = null } = identity;
  if (thread === null) return true;
  const threadStart = threadStartTime(identity.pid, thread.id);
  // To read may fail for want of a descriptor; to ask whether it is there takes none.
  return threadStart === null
    ? existsSync(`/proc/${identity.pid}/task/${thread.id}`)
    : threadStart === thread.startTime;
}

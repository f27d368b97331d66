/*
 * A beacon shows that the owner of a claim is running. The kernel holds it, and drops it when the
 * owner's thread ends for any reason. It is the file `lock.beacon.<nonce>`, so every user,
 * container and path that reaches the directory also reaches the beacon.
 *
 * On Windows, macOS and the BSDs, the owner opens that file exclusively. A socket would be unsafe
 * on the last two, where a paused owner with a full backlog refuses connections like a dead one.
 *
 * On Linux, Node.js cannot lock a file, so the file is a listening Unix socket. The owner also
 * listens on an abstract socket, which has no file but is visible only in its network namespace.
 * That covers a removed socket file, and file systems without sockets.
 */
import { once } from "node:events";
import { closeSync, constants, existsSync, openSync } from "node:fs";
import { chmod, lstat, mkdtemp, open, rename, rm, stat, symlink, unlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { errnoCode } from "./callbacks.js";

/** The start of a beacon's file name. The nonce of its claim follows. */
export const beaconPrefix = "lock.beacon.";

/** A beacon that this thread holds. */
export interface Beacon {
  /** False if the file system supports neither exclusive opens nor sockets. */
  readonly hasFile: boolean;
  /** Drops the beacon, but may leave its file. */
  close(): void;
}

/** `free` means that no process of this kernel holds the beacon. */
type BeaconState = "held" | "free" | "unknown";

/** O_EXLOCK and O_SHLOCK of open(2), which Node.js passes on but does not export. */
const bsdFlags = { hold: 0x20 | constants.O_NONBLOCK, probe: 0x10 | constants.O_NONBLOCK };

/** The flags of an exclusive open, and of an open that conflicts only with an exclusive one. */
export const lockFlags: { readonly hold: number; readonly probe: number } | null =
  process.platform === "win32"
    ? { hold: 0x10000000, probe: 0 } // libuv's UV_FS_O_EXLOCK
    : /darwin|bsd/.test(process.platform)
      ? bsdFlags
      : null;

/** The smallest limit of any platform. Node.js 20 silently truncates a longer path. */
const maxSocketPathBytes = 103;

/** Calls `use` with a path to the beacon that fits in a socket address. */
async function withShortPath<T>(
  directory: string,
  nonce: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const path = toPath(directory, nonce);
  if (Buffer.byteLength(path) <= maxSocketPathBytes) return use(path);
  if (existsSync("/proc/self/fd")) {
    const handle = await open(directory, "r");
    try {
      return await use(toPath(`/proc/self/fd/${handle.fd}`, nonce));
    } finally {
      await handle.close();
    }
  }
  // The link exists only during this call, so cleaning /tmp does not affect a lock.
  const scratch = await mkdtemp("/tmp/lock-").catch(() => mkdtemp(`${tmpdir()}/lock-`));
  try {
    const short = toPath(`${scratch}/d`, nonce);
    if (Buffer.byteLength(short) > maxSocketPathBytes) throw new Error(`${short} is too long`);
    await symlink(directory, `${scratch}/d`);
    return await use(short);
  } finally {
    await rm(scratch, { recursive: true }).catch(() => undefined);
  }
}

function toPath(directory: string, nonce: string): string {
  return `${directory}/${beaconPrefix}${nonce}`;
}

/**
 * The inode number distinguishes a directory from its copies. The name fills the whole address,
 * because versions of Node.js differ in how they pad a shorter one.
 */
async function toAbstractPath(directory: string, nonce: string): Promise<string> {
  return `\0octopii-${nonce}-${(await stat(directory)).ino}`.padEnd(108, "-");
}

async function listen(path: string): Promise<Server> {
  const server = createServer((connection) => connection.destroy()).unref();
  // A failed accept() does not affect the lock.
  server.on("error", () => undefined);
  // In a cluster worker, only an exclusive socket belongs to the worker itself.
  await once(server.listen({ path, exclusive: true }), "listening");
  return server;
}

async function dial(path: string): Promise<void> {
  const socket = connect(path);
  await once(socket, "connect");
  socket.destroy();
}

/** Rethrows a temporary error. File systems report a missing feature with many other codes. */
function ignoreUnsupported(error: unknown): null {
  if (/^E(NOSPC|DQUOT|MFILE|NFILE|NOMEM|AGAIN)$/.test(errnoCode(error) ?? "")) throw error;
  return null;
}

/** Returns null if the exclusive open has no effect. */
async function openExclusively(directory: string, nonce: string): Promise<Beacon | null> {
  if (lockFlags === null) return null;
  const flags = constants.O_CREAT | constants.O_RDWR | lockFlags.hold;
  // Node.js closes the descriptor when a worker thread ends.
  const descriptor = openSync(toPath(directory, nonce), flags);
  const close = () => closeSync(descriptor);
  // The caller detects a file that the lock's current owner removed.
  if ((await probeBeaconFile(directory, nonce)) !== "free" || !existsSync(toPath(directory, nonce)))
    return { hasFile: true, close };
  close();
  return null;
}

/** Creates the beacon of a claim. */
export async function holdBeacon(directory: string, nonce: string): Promise<Beacon> {
  const file = await openExclusively(directory, nonce).catch(ignoreUnsupported);
  if (file !== null) return file;
  await removeBeacon(directory, nonce);
  // Node.js removes the bound name when a thread exits. The file must outlast its owner, because
  // only a refused connection shows another container that the owner has ended.
  const bound = `0${nonce}`;
  const socket = await withShortPath(directory, bound, listen).catch(ignoreUnsupported);
  // The caller detects a missing file.
  await rename(toPath(directory, bound), toPath(directory, nonce)).catch(() => undefined);
  // Other users need write permission to connect.
  await chmod(toPath(directory, nonce), 0o666).catch(() => undefined);
  let abstract: Server | undefined;
  try {
    if (process.platform === "linux")
      abstract = await listen(await toAbstractPath(directory, nonce));
  } catch (error) {
    // Without either socket, the claim would look stale.
    if (socket === null) throw error;
  }
  const close = (): void => {
    socket?.close();
    abstract?.close();
  };
  return { hasFile: socket !== null, close };
}

/** Removes a beacon's file. Never rejects, because a leftover file blocks no owner. */
export function removeBeacon(directory: string, nonce: string): Promise<void> {
  return unlink(toPath(directory, nonce)).catch(() => undefined);
}

function classifyProbeError(error: unknown): BeaconState {
  const code = errnoCode(error);
  // The file is open exclusively, or the backlog of a paused owner is full.
  if (code === "EAGAIN" || code === "EBUSY") return "held";
  return code === "ECONNREFUSED" ? "free" : "unknown";
}

/** Probes a beacon's file. A missing one is free: copies and power losses can omit a socket. */
export async function probeBeaconFile(directory: string, nonce: string): Promise<BeaconState> {
  const path = toPath(directory, nonce);
  try {
    if ((await lstat(path)).isSocket())
      return await withShortPath(directory, nonce, dial).then(() => "held", classifyProbeError);
    await (await open(path, constants.O_RDONLY | (lockFlags?.probe ?? 0))).close();
    return "free";
  } catch (error) {
    return errnoCode(error) === "ENOENT" ? "free" : classifyProbeError(error);
  }
}

/** Probes a claim's beacon. Needs no response, so it also works if the owner is paused. */
export async function probeBeacon(directory: string, nonce: string): Promise<BeaconState> {
  const state = await probeBeaconFile(directory, nonce);
  if (state !== "free" || process.platform !== "linux") return state;
  return dial(await toAbstractPath(directory, nonce)).then(() => "held", classifyProbeError);
}

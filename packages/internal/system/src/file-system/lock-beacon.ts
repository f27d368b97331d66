/*
 * A beacon shows that the owner of a claim is running. The kernel holds it, and drops it when the
 * owner's thread ends for any reason. It is the file `lock.beacon.<nonce>`, so every user,
 * container and path that reaches the directory also reaches the beacon.
 *
 * On Windows, macOS and the BSDs, the owner opens that file exclusively. A socket would be unsafe
 * on the last two, where a paused owner with a full backlog refuses connections like a dead one.
 *
 * On Linux, Node.js cannot lock a file, so the file is a listening Unix socket. An abstract socket
 * would be unsafe: it has no permissions, so any user could take the name of a dead owner.
 */
import { once } from "node:events";
import { closeSync, constants, existsSync, openSync } from "node:fs";
import { chmod, lstat, open } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { errnoCode } from "./callbacks.ts";
import { rename, unlink } from "./retry-while-busy.ts";
import { withShortPath } from "./short-path.ts";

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

function toPath(directory: string, nonce: string): string {
  return `${directory}/${beaconPrefix}${nonce}`;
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
  if ((await probeBeacon(directory, nonce)) !== "free" || !existsSync(toPath(directory, nonce)))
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
  const socket = await withShortPath(toPath(directory, bound), listen).catch(ignoreUnsupported);
  // The caller detects a missing file.
  await rename(toPath(directory, bound), toPath(directory, nonce)).catch(() => undefined);
  // Other users need write permission to connect.
  await chmod(toPath(directory, nonce), 0o666).catch(() => undefined);
  return { hasFile: socket !== null, close: () => socket?.close() };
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

/**
 * Probes a beacon. Needs no response, so it also works if the owner is paused. A missing file is
 * free, because copies and power losses can omit a socket.
 */
export async function probeBeacon(directory: string, nonce: string): Promise<BeaconState> {
  const path = toPath(directory, nonce);
  try {
    if ((await lstat(path)).isSocket())
      return await withShortPath(path, dial).then(() => "held", classifyProbeError);
    await (await open(path, constants.O_RDONLY | (lockFlags?.probe ?? 0))).close();
    return "free";
  } catch (error) {
    return errnoCode(error) === "ENOENT" ? "free" : classifyProbeError(error);
  }
}

import { once } from "node:events";
import { open, unlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { errnoCode } from "./callbacks.js";

/** The start of a lock socket's file name. The nonce of its claim follows. */
export const socketPrefix = "lock.socket.";

/**
 * Calls `use` with a short path to a socket. A socket address holds 107 bytes, and Node.js 20
 * silently truncates a longer one. Rejects on platforms without `/proc`.
 */
async function withShortPath(
  directory: string,
  nonce: string,
  use: (path: string) => Promise<unknown>,
): Promise<void> {
  const handle = await open(directory, "r");
  try {
    await use(`/proc/self/fd/${handle.fd}/${socketPrefix}${nonce}`);
  } finally {
    await handle.close();
  }
}

/** Removes a socket file. Never rejects, because a leftover socket blocks no owner. */
export function removeSocket(directory: string, nonce: string): Promise<void> {
  return unlink(`${directory}/${socketPrefix}${nonce}`).catch(() => undefined);
}

/**
 * Listens on a claim's socket, which the kernel closes when this thread ends. If the platform or
 * file system has no sockets, the claim works without one, but only its own pid namespace can take
 * it over.
 * @returns a function that closes and removes the socket.
 */
export async function listenOnSocket(
  directory: string,
  nonce: string,
): Promise<() => Promise<void>> {
  if (process.platform !== "linux") return () => Promise.resolve();
  const server = createServer((connection) => connection.destroy()).unref();
  // A failed accept() does not affect the lock.
  server.on("error", () => undefined);
  await withShortPath(directory, nonce, (path) =>
    // Containers may run as different users. In a cluster worker, only an exclusive socket belongs
    // to the worker itself.
    once(server.listen({ path, exclusive: true, writableAll: true }), "listening"),
  ).catch(() => undefined);
  return () => {
    server.close();
    return removeSocket(directory, nonce);
  };
}

/** Connects to a claim's socket. `closed` means that no process of this kernel listens on it. */
export async function probeSocket(
  directory: string,
  nonce: string,
): Promise<"listening" | "closed" | "unknown"> {
  try {
    await withShortPath(directory, nonce, async (path) => {
      const socket = connect(path);
      await once(socket, "connect");
      socket.destroy();
    });
    return "listening";
  } catch (error) {
    // EAGAIN means that the backlog is full, as it can be for a paused owner.
    if (errnoCode(error) === "EAGAIN") return "listening";
    return errnoCode(error) === "ECONNREFUSED" ? "closed" : "unknown";
  }
}

import { once } from "node:events";
import { lstat } from "node:fs/promises";
import { connect, type Server } from "node:net";
import { rm } from "@octopii/system";

/** Listens on a Unix socket or a named pipe. Replaces a socket file that a dead process left. */
export async function listenOnPath(server: Server, path: string): Promise<void> {
  if (await isStaleSocket(path)) await rm(path, { force: true });
  await once(server.listen({ path, exclusive: true }), "listening");
}

async function isStaleSocket(path: string): Promise<boolean> {
  // If the path is unusable, `listen()` reports why.
  const file = await lstat(path).catch(() => null);
  if (!file?.isSocket()) return false;
  const probe = connect(path);
  try {
    await once(probe, "connect");
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ECONNREFUSED";
  } finally {
    probe.destroy();
  }
}

import { existsSync } from "node:fs";
import { mkdtemp, open, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname } from "node:path";
import { rm } from "./retry-while-busy.ts";

/** The smallest limit of any platform. A longer path fails with EINVAL. */
const maxSocketPathBytes = 103;

/**
 * Calls `use` with an alias of an absolute path that fits in a socket address. The alias may later
 * name another directory, and a closing server removes its bound name, so bind only unique names.
 */
export async function withShortPath<T>(
  path: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  if (Buffer.byteLength(path) <= maxSocketPathBytes) return use(path);
  if (existsSync("/proc/self/fd")) {
    const handle = await open(dirname(path), "r");
    try {
      return await use(`/proc/self/fd/${handle.fd}/${basename(path)}`);
    } finally {
      await handle.close();
    }
  }
  // The link exists only during this call, so cleaning /tmp does not affect the socket.
  const scratch = await mkdtemp("/tmp/lock-").catch(() => mkdtemp(`${tmpdir()}/lock-`));
  try {
    const short = `${scratch}/d/${basename(path)}`;
    if (Buffer.byteLength(short) > maxSocketPathBytes) throw new Error(`${short} is too long`);
    await symlink(dirname(path), `${scratch}/d`);
    return await use(short);
  } finally {
    await rm(scratch, { recursive: true }).catch(() => undefined);
  }
}

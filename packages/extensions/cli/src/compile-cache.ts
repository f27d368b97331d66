import { existsSync, lstatSync, mkdirSync } from "node:fs";
import { enableCompileCache } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Caches the compiled code of the modules that load after this call, unless `NODE_COMPILE_CACHE`
 * has done so or `NODE_DISABLE_COMPILE_CACHE` forbids it.
 *
 * Node.js runs cached code without checking who wrote it, and another user could have created its
 * default directory. This function therefore uses a directory that only this user can write.
 */
export function enablePrivateCompileCache(): void {
  if (process.env.NODE_COMPILE_CACHE || process.env.NODE_DISABLE_COMPILE_CACHE) return;
  // Windows has no user IDs, but a temporary directory for each user.
  const uid = process.getuid?.();
  const directory = join(tmpdir(), `octopii-compile-cache-${uid ?? "user"}`);
  try {
    // Not recursive, because commands must be able to report a TMPDIR that does not exist.
    if (!existsSync(directory)) mkdirSync(directory, { mode: 0o700 });
    const stats = lstatSync(directory);
    const isPrivate = uid === undefined || (stats.uid === uid && (stats.mode & 0o077) === 0);
    if (stats.isDirectory() && isPrivate) enableCompileCache(directory);
  } catch {
    // Without a cache, as on a read-only file system, the command only starts more slowly.
  }
}

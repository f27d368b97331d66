import { fsync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { callAsync } from "./callbacks.ts";

/**
 * Fsyncs an open file. Use it instead of `handle.sync()`: Yarn's Plug'n'Play replaces `FileHandle`
 * with a class whose `sync()`, `datasync()`, `readv()` and `utimes()` always throw.
 */
export function syncHandle(handle: FileHandle): Promise<void> {
  return callAsync((done) => fsync(handle.fd, done));
}

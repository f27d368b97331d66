import type { File, FileSystem } from "@octopii/interfaces";
import { asWalrusError, ioError } from "./errors.ts";

/** Fills `bytes` from `position`, and throws on a short read. */
export async function readExactly(
  file: File,
  bytes: Uint8Array,
  position: number,
  path: string,
): Promise<void> {
  const got = await file.read(bytes, position);
  if (got !== bytes.length)
    throw ioError(
      "read",
      path,
      new Error(`short read: ${got} of ${bytes.length} bytes at offset ${position}`),
    );
}

/** Reads exactly `length` bytes at `position` into a new array. */
export async function readBytes(
  file: File,
  length: number,
  position: number,
  path: string,
): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  await readExactly(file, bytes, position, path);
  return bytes;
}

const copyChunkBytes = 1024 * 1024;

/**
 * Copies the range `[start, end)` to the same offsets of `target`, which may be `source` itself.
 * @param path - the path of `source`, for errors.
 */
export async function copyBytes(
  source: File,
  target: File,
  path: string,
  start: number,
  end: number,
): Promise<void> {
  const buffer = new Uint8Array(Math.min(copyChunkBytes, end - start));
  for (let at = start; at < end; at += buffer.length) {
    const part = buffer.subarray(0, Math.min(buffer.length, end - at));
    await readExactly(source, part, at, path);
    await target.write([part], at);
  }
}

/** Opens a file for reading, calls `use`, and always closes the file. */
export async function withFile<T>(
  fileSystem: FileSystem,
  path: string,
  use: (file: File, size: number) => Promise<T>,
): Promise<T> {
  let file: File | null = null;
  try {
    file = await fileSystem.open(path, { mode: "read" });
    return await use(file, await file.size());
  } catch (error) {
    throw asWalrusError(error, "read", path);
  } finally {
    await file?.close();
  }
}

/** Opens a file for writing, calls `write`, fsyncs the file, and always closes it. */
export async function writeAndSync(
  fileSystem: FileSystem,
  path: string,
  mode: "create" | "readWrite",
  write: (file: File) => Promise<void>,
): Promise<void> {
  const file = await fileSystem.open(path, { mode });
  try {
    await write(file);
    await file.sync();
  } finally {
    await file.close();
  }
}

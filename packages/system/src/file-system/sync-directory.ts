import { close, constants, fsync, open } from "node:fs";
import { callForValue, callVoid, errnoCode } from "./callbacks.js";

/**
 * Windows cannot open or fsync a directory, and journals directory entries itself. On other
 * platforms the error is real.
 */
function isUnsupportedOnWindows(error: unknown): boolean {
  const code = errnoCode(error);
  return process.platform === "win32" && (code === "EPERM" || code === "EISDIR");
}

/** Fsyncs the directory at `path`, which makes its entries durable. */
export async function syncDirectory(path: string): Promise<void> {
  let descriptor: number;
  try {
    descriptor = await callForValue<number>((done) =>
      open(path, constants.O_RDONLY | constants.O_NONBLOCK, done),
    );
  } catch (error) {
    if (isUnsupportedOnWindows(error)) return;
    throw error;
  }
  try {
    await callVoid((done) => fsync(descriptor, done));
  } catch (error) {
    if (!isUnsupportedOnWindows(error)) throw error;
  } finally {
    await callVoid((done) => close(descriptor, done));
  }
}

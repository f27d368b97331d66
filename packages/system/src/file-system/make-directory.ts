import { mkdir, stat } from "node:fs";
import { dirname } from "node:path";
import { callForValue, callVoid, errnoCode } from "./callbacks.js";

/**
 * Creates a directory and any missing parents, accessible only to their owner. Node's recursive
 * `mkdir` loops forever on file systems such as `/proc`, which return `ENOENT` although the parent
 * exists.
 */
export async function makeDirectory(path: string): Promise<void> {
  try {
    return await makeOne(path);
  } catch (error) {
    const parent = dirname(path);
    if (errnoCode(error) !== "ENOENT" || parent === path) throw error;
    await makeDirectory(parent);
  }
  await makeOne(path);
}

async function makeOne(path: string): Promise<void> {
  try {
    await callVoid((done) => mkdir(path, 0o700, done));
  } catch (error) {
    if (errnoCode(error) === "EEXIST" && (await isDirectory(path))) return;
    throw error;
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return (await callForValue<{ isDirectory(): boolean }>((done) => stat(path, done))).isDirectory();
}

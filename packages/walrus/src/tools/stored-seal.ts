import { concatBytes } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { readExactly } from "../recovery/read-exactly.js";
import { withFile } from "../recovery/recovery.js";
import type { Seal } from "../write/seal.js";

/** Whether a segment ends with exactly `seal`, starting at `position`. */
export async function hasSeal(
  fileSystem: FileSystem,
  path: string,
  position: number,
  seal: Seal,
): Promise<boolean> {
  const expected = concatBytes(seal.buffers);
  return withFile(fileSystem, path, async (file, size) => {
    if (size !== position + expected.length) return false;
    const found = new Uint8Array(expected.length);
    await readExactly(file, found, position, path);
    return found.every((byte, at) => byte === expected[at]);
  });
}

/** Truncates a segment to `size` and durably appends `seal`. */
export async function writeSeal(
  fileSystem: FileSystem,
  path: string,
  size: number,
  seal: Seal,
): Promise<void> {
  const file = await fileSystem.open(path, { mode: "readWrite" });
  try {
    await file.truncate(size);
    await file.write(seal.buffers, size);
    await file.sync();
  } finally {
    await file.close();
  }
}

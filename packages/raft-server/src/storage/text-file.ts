import { ifMissing } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";

/** Enough for any valid `node.json`, even with the maximum number of authorities and peers. */
const maxTextBytes = 64 * 1024;

/** Reads a small file. Returns null if it does not exist. */
export async function readTextFile(fileSystem: FileSystem, path: string): Promise<string | null> {
  const file = await fileSystem.open(path, { mode: "read" }).catch(ifMissing(null));
  if (file === null) return null;
  try {
    const bytes = new Uint8Array(Math.min(await file.size(), maxTextBytes));
    const length = await file.read(bytes, 0);
    return new TextDecoder().decode(bytes.subarray(0, length));
  } finally {
    await file.close();
  }
}

/** Creates or replaces a small file, atomically and durably. */
export async function replaceTextFile(
  fileSystem: FileSystem,
  directory: string,
  name: string,
  text: string,
): Promise<void> {
  const temporary = `${directory}/${name}.new`;
  await fileSystem.remove(temporary).catch(ifMissing(undefined));
  const file = await fileSystem.open(temporary, { mode: "create" });
  try {
    await file.write([new TextEncoder().encode(text)], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fileSystem.rename(temporary, `${directory}/${name}`);
  await fileSystem.syncDirectory(directory);
}

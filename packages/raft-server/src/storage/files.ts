import { ifMissing } from "@octopii/common";
import type { File, FileSystem } from "@octopii/interfaces";

/** Enough for any valid `node.json`, even with the maximum number of authorities and peers. */
const maxTextBytes = 64 * 1024;

/** Runs `use`, and then closes the file. */
export async function withFile<T>(file: File, use: (file: File) => Promise<T>): Promise<T> {
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Returns the names in a directory, or none if it does not exist. */
export function listDirectory(fileSystem: FileSystem, path: string): Promise<string[]> {
  return fileSystem.readDirectory(path).catch(ifMissing<string[]>([]));
}

/** Fills a new file, fsyncs it and closes it. */
export function writeText(file: File, text: string): Promise<void> {
  return withFile(file, async () => {
    await file.write([new TextEncoder().encode(text)], 0);
    await file.sync();
  });
}

/** Reads a small file. Returns null if it does not exist. */
export async function readTextFile(fileSystem: FileSystem, path: string): Promise<string | null> {
  const file = await fileSystem.open(path, { mode: "read" }).catch(ifMissing(null));
  if (file === null) return null;
  return withFile(file, async () => {
    const bytes = new Uint8Array(Math.min(await file.size(), maxTextBytes));
    const length = await file.read(bytes, 0);
    return new TextDecoder().decode(bytes.subarray(0, length));
  });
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
  await writeText(await fileSystem.open(temporary, { mode: "create" }), text);
  await fileSystem.rename(temporary, `${directory}/${name}`);
  await fileSystem.syncDirectory(directory);
}

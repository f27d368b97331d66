import type { FileSystem } from "@octopii/interfaces";

/** These limits end the walk if the directory contains a symbolic link loop or foreign files. */
const maxDepth = 4;
const maxEntries = 10_000;

/**
 * Returns the total size of the files below `root`. Runs one operation at a time, so that it never
 * delays the log in the thread pool. Skips entries that are removed meanwhile or are unreadable.
 * @throws the file system's error if `root` cannot be listed.
 */
export async function measureDirectory(fileSystem: FileSystem, root: string): Promise<number> {
  let entries = 0;
  const measure = async (directory: string, depth: number): Promise<number> => {
    let bytes = 0;
    for (const name of await fileSystem.readDirectory(directory)) {
      if (++entries > maxEntries) break;
      const path = `${directory}/${name}`;
      try {
        const { isFile, size } = await fileSystem.stat(path);
        if (isFile) bytes += size;
        else if (depth < maxDepth) bytes += await measure(path, depth + 1);
      } catch {
        // Also a socket, which is neither a file nor a directory.
      }
    }
    return bytes;
  };
  return measure(root, 1);
}

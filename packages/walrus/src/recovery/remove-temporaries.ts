import type { FileSystem } from "@octopii/interfaces";
import { segmentNumber, temporarySuffix } from "../format/format.js";
import type { DirectoryContents } from "./directory-contents.js";

/**
 * Removes temporary files left by a crash. The caller must fsync the directory before removing
 * anything else.
 *
 * A segment is renamed to a temporary name before it is deleted. If the fsync after that rename
 * failed, no later fsync makes it durable. A power failure could then restore the old name, and
 * leave a gap once the next segment is removed. Renaming the file back and forth repeats the
 * operation.
 */
export async function removeTemporaries(
  fileSystem: FileSystem,
  directory: string,
  { segments, temporaries }: DirectoryContents,
): Promise<void> {
  for (const name of temporaries) {
    const final = name.slice(0, -temporarySuffix.length);
    if (segmentNumber(final) === (segments[0] ?? 0) - 1) {
      await fileSystem.rename(`${directory}/${name}`, `${directory}/${final}`);
      await fileSystem.rename(`${directory}/${final}`, `${directory}/${name}`);
    }
    await fileSystem.remove(`${directory}/${name}`);
  }
}

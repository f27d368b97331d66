import type { FileSystem } from "@octopii/interfaces";
import { segmentNumber, temporarySuffix } from "../format/format.js";
import type { DirectoryContents } from "./directory-contents.js";

/**
 * Removes what a crash left half made or half removed. The directory is to be synced before anything else goes.
 *
 * A segment that is removed gets a temporary name first. If the sync behind that failed, a power cut may bring its name back, and would
 * leave a gap once the segment after it is gone; and no later sync changes that. So it gets its name back here, and loses it again.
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

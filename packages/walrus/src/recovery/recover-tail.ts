import type { File, FileSystem, Logger } from "@octopii/interfaces";
import { ioError, isWalrusError } from "../errors.js";
import { segmentHeaderBytes, temporarySuffix } from "../format/format.js";
import { readExactly } from "./read-exactly.js";
import type { RecoveredLog } from "./recovery.js";

const tailCut =
  "walrus cut the bad tail of a log that was not closed: an interrupted write, or corruption within the last sync, which looks the same";

/** How much of what is written anew is held at a time. */
const rewriteBytes = 1024 * 1024;

/**
 * Makes certain that what recovery found is on stable storage before anybody builds on it. A torn tail is cut, durably, so that nothing of
 * it can come back behind later frames. All from the point that the last frame calls durable is written anew: whoever wrote it may have
 * died before it was synced, or been told that the sync failed, and after a failed sync a system may take for clean what is not on disk.
 * For the same reason a segment in which nothing was committed yet is made anew, so that its name is, too.
 */
export async function recoverTail(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  log: Pick<RecoveredLog, "end" | "tornBytes">,
  logger: Logger | null,
): Promise<void> {
  const { end, lastFrame, durable } = log.end;
  const file = await fileSystem.open(path, { mode: "readWrite" });
  try {
    if (log.tornBytes > 0) logger?.warn({ file: path, offset: end, bytes: log.tornBytes }, tailCut);
    if (lastFrame === segmentHeaderBytes) {
      const anew = await fileSystem.open(path + temporarySuffix, { mode: "create" });
      try {
        await writeAnew(file, path, 0, end, anew);
      } finally {
        await anew.close();
      }
      await fileSystem.rename(path + temporarySuffix, path);
    } else {
      // Even if it seems to end there: the sync of an earlier cut may have failed.
      await file.truncate(end);
      await writeAnew(file, path, Math.min(lastFrame, durable), end, file);
    }
  } catch (error) {
    throw isWalrusError(error) ? error : ioError("settle the tail of", path, error);
  } finally {
    await file.close();
  }
  await fileSystem.syncDirectory(directory);
}

async function writeAnew(
  from: File,
  path: string,
  start: number,
  end: number,
  to: File,
): Promise<void> {
  const bytes = new Uint8Array(Math.min(rewriteBytes, end - start));
  for (let at = start; at < end; at += bytes.length) {
    const part = bytes.subarray(0, Math.min(bytes.length, end - at));
    await readExactly(from, part, at, path);
    await to.write([part], at);
  }
  await to.sync();
}

import type { FileSystem, Logger } from "@octopii/interfaces";
import { asWalrusError } from "../errors.js";
import { copyBytes, writeAndSync } from "../files.js";
import { segmentHeaderBytes, temporarySuffix } from "../format/format.js";
import type { RecoveredLog } from "./recovery.js";

const tailTruncatedWarning =
  "Truncated the WAL tail after an unclean shutdown (torn write or corruption in the last sync)";

/**
 * Makes the recovered state durable before anything is appended to it.
 *
 * A torn tail is truncated durably, so that it cannot reappear after later frames. Everything after
 * the last frame's `durable` offset is written again: the previous process may have crashed before
 * its fsync, or the fsync may have failed, after which some kernels mark unwritten pages as clean.
 * For the same reason, a segment without commits is recreated, which also rewrites its directory
 * entry.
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
    if (log.tornBytes > 0)
      logger?.warn({ file: path, offset: end, bytes: log.tornBytes }, tailTruncatedWarning);
    if (lastFrame === segmentHeaderBytes) {
      await writeAndSync(fileSystem, path + temporarySuffix, "create", (copy) =>
        copyBytes(file, copy, path, 0, end),
      );
      await fileSystem.rename(path + temporarySuffix, path);
    } else {
      // Truncate even if the file appears to end here: the fsync of an earlier truncation may have
      // failed.
      await file.truncate(end);
      await copyBytes(file, file, path, Math.min(lastFrame, durable), end);
      await file.sync();
    }
  } catch (error) {
    throw asWalrusError(error, "recover the tail of", path);
  } finally {
    await file.close();
  }
  await fileSystem.syncDirectory(directory);
}

import type { FileSystem, Logger } from "@octopii/interfaces";
import { asWalrusError, corruptionError } from "../errors.ts";
import { copyBytes, writeAndSync } from "../files.ts";
import { segmentHeaderBytes, temporarySuffix } from "../format/format.ts";
import type { LogDirectory } from "./directory.ts";
import { type RecoveredLog, recover } from "./recovery.ts";

const tailTruncatedWarning = "Truncated a torn write at the end of the WAL";

/**
 * Restores the single bits that frames at the end of the log lack, and returns the resulting log.
 * This is correct for either cause: it completes an interrupted write, or undoes a bit flip.
 */
export async function restoreMissingBits(
  files: LogDirectory,
  log: RecoveredLog | null,
  logger: Logger | null,
): Promise<RecoveredLog | null> {
  if (log === null || log.patch === null) return log;
  const { offset, value } = log.patch;
  const path = files.path(log.end.segment);
  await writeAndSync(files.fileSystem, path, "readWrite", (file) =>
    file.write([Uint8Array.of(value)], offset),
  );
  logger?.warn({ file: path, offset }, "Restored one bit at the end of the WAL");
  const restored = await recover(files);
  if (restored?.patch?.offset === offset)
    throw corruptionError(path, offset, "the disk does not store a corrected bit");
  return restoreMissingBits(files, restored, logger);
}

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
    // If the last frame directly follows the header, it is the checkpoint, and there are no
    // commits.
    if (lastFrame === segmentHeaderBytes) {
      await writeAndSync(fileSystem, path + temporarySuffix, "create", (copy) =>
        copyBytes(file, copy, path, 0, end),
      );
      // Windows cannot replace an open file.
      await file.close();
      await fileSystem.rename(path + temporarySuffix, path);
    } else {
      // Truncate even if the file appears to end here. The fsync of an earlier truncation may have
      // failed, and a power failure would then bring the removed bytes back.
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

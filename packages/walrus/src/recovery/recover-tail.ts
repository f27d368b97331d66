import type { File, FileSystem, Logger } from "@octopii/interfaces";
import { ioError, isWalrusError } from "../errors.js";
import { segmentHeaderBytes, temporarySuffix } from "../format/format.js";
import { readExactly } from "./read-exactly.js";
import type { RecoveredLog } from "./recovery.js";

const tailTruncatedWarning =
  "Truncated the WAL tail after an unclean shutdown (torn write or corruption in the last sync)";

/** The buffer size for rewriting the tail. */
const rewriteBytes = 1024 * 1024;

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
      const copy = await fileSystem.open(path + temporarySuffix, { mode: "create" });
      try {
        await copyAndSync(file, path, 0, end, copy);
      } finally {
        await copy.close();
      }
      await fileSystem.rename(path + temporarySuffix, path);
    } else {
      // Truncate even if the file appears to end here: the fsync of an earlier truncation may have
      // failed.
      await file.truncate(end);
      await copyAndSync(file, path, Math.min(lastFrame, durable), end, file);
    }
  } catch (error) {
    throw isWalrusError(error) ? error : ioError("recover the tail of", path, error);
  } finally {
    await file.close();
  }
  await fileSystem.syncDirectory(directory);
}

async function copyAndSync(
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

import { aPath, checkArgument, checkDependencies, getErrorCode } from "@octopii/common";
import type { FileSystem, Logger } from "@octopii/interfaces";
import { nodeFileSystem } from "@octopii/system";
import { asWalrusError, WalrusError } from "../errors.ts";
import {
  checkNoPendingRepair,
  type LogDirectory,
  readLogDirectory,
} from "../recovery/directory.ts";
import { readShutdownMarker } from "../recovery/recovery.ts";

/** Injected dependencies of the tools. The defaults are the real file system and no logging. */
export interface ToolDependencies {
  readonly fileSystem?: FileSystem | undefined;
  readonly logger?: Logger | undefined;
}

/** How many bytes a tool has read so far. */
export interface Progress {
  readonly bytes: number;
  readonly totalBytes: number;
}

/** Checks the arguments that every tool has. */
export function checkToolArguments(
  call: string,
  directory: string,
  dependencies: ToolDependencies,
): void {
  checkArgument(call, "directory", directory, aPath);
  checkDependencies(call, dependencies);
}

/**
 * Whether a directory contains a log, valid or corrupt. Read-only.
 * @throws {WalrusError} `OCTOPII_WALRUS_IO_FAILED`, also if the directory does not exist
 */
export async function containsWalrus(
  directory: string,
  dependencies: ToolDependencies = {},
): Promise<boolean> {
  checkToolArguments("containsWalrus()", directory, dependencies);
  const { contents } = await listLog(directory, dependencies);
  return contents.hasShutdownMarker || contents.hasPendingRepair || contents.segments.length > 0;
}

/**
 * Lists a log's directory.
 * @throws {WalrusError} `OCTOPII_WALRUS_IO_FAILED`
 */
export async function listLog(
  directory: string,
  dependencies: ToolDependencies,
): Promise<LogDirectory> {
  const fileSystem = dependencies.fileSystem ?? nodeFileSystem;
  try {
    return await readLogDirectory(fileSystem, directory);
  } catch (error) {
    const code = getErrorCode(error);
    if (code === "ENOENT")
      throw noDirectory(`Directory ${directory} does not exist. Check the path.`, error);
    if (code === "ENOTDIR")
      throw noDirectory(
        `${directory} is not a directory. Pass the directory that contains the log.`,
        error,
      );
    throw asWalrusError(error, "list", directory);
  }
}

/** How often a log is read when files keep disappearing during the read. */
const attempts = 5;

/**
 * Reads a log that may be in use. Retries after a failure if files disappeared meanwhile, such as a
 * dead segment, or the clean shutdown marker of a log that was reopened.
 * @param isValid - whether the result is acceptable regardless of concurrent changes.
 * @param madeProgress - whether the last attempt made progress. Such attempts are not counted.
 */
export async function readWithRetry<T>(
  directory: string,
  dependencies: ToolDependencies,
  read: (log: LogDirectory) => Promise<T>,
  isValid: (result: T) => boolean,
  madeProgress: () => boolean = () => false,
): Promise<T> {
  let left = attempts;
  for (;;) {
    const log = await listLog(directory, dependencies);
    checkNoPendingRepair(log);
    const closedAt = await readMarkerChecksum(log);
    const triesAgain = async (): Promise<boolean> =>
      (madeProgress() || --left > 0) && hasLostFiles(log, closedAt, dependencies);
    try {
      const result = await read(log);
      if (isValid(result) || !(await triesAgain())) return result;
    } catch (error) {
      if (!(await triesAgain())) throw error;
    }
  }
}

/**
 * Whether a segment or the clean shutdown marker was removed since the listing. A log that was
 * reopened, written and closed has a marker again, so its checksum is compared with `closedAt`.
 */
async function hasLostFiles(
  { directory, contents: before }: LogDirectory,
  closedAt: bigint | null,
  dependencies: ToolDependencies,
): Promise<boolean> {
  const log = await listLog(directory, dependencies);
  const { hasShutdownMarker, segments } = log.contents;
  if (before.segments.some((number) => !segments.includes(number))) return true;
  return (
    before.hasShutdownMarker && (!hasShutdownMarker || (await readMarkerChecksum(log)) !== closedAt)
  );
}

/**
 * Returns the checksum that identifies the clean shutdown marker. Null if the marker is absent or
 * unreadable, which the tool reports itself.
 */
async function readMarkerChecksum(log: LogDirectory): Promise<bigint | null> {
  const marker = log.contents.hasShutdownMarker
    ? await readShutdownMarker(log).catch(() => null)
    : null;
  return marker?.last ?? null;
}

function noDirectory(message: string, cause: unknown): WalrusError {
  return new WalrusError("OCTOPII_WALRUS_IO_FAILED", message, { cause, outcome: "failed" });
}

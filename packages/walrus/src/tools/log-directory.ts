import type { FileSystem, Logger } from "@octopii/interfaces";
import { nodeFileSystem } from "@octopii/system";
import { asWalrusError, WalrusError } from "../errors.js";
import { segmentName } from "../format/format.js";
import { type Hasher, openHasher } from "../format/hasher.js";
import { type DirectoryContents, sortNames } from "../recovery/directory-contents.js";
import { readMark } from "../recovery/recovery.js";

/** What the tools need from outside. Each defaults to the system's; the logger to silence. */
export interface ToolDependencies {
  readonly fileSystem?: FileSystem | undefined;
  readonly logger?: Logger | undefined;
}

/** How a tool reports that it gets on. */
export interface Progress {
  readonly bytes: number;
  readonly totalBytes: number;
}

/** A directory with a log in it, as the tools see it. */
export interface LogDirectory {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly hasher: Hasher;
  readonly contents: DirectoryContents;
  readonly path: (segment: number) => string;
}

/**
 * Whether there is a log in a directory, sound or corrupt. Changes nothing.
 * @throws {WalrusError} `OCTOPII_WALRUS_IO_FAILED`, also if there is no such directory
 */
export async function containsWalrus(directory: string, dependencies: ToolDependencies = {}): Promise<boolean> {
  const { contents } = await listLog(directory, dependencies);
  return contents.marked || contents.segments.length > 0;
}

/** Lists a log's directory. @throws {WalrusError} `OCTOPII_WALRUS_IO_FAILED` */
export async function listLog(directory: string, dependencies: ToolDependencies): Promise<LogDirectory> {
  const fileSystem = dependencies.fileSystem ?? nodeFileSystem;
  try {
    const contents = sortNames(await fileSystem.readDirectory(directory));
    return {
      fileSystem,
      directory,
      hasher: await openHasher(),
      contents,
      path: (number) => `${directory}/${segmentName(number)}`,
    };
  } catch (error) {
    const { code } = error as { readonly code?: unknown };
    if (code === "ENOENT")
      throw noDirectory(`There is no directory ${directory}; check the path.`, error);
    if (code === "ENOTDIR")
      throw noDirectory(`${directory} is no directory; give that of the log.`, error);
    throw asWalrusError(error, "list", directory);
  }
}

/** So often a log is read again because files went meanwhile: each time it must lose another. */
const attempts = 5;

/**
 * Reads a log that may be in use. What is wrong with it may come of files that went meanwhile, such as a segment in which nothing was live any
 * more, or the mark of a close that somebody has opened the log after: then it is read anew.
 * @param isSound - whether the result can stand whatever has changed.
 * @param gotOn - whether the last attempt was of use all the same: then it is not counted.
 */
export async function readInUse<T>(
  directory: string,
  dependencies: ToolDependencies,
  read: (log: LogDirectory) => Promise<T>,
  isSound: (result: T) => boolean,
  gotOn: () => boolean = () => false,
): Promise<T> {
  let left = attempts;
  for (;;) {
    const log = await listLog(directory, dependencies);
    const closedAt = await closingOf(log);
    const triesAgain = async (): Promise<boolean> =>
      (gotOn() || --left > 0) && hasLostFiles(log, closedAt, dependencies);
    try {
      const result = await read(log);
      if (isSound(result) || !(await triesAgain())) return result;
    } catch (error) {
      if (!(await triesAgain())) throw error;
    }
  }
}

async function hasLostFiles(
  { directory, contents: before }: LogDirectory,
  closedAt: bigint | null,
  dependencies: ToolDependencies,
): Promise<boolean> {
  const log = await listLog(directory, dependencies);
  const { marked, segments } = log.contents;
  if (before.segments.some((number) => !segments.includes(number))) return true;
  return before.marked && (!marked || (await closingOf(log)) !== closedAt);
}

/** What tells one mark of a close from the next. Null if there is none to be read: what is wrong with it is for the tool to say. */
async function closingOf({
  fileSystem,
  directory,
  hasher,
  contents,
}: LogDirectory): Promise<bigint | null> {
  const mark = contents.marked
    ? await readMark(fileSystem, directory, hasher).catch(() => null)
    : null;
  return mark?.last ?? null;
}

function noDirectory(message: string, cause: unknown): WalrusError {
  return new WalrusError("OCTOPII_WALRUS_IO_FAILED", message, { cause, outcome: "failed" });
}

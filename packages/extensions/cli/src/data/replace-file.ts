import { randomUUID } from "node:crypto";
import { mkdtempSync, type Stats, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, format, join } from "node:path";
import { getSystemErrorMap } from "node:util";
import { nodeFileSystem, rename, rmSync, syncHandle, tryRemoveSync } from "@octopii/system";
import { killProcess } from "../command/interruption.ts";
import { failedError, usageError } from "../errors.ts";
import { copyOwnerAndMode, statReplacedFile } from "../files/files.ts";
import { giveOpenFileToDirectoryOwner } from "../files/ownership.ts";
import { findTemporaryRoot } from "../files/temporary-root.ts";
import { type Io, writeAndDrain } from "../terminal/output.ts";

/** The signals that end the process by default, except those that `withInterruption` handles. */
const fatalSignals = ["SIGHUP", "SIGQUIT"] as const;
const temporaryPaths = new Set<string>();

function removeTemporaryPaths(): void {
  for (const path of temporaryPaths) tryRemoveSync(path);
}

function removeAndExit(signal: NodeJS.Signals): void {
  removeTemporaryPaths();
  killProcess(signal);
}

/**
 * Calls `run`, and then removes the file or directory at `path`. Also removes it if the process
 * exits or receives a fatal signal first.
 * @param signal - When it aborts, all temporary paths are removed immediately, because a second
 *   Ctrl-C kills the process without any cleanup.
 */
export async function withTemporaryPath<Result>(
  path: string,
  signal: AbortSignal | undefined,
  run: () => Promise<Result>,
): Promise<Result> {
  temporaryPaths.add(path);
  signal?.addEventListener("abort", removeTemporaryPaths);
  process.on("exit", removeTemporaryPaths);
  for (const name of fatalSignals) process.on(name, removeAndExit);
  try {
    return await run();
  } finally {
    process.off("exit", removeTemporaryPaths);
    for (const name of fatalSignals) process.off(name, removeAndExit);
    temporaryPaths.delete(path);
    rmSync(path, { recursive: true, force: true });
  }
}

/** Options of {@link replaceFile}. */
interface ReplaceFileOptions {
  readonly signal?: AbortSignal;
  /**
   * Whether only the owner may read the file, whatever it replaces. Otherwise it acts like `cp`: a
   * new file follows the umask, and a replaced one keeps its owner and mode. Default: true.
   */
  readonly isPrivate?: boolean;
}

/** Writes a file, which replaces `path` only when it is complete and durable. */
export async function replaceFile(
  path: string,
  chunks: AsyncIterable<string | Uint8Array> | Iterable<string>,
  { signal, isPrivate = true }: ReplaceFileOptions = {},
): Promise<void> {
  // Accept only regular files, because the rename would replace a device or a pipe instead of
  // writing to it. Check /dev/stdout and its siblings by name, since they may link to a regular
  // file.
  const existing = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (existing?.isFile() === false || /^\/dev\/std(in|out|err)$/.test(path))
    throw usageError(`${path} is not a regular file`);
  const replaced = isPrivate ? undefined : statReplacedFile(path);
  // The name does not contain the target's, which may already be as long as a name can be.
  const base = `.octopii-${randomUUID().slice(0, 8)}.partial`;
  const temporary = format({ dir: dirname(path), base });
  await withTemporaryPath(temporary, signal, async () => {
    // A replacement starts private, because a reader that opened it early would keep its access.
    const mode = isPrivate || replaced !== undefined ? 0o600 : 0o666;
    const file = await open(temporary, "wx", mode).catch((cause: unknown) => {
      throw failedError(`Cannot create ${path}: ${describeErrno(cause)}. Check its directory.`);
    });
    try {
      if (replaced === undefined) giveOpenFileToDirectoryOwner(file.fd, temporary);
      else keepAccess(file.fd, replaced, path);
      for await (const chunk of chunks) await file.writeFile(chunk);
      await syncHandle(file);
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  });
  await nodeFileSystem.syncDirectory(dirname(path));
}

function keepAccess(descriptor: number, replaced: Stats, path: string): void {
  try {
    copyOwnerAndMode(descriptor, replaced);
  } catch (cause) {
    throw failedError(
      `Cannot keep the owner and mode of ${path}: ${describeErrno(cause)}. Run the command as its owner, or delete it first.`,
    );
  }
}

/** Omits the error's own message if possible, because that names the temporary file. */
function describeErrno(cause: unknown): string {
  const { errno = 0, message } = cause as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno)?.join(": ") ?? message;
}

/**
 * Like {@link replaceFile}, but writes to stdout if `path` is "-".
 * @returns False if the reader of stdout has closed it.
 */
export async function writeOutput(
  path: string,
  chunks: AsyncIterable<string | Uint8Array>,
  { stdout }: Io,
  options: ReplaceFileOptions,
): Promise<boolean> {
  if (path !== "-") await replaceFile(path, chunks, options);
  else for await (const chunk of chunks) if (!(await writeAndDrain(stdout, chunk))) return false;
  return true;
}

/** Like {@link withTemporaryPath}, for a new directory that only this user can open. */
export function withTemporaryDirectory<Result>(
  name: string,
  signal: AbortSignal,
  run: (directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(join(findTemporaryRoot(), `octopii-${name}-`));
  return withTemporaryPath(directory, signal, () => run(directory));
}

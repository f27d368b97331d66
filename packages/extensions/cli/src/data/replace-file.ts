import { randomUUID } from "node:crypto";
import { mkdtempSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { getSystemErrorMap } from "node:util";
import { nodeFileSystem, rename, rmSync, syncHandle, tryRemoveSync } from "@octopii/system";
import { killProcess } from "../command/interruption.js";
import { failedError, usageError } from "../errors.js";
import { giveOpenFileToDirectoryOwner } from "../files/ownership.js";
import { findTemporaryRoot } from "../files/temporary-root.js";
import { type Io, writeAndDrain } from "../terminal/output.js";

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

/** Writes a private file, which replaces `path` only when it is complete and durable. */
export async function replaceFile(
  path: string,
  chunks: AsyncIterable<string | Uint8Array> | Iterable<string>,
  signal?: AbortSignal,
): Promise<void> {
  // Accept only regular files, because the rename would replace a device or a pipe instead of
  // writing to it. Check /dev/stdout and its siblings by name, since they may link to a regular
  // file.
  const existing = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (existing?.isFile() === false || /^\/dev\/std(in|out|err)$/.test(path))
    throw usageError(`${path} is not a regular file`);
  const temporary = `${path}.${randomUUID().slice(0, 8)}.partial`;
  await withTemporaryPath(temporary, signal, async () => {
    const file = await open(temporary, "wx", 0o600).catch((cause: NodeJS.ErrnoException) => {
      // Describe the errno instead of quoting `cause`, whose message names the temporary file.
      const reason =
        getSystemErrorMap()
          .get(cause.errno ?? 0)
          ?.join(": ") ?? cause.message;
      throw failedError(`Cannot create ${path}: ${reason}. Check its directory.`);
    });
    try {
      giveOpenFileToDirectoryOwner(file.fd, temporary);
      for await (const chunk of chunks) await file.writeFile(chunk);
      await syncHandle(file);
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  });
  await nodeFileSystem.syncDirectory(dirname(path));
}

/**
 * Like {@link replaceFile}, but writes to stdout if `path` is "-".
 * @returns False if the reader of stdout has closed it.
 */
export async function writeOutput(
  path: string,
  chunks: AsyncIterable<string | Uint8Array>,
  { stdout }: Io,
  signal: AbortSignal,
): Promise<boolean> {
  if (path !== "-") await replaceFile(path, chunks, signal);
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

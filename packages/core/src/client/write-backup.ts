import { pipeline } from "node:stream/promises";
import {
  aFunction,
  aPath,
  aSignal,
  boolean,
  checkArgument,
  checkOptions,
  createArgumentError,
  getErrorMessage,
  getParentDirectory,
  ifMissing,
  isObject,
  orAborted,
  rule,
} from "@octopii/common";
import type { FileSystem, Random } from "@octopii/interfaces";
import type { BackupInfo, BackupOptions, BackupTarget } from "../types/backup.ts";
import { CoreError, isCoreError } from "../types/errors.ts";

/** A backup's description, followed by its bytes. */
export type BackupMessages = AsyncIterable<BackupInfo | Uint8Array>;

interface WriterDependencies {
  readonly fileSystem: FileSystem;
  readonly random: Random;
}

/** The bytes written between fsyncs, so that other writers on the disk never wait for gigabytes. */
const maxUnsyncedBytes = 8 * 1024 * 1024;

const aTarget = rule(
  "a path or a writable stream",
  (value) =>
    aPath.accepts(value) ||
    value instanceof WritableStream ||
    (isObject(value) && aFunction.accepts(value.write) && aFunction.accepts(value.on)),
);

type BackupStream = Exclude<BackupTarget, string>;

const usedStreams = new WeakSet<BackupStream>();

/**
 * Implements `backup()` for the node and the client.
 * @param open - Starts the backup.
 */
export async function writeBackup(
  open: (signal: AbortSignal | undefined) => BackupMessages,
  target: BackupTarget,
  options: BackupOptions,
  dependencies: WriterDependencies,
): Promise<BackupInfo> {
  checkArgument("backup()", "target", target, aTarget);
  checkOptions("backup()", options, { signal: aSignal, files: boolean, onProgress: aFunction });
  if (typeof target !== "string") claimStream(target);
  const { signal, onProgress } = options;
  let info: BackupInfo | undefined;
  async function* readChunks(): AsyncGenerator<Uint8Array, void, void> {
    let transferredBytes = 0;
    for await (const message of open(signal)) {
      signal?.throwIfAborted();
      if (message instanceof Uint8Array) {
        yield message;
        transferredBytes += message.length;
        onProgress?.({ transferredBytes, totalBytes: info?.bytes ?? 0 });
      } else info = message;
    }
    if (transferredBytes !== info?.bytes)
      throw new Error(`it ended after ${transferredBytes} of ${info?.bytes} bytes`);
  }
  try {
    if (typeof target === "string") await writeFile(readChunks(), target, dependencies);
    else await writeStream(readChunks(), target, signal);
    return info as BackupInfo;
  } catch (cause) {
    signal?.throwIfAborted();
    if (isCoreError(cause)) throw cause;
    const name = typeof target === "string" ? target : "the stream";
    const message = `The backup to ${name} failed: ${getErrorMessage(cause).replace(/\.$/, "")}. Check the destination and its free space, then retry.`;
    const details = { destination: name };
    throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause, details });
  }
}

/**
 * `pipeline()` waits forever for a stream that has ended, and its rejection for a locked one is
 * unhandled. Two backups to one stream would mix their bytes.
 */
function claimStream(stream: BackupStream): void {
  const { locked, writableEnded } = stream as { locked?: unknown; writableEnded?: unknown };
  if (locked === true || writableEnded === true || usedStreams.has(stream)) {
    const problem = "the stream has ended, is locked or was passed to an earlier call";
    throw createArgumentError("backup()", `${problem}. Create a new one for each attempt`);
  }
  usedStreams.add(stream);
}

async function writeStream(
  chunks: AsyncGenerator<Uint8Array, void, void>,
  stream: BackupStream,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (signal === undefined) return pipeline(chunks, stream as NodeJS.WritableStream);
  // `pipeline()` ignores the signal while it waits for a web stream, so an abort closes `chunks`
  // here. That looks like their end, at which `pipeline()` would close the stream as complete.
  async function* readUntilAborted(): AsyncGenerator<Uint8Array, void, void> {
    yield* chunks;
    signal?.throwIfAborted();
  }
  const written = pipeline(readUntilAborted(), stream as NodeJS.WritableStream, { signal });
  await orAborted(written, signal).finally(() => void chunks.return().catch(() => undefined));
}

/** Replaces a file atomically and durably. */
export async function writeFile(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  path: string,
  { fileSystem, random }: WriterDependencies,
): Promise<void> {
  // The rename would replace a device or a pipe. /dev/stdout may be a link to a regular file. The
  // path may be on an unresponsive mount, so `mayHang` keeps it from blocking the node's files.
  const existing = await fileSystem.stat(path, { mayHang: true }).catch(ifMissing(null));
  if (existing?.isFile === false || /^\/dev\/std(in|out|err)$/.test(path))
    throw new Error("it is not a regular file");
  // A name that extends the file's own could exceed the file system's limit.
  const temporary = path.replace(/[^/\\]*$/, `.octopii-${random.uint32()}.tmp`);
  const options = { mode: "create", permissions: 0o600, mayHang: true } as const;
  const file = await fileSystem.open(temporary, options);
  try {
    let position = 0;
    let syncedTo = 0;
    for await (const chunk of chunks) {
      await file.write([chunk], position);
      position += chunk.length;
      // Fsync periodically, or an fsync of a log on the same disk could wait for the whole backup.
      if (position - syncedTo < maxUnsyncedBytes) continue;
      await file.sync();
      syncedTo = position;
    }
    await file.sync();
    await file.close();
    await fileSystem.rename(temporary, path);
  } catch (error) {
    // Report the original error, not a failure to clean up.
    await file.close().catch(() => undefined);
    await fileSystem.remove(temporary).catch(() => undefined);
    throw error;
  }
  await fileSystem.syncDirectory(getParentDirectory(path) ?? ".");
}

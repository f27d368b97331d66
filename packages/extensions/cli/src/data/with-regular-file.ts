import { randomUUID } from "node:crypto";
import { createReadStream, createWriteStream, statSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { getErrorMessage } from "@octopii/common";
import { describeFileError } from "../config/config-file.ts";
import { failedError, usageError } from "../errors.ts";
import { findTemporaryRoot } from "../files/temporary-root.ts";
import type { ProgressLine } from "../lane/progress.ts";
import type { Io } from "../terminal/output.ts";
import { withTemporaryPath } from "./replace-file.ts";

/** Whether `file` can be read only once. */
export function isPipe(file: string): boolean {
  if (file === "-") return true;
  try {
    const stats = statSync(file, { bigint: true });
    if (!stats.isDirectory()) return !stats.isFile() || /^\/dev\/(stdin|fd\/\d+)$/.test(file);
  } catch (error) {
    throw usageError(`Cannot import: ${describeFileError(error, file)}`);
  }
  throw usageError(`Cannot import ${file}, because it is a directory. Name a file`);
}

/**
 * Calls `run` with the path of a regular file. An import reads its input twice, so this copies a
 * pipe to a temporary file.
 */
export function withRegularFile(
  file: string,
  { io, progress, signal }: { io: Io; progress: ProgressLine; signal: AbortSignal },
  run: (path: string) => Promise<void>,
): Promise<void> {
  if (!isPipe(file)) return run(file);
  async function* showProgress(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let transferredBytes = 0;
    for await (const chunk of chunks) {
      yield chunk;
      transferredBytes += chunk.length;
      progress.update("Reading", { transferredBytes, totalBytes: null });
    }
  }
  const root = findTemporaryRoot();
  const path = join(root, `octopii-import-${randomUUID()}`);
  return withTemporaryPath(path, signal, async () => {
    const source = file === "-" ? io.stdin : createReadStream(file);
    try {
      const copy = createWriteStream(path, { flags: "wx", mode: 0o600 });
      await pipeline(source, showProgress, copy, { signal });
    } catch (error) {
      signal.throwIfAborted();
      throw failedError(
        `Cannot copy the input to ${root}: ${getErrorMessage(error)}. Set TMPDIR to a directory with room for it.`,
      );
    }
    await run(path);
  });
}

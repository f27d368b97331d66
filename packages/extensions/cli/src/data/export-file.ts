// The output of `octopii data export`, which is the same for stores and typed machines.

import { statSync } from "node:fs";
import { join } from "node:path";
import type { BackupInfo, Client, NodeStatus } from "@octopii/core";
import { countBackupFiles } from "@octopii/core/internal";
import { usageError } from "../errors.ts";
import { type ProgressLine, withProgress } from "../lane/progress.ts";
import type { Output } from "../terminal/output.ts";
import { endMark } from "./export-header.ts";
import { withTemporaryDirectory, writeOutput } from "./replace-file.ts";

const chunkChars = 64 * 1024;

/** The arguments and options of `octopii data export`. */
export interface ExportRequest extends Output {
  /** A path, or "-" for stdout. */
  readonly file: string;
  /** Empty for all that an import can write. */
  readonly tables: readonly string[];
  readonly format: "jsonl" | "csv";
}

/** The state of one export. */
export interface Export extends ExportRequest {
  readonly progress: ProgressLine;
  readonly signal: AbortSignal;
}

/** Turns rows or values into text. */
export interface Formatter<Item> {
  readonly head: string;
  formatItem(item: Item): string;
  /** Names a number of items, such as "3 rows". */
  formatCount(count: number): string;
}

export function runExport(
  request: ExportRequest,
  write: (run: Export) => Promise<void>,
): Promise<void> {
  const { file, io } = request;
  return withProgress(io, "The export was interrupted.", (progress, signal) =>
    write({ ...request, progress, signal }).catch((error: unknown) => {
      // The next program in a pipeline does not see the exit code. Write a line that is not JSON,
      // so that it fails instead of accepting a truncated export.
      if (file === "-" && io.stdout.writable) io.stdout.write("The export is incomplete.\n");
      throw signal.aborted ? signal.reason : error;
    }),
  );
}

/** Like {@link runExport}, with the path of a temporary file for a copy of the cluster's state. */
export function runLiveExport(
  request: ExportRequest,
  write: (path: string, run: Export) => Promise<void>,
): Promise<void> {
  return runExport(request, async (run) =>
    withTemporaryDirectory("export", run.signal, (directory) =>
      write(join(directory, "copy"), run),
    ),
  );
}

export function takeBackup(
  path: string,
  client: Client,
  { progress, signal }: Export,
): Promise<BackupInfo> {
  return client.backup(path, {
    signal,
    onProgress: (done) => progress.update("Taking a backup", done),
    files: false,
  });
}

/** Throws if `file` is the backup at `path`. */
export function validateTarget(file: string, path: string): void {
  const [source, target] = [path, file].map((one) => statSync(one, { throwIfNoEntry: false }));
  if (source?.ino === target?.ino && source?.dev === target?.dev)
    throw usageError(`The export would replace the backup ${path}. Name another file`);
}

/**
 * Warns if the state has replicated files, which no export includes.
 * @param source - The path of a backup, or the status of a node.
 */
export async function warnOfFiles(
  source: string | NodeStatus,
  { io, progress }: Export,
): Promise<void> {
  const count = typeof source === "string" ? await countBackupFiles(source) : source.files?.count;
  progress.clear();
  if (count)
    io.stderr.write('The export leaves out the replicated files. "octopii backup" has them.\n');
}

/** @returns The number of items, or undefined if the reader of stdout has closed it. */
export async function writeItems<Item>(
  items: AsyncIterable<Item> | Iterable<Item>,
  { head, formatItem, formatCount }: Formatter<Item>,
  { file, format, io, progress, signal }: Export,
): Promise<number | undefined> {
  let count = 0;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = head;
    for await (const item of items) {
      signal.throwIfAborted();
      chunk += formatItem(item);
      count++;
      if (chunk.length < chunkChars) continue;
      yield chunk;
      chunk = "";
      progress.show(`Exporting  ${formatCount(count)}`);
    }
    yield format === "jsonl" ? `${chunk}${endMark}\n` : chunk;
  }
  if (!(await writeOutput(file, formatChunks(), io, { signal }))) return undefined;
  progress.clear();
  return count;
}

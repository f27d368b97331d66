import { orAborted } from "@octopii/common";
import { type FileJob, type FileStep, runFileJob, type StepResult } from "@octopii/system";
import { getSystemCode, withDetails } from "../errors.ts";
import { ProgressWatchdog } from "../stream/progress-watchdog.ts";
import {
  createChangedError,
  createFileError,
  createSizeError,
  createTimeoutError,
  getContentVersion,
  type SourceContext,
} from "./file-source.ts";

/** A directory that is being sent. */
export interface SourceTree extends SourceContext {
  readonly root: string;
}

interface ListedFile {
  readonly path: string;
  readonly size: number | null;
  readonly version: string;
  readonly contentVersion: string;
}

/**
 * Returns the content of each file.
 * @throws {LaneError} `SOURCE_FAILED`, `SOURCE_CHANGED`, `INTERRUPTED`
 */
export async function readFiles(
  tree: SourceTree,
  files: readonly ListedFile[],
): Promise<Uint8Array[]> {
  const starts: number[] = [];
  let end = 0;
  const sequences = files.map(({ path, size, contentVersion }): FileStep[] => {
    const start = end;
    starts.push(start);
    // Generated files, such as those in /proc, report a size of 0. Reading a byte detects them.
    end += Math.max(size ?? 0, 1);
    return [
      ["open", `${tree.root}/${path}`, "read"],
      ["expectVersion", contentVersion],
      ["read", start, end],
    ];
  });
  const content = new Uint8Array(end);
  const results = await runSourceJob(tree, sequences, content);
  return files.map(({ path, size }, at) => {
    const { error, bytesRead } = results[at] as StepResult;
    if (error === undefined && bytesRead === size)
      return new Uint8Array(content.buffer, starts[at], size);
    // `ECHANGED` comes from the `expectVersion` step. A short read also means that the file
    // changed.
    if (error !== undefined || size !== 0) throw createReadError(tree, path, error, ["ECHANGED"]);
    throw withDetails(createSizeError(`${tree.root}/${path}`), { relativePath: path });
  });
}

/**
 * Checks that each path still has the content that was read. Fails like {@link readFiles}.
 * A file is read again if only its ctime has changed, as it does with a new hard link.
 */
export async function assertFilesUnchanged(
  tree: SourceTree,
  files: readonly ListedFile[],
  contents: readonly Uint8Array[],
): Promise<void> {
  const results = await statFiles(tree, files);
  const suspects = new Map<ListedFile, Uint8Array>();
  for (const [at, file] of files.entries()) {
    const { error, stats } = results[at] as StepResult;
    if (stats === undefined || getContentVersion(stats) !== file.contentVersion)
      throw createReadError(tree, file.path, error, ["ENOENT", "ENOTDIR"]);
    if (stats.version !== file.version) suspects.set(file, contents[at] as Uint8Array);
  }
  if (suspects.size === 0) return;
  const current = await readFiles(tree, [...suspects.keys()]);
  for (const [at, [{ path }, sent]] of [...suspects].entries()) {
    const isEqual = Buffer.compare(sent, current[at] as Uint8Array) === 0;
    if (!isEqual) throw createReadError(tree, path, undefined, []);
  }
}

/**
 * Describes each path, without following links.
 * @throws {LaneError} `INTERRUPTED`
 */
export function statFiles(
  tree: SourceTree,
  files: readonly Pick<ListedFile, "path">[],
): Promise<StepResult[]> {
  const sequences = files.map(({ path }): FileStep[] => [["stat", `${tree.root}/${path}`, false]]);
  return runSourceJob(tree, sequences, new Uint8Array(0));
}

/** Runs a job, and stops waiting for it on an abort or when it makes no progress. */
async function runSourceJob(
  tree: SourceTree,
  sequences: FileJob["sequences"],
  content: Uint8Array,
): Promise<StepResult[]> {
  const { fileSystem, root, signal, timeoutMs } = tree;
  let watchdog: ProgressWatchdog | undefined;
  const running = new Promise<StepResult[]>((resolve, reject) => {
    watchdog = new ProgressWatchdog(tree, timeoutMs, () =>
      reject(createTimeoutError("read files in", root, timeoutMs)),
    );
    const onWork = (): void => watchdog?.recordProgress();
    const job = { root, sequences, content, mayHang: true, signal, onWork };
    runFileJob(fileSystem, job).then(resolve, reject);
  });
  return orAborted(running, signal).finally(() => watchdog?.stop());
}

/** Reports a changed file if `cause` is absent or has one of `changeCodes`. */
function createReadError(
  { root }: SourceTree,
  relativePath: string,
  cause: unknown,
  changeCodes: readonly string[],
): unknown {
  const path = `${root}/${relativePath}`;
  const isChanged = cause === undefined || changeCodes.includes(getSystemCode(cause));
  const error = isChanged ? createChangedError(path) : createFileError("open", path, cause);
  return withDetails(error, { relativePath });
}

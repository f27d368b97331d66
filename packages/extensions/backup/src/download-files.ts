import { getErrorMessage } from "@octopii/common";
import { encodeFiles, type FileRecord, LostFileError, splitFile } from "@octopii/core/internal";
import type { StoredObjects } from "./backup-objects.ts";
import { countParts, filePartBytes, findIncomplete, getFileName } from "./file-objects.ts";
import { DestinationError } from "./limit-operations.ts";

const maxPartsAhead = 32;
const maxBytesAhead = 7 * filePartBytes;

/** The destination lacks files, or they are damaged. */
export class MissingFilesError extends Error {
  readonly files: readonly FileRecord[];
  readonly isAbsent: boolean;

  /** @param damage - What is wrong with the only file, unless the listing lacks objects. */
  constructor(files: readonly FileRecord[], damage?: string) {
    const problem = damage ?? "an object is missing";
    const more = files.length > 1 ? `, and ${files.length - 1} more files lack objects too` : "";
    super(`cannot read the file ${JSON.stringify(files[0]?.name)}, because ${problem}${more}`);
    this.files = files;
    this.isAbsent = damage === undefined;
  }
}

/**
 * Checks in a listing that each file has all of its objects, unless it is recorded as lost.
 * @returns The lost files.
 * @throws {MissingFilesError}
 */
export async function expectFiles(
  objects: StoredObjects,
  files: readonly FileRecord[],
): Promise<FileRecord[]> {
  const incomplete = await findIncomplete(objects, files);
  const missing = incomplete.filter(({ isLost }) => !isLost).map(({ file }) => file);
  if (missing.length > 0) throw new MissingFilesError(missing);
  return incomplete.map(({ file }) => file);
}

/**
 * Returns what follows the snapshot in a backup file. The iterator throws a
 * {@link MissingFilesError}.
 * @param skipped - The files that are recorded as lost.
 */
export function downloadFiles(
  objects: StoredObjects,
  files: readonly FileRecord[],
  skipped: ReadonlySet<FileRecord>,
  onProgress?: (done: number, total: number) => void,
): AsyncIterable<Uint8Array> {
  const stored = files.filter((file) => !skipped.has(file));
  const total = stored.reduce((sum, file) => sum + countParts(file), 0);
  const downloads = downloadParts(objects, stored);
  let done = 0;
  async function* readParts(file: FileRecord): AsyncGenerator<Uint8Array, void, void> {
    for (let left = countParts(file); left > 0; left--) {
      const part = await downloads.next().value;
      if (!part) throw new Error("an object is missing");
      onProgress?.(++done, total);
      yield part;
    }
  }
  async function* read(file: FileRecord): AsyncGenerator<Uint8Array, void, void> {
    if (skipped.has(file)) throw new LostFileError();
    try {
      yield* splitFile(file, readParts(file), filePartBytes);
    } catch (error) {
      if (error instanceof DestinationError) throw error;
      throw new MissingFilesError([file], getErrorMessage(error));
    }
  }
  return encodeFiles(files, read, []);
}

/** Yields the download of each part, once the next few have started too. */
function* downloadParts(
  { destination, history }: StoredObjects,
  files: readonly FileRecord[],
): Generator<Promise<Uint8Array | null>, void, void> {
  const ahead: { started: Promise<Uint8Array | null>; bytes: number }[] = [];
  for (const file of files)
    for (let number = 0; number < countParts(file); number++) {
      const started = destination.get(getFileName(history, file.id, number));
      // A failure is reported only by the read that needs the object.
      started.catch(() => undefined);
      ahead.push({ started, bytes: Math.min(file.size, filePartBytes) });
      const isFull = (): boolean =>
        ahead.length > maxPartsAhead ||
        ahead.reduce((sum, { bytes }) => sum + bytes, 0) > maxBytesAhead;
      while (isFull()) yield* ahead.splice(0, 1).map((one) => one.started);
    }
  yield* ahead.map((one) => one.started);
}

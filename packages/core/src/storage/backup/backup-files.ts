import { createHash, hash } from "node:crypto";
import { ChunkReader, concatBytes, getErrorMessage } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import { type FileContent, type FileRecord, maxLoggedBytes } from "../../protocol/file-entry.ts";
import type { BackupFiles } from "../../types/backup.ts";

// The replicated files follow a backup's snapshot, in the order of its catalog, which has their
// sizes and checksums. Each is cut into blocks, and each block starts with `blockMark`. `lostMark`
// takes the place of a file's remaining blocks.
const blockBytes = 256 * 1024 - 1;
const blockMark = 0x0f;
const lostMark = 0xf0;
/** Keeps the description of a backup within one message. */
const maxLostNames = 100;
/**
 * The catalog's order is not that of the packs, so a backup reads the small files of a whole batch
 * before it writes them. It opens a pack once for each batch that has one of its members.
 */
const maxBatchBytes = 16 * 1024 * 1024;
const maxBatchFiles = 8_192;
/** The size of each read of a backup. */
const readAheadBytes = 1024 * 1024;

/** Ends the blocks of a file whose bytes no longer exist. */
export class LostFileError extends Error {}

export const measureFiles = (files: readonly FileRecord[]): number =>
  files.reduce((sum, { size }) => sum + size + Math.ceil(size / blockBytes), 0);

export const describeFiles = (count: number, lost: readonly string[]): BackupFiles => ({
  count,
  lostCount: lost.length,
  lostNames: lost.slice(0, maxLostNames),
});

/** Cuts a file into blocks. Throws in place of the last one unless the file's SHA-256 matches. */
export async function* splitFile(
  { size, checksum }: FileContent,
  chunks: AsyncIterable<Uint8Array>,
  maxBytes: number,
): AsyncGenerator<Uint8Array, void, void> {
  const reader = new ChunkReader(chunks);
  const sha256 = createHash("sha256");
  try {
    for (let left = size; left > 0; left -= maxBytes) {
      const block = await reader.expect(Math.min(maxBytes, left));
      sha256.update(block);
      if (left <= maxBytes && sha256.digest("hex") !== checksum)
        throw new Error("its checksum does not match");
      yield block;
    }
  } finally {
    await reader.end();
  }
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Yields the contents of those of `files` that it can read in bulk. See `readSmallFiles`. */
type ReadSmall = (
  files: Iterable<FileRecord>,
) => AsyncIterable<readonly { readonly id: string; readonly bytes: Uint8Array }[]>;

/**
 * Yields what follows a backup's snapshot.
 * @param read - If it throws a {@link LostFileError}, the file's name is added to `lost`.
 * @param readSmall - `read` is not called for the files that this yields intact.
 */
export async function* encodeFiles(
  files: readonly FileRecord[],
  read: (file: FileRecord) => AsyncIterable<Uint8Array>,
  lost: string[],
  readSmall?: ReadSmall,
): AsyncGenerator<Uint8Array, void, void> {
  const mark = Uint8Array.of(blockMark);
  /** The blocks of consecutive small files, which share a message and a write. */
  const parts: Uint8Array[] = [];
  let partBytes = 0;
  for await (const batch of readBatches(files, readSmall))
    for (const { file, bytes } of batch) {
      if (partBytes > 0 && (bytes === undefined || partBytes + bytes.length > blockBytes)) {
        yield concatBytes(parts.splice(0));
        partBytes = 0;
      }
      if (bytes !== undefined) {
        parts.push(mark, bytes);
        partBytes += 1 + bytes.length;
        continue;
      }
      try {
        for await (const block of splitFile(file, read(file), blockBytes))
          yield concatBytes([mark, block]);
      } catch (error) {
        if (!(error instanceof LostFileError)) throw error;
        lost.push(file.name);
        yield Uint8Array.of(lostMark);
      }
    }
  if (partBytes > 0) yield concatBytes(parts);
}

interface BatchedFile {
  readonly file: FileRecord;
  /** The verified content, if it was read with its batch. */
  bytes?: Uint8Array;
}

/** Yields the files that have blocks, in their order. */
async function* readBatches(
  files: readonly FileRecord[],
  readSmall: ReadSmall | undefined,
): AsyncGenerator<Iterable<BatchedFile>, void, void> {
  for (let at = 0; at < files.length;) {
    const batch = new Map<string, BatchedFile>();
    const end = Math.min(files.length, at + maxBatchFiles);
    for (let smallBytes = 0; at < end && smallBytes < maxBatchBytes; at++) {
      const file = files[at] as FileRecord;
      if (file.size > 0) batch.set(file.id, { file });
      if (file.size <= maxLoggedBytes) smallBytes += file.size;
    }
    const wanted = batch.values().map(({ file }) => file);
    for await (const members of readSmall?.(wanted) ?? [])
      for (const { id, bytes } of members) {
        const one = batch.get(id) as BatchedFile;
        // A view would keep the skipped bytes around it in memory too.
        if (isIntact(one.file, bytes)) one.bytes = Buffer.from(bytes);
      }
    yield batch.values();
  }
}

const isIntact = ({ checksum }: FileContent, bytes: Uint8Array): boolean =>
  hash("sha256", bytes, "hex") === checksum;

/** Receives the verified bytes of a file, and must read them to the end. It may keep them. */
export type FileConsumer = (file: FileRecord, chunks: Chunks) => Promise<void>;

/** Reads the files from `start` to the end of a backup. Throws if they are damaged. */
export async function decodeFiles(
  backup: File,
  start: number,
  files: readonly FileRecord[],
  consume: FileConsumer,
): Promise<BackupFiles> {
  let position = start;
  /** What has been read from `position` on. */
  let ahead: Uint8Array = new Uint8Array(0);
  function take(length: number): Uint8Array {
    const taken = ahead.subarray(0, length);
    ahead = ahead.subarray(length);
    position += taken.length;
    return taken;
  }
  async function* readBlocks({ size }: FileRecord): AsyncGenerator<Uint8Array, void, void> {
    for (let left = size; left > 0; left -= blockBytes) {
      const length = Math.min(blockBytes, left);
      if (ahead.length <= length) {
        const buffer = Buffer.allocUnsafeSlow(readAheadBytes);
        ahead = buffer.subarray(0, await backup.read(buffer, position));
      }
      const [mark] = take(1);
      if (mark === lostMark) throw new LostFileError();
      if (ahead.length < length) throw new Error("the backup is truncated");
      if (mark !== blockMark) throw new Error("a block is corrupt");
      yield take(length);
    }
  }
  async function* readFile(file: FileRecord): AsyncGenerator<Uint8Array, void, void> {
    try {
      yield* splitFile(file, readBlocks(file), blockBytes);
    } catch (cause) {
      if (cause instanceof LostFileError) throw cause;
      const problem = `its file ${JSON.stringify(file.name)} is unreadable, because ${getErrorMessage(cause)}`;
      throw new Error(problem, { cause });
    }
  }
  /** Takes an intact file of one block that has been read ahead, which needs no stream. */
  function takeWhole(file: FileRecord): Chunks | undefined {
    const { size } = file;
    if (size === 0 || size > blockBytes || ahead[0] !== blockMark) return undefined;
    return isIntact(file, ahead.subarray(1, 1 + size)) ? [take(1 + size).subarray(1)] : undefined;
  }
  const lost: string[] = [];
  for (const file of files)
    await consume(file, takeWhole(file) ?? readFile(file)).catch((error: unknown) => {
      if (!(error instanceof LostFileError)) throw error;
      lost.push(file.name);
    });
  if (position !== (await backup.size())) throw new Error("it has bytes after its end");
  return describeFiles(files.length, lost);
}

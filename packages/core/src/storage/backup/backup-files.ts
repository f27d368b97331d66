import { createHash } from "node:crypto";
import { ChunkReader, concatBytes, getErrorMessage } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import type { FileContent, FileRecord } from "../../protocol/file-entry.ts";
import type { BackupFiles } from "../../types/backup.ts";

// The replicated files follow a backup's snapshot, in the order of its catalog, which has their
// sizes and checksums. Each is cut into blocks, and each block starts with `blockMark`. `lostMark`
// takes the place of a file's remaining blocks.
const blockBytes = 256 * 1024 - 1;
const blockMark = 0x0f;
const lostMark = 0xf0;
/** Keeps the description of a backup within one message. */
const maxLostNames = 100;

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
  const hash = createHash("sha256");
  try {
    for (let left = size; left > 0; left -= maxBytes) {
      const block = await reader.expect(Math.min(maxBytes, left));
      hash.update(block);
      if (left <= maxBytes && hash.digest("hex") !== checksum)
        throw new Error("its checksum does not match");
      yield block;
    }
  } finally {
    await reader.end();
  }
}

/**
 * Yields what follows a backup's snapshot.
 * @param read - If it throws a {@link LostFileError}, the file's name is added to `lost`.
 */
export async function* encodeFiles(
  files: readonly FileRecord[],
  read: (file: FileRecord) => AsyncIterable<Uint8Array>,
  lost: string[],
): AsyncGenerator<Uint8Array, void, void> {
  for (const file of files)
    try {
      for await (const block of splitFile(file, read(file), blockBytes))
        yield concatBytes([Uint8Array.of(blockMark), block]);
    } catch (error) {
      if (!(error instanceof LostFileError)) throw error;
      lost.push(file.name);
      yield Uint8Array.of(lostMark);
    }
}

/** Receives the verified bytes of a file, and must read them to the end. */
export type FileConsumer = (file: FileRecord, chunks: AsyncIterable<Uint8Array>) => Promise<void>;

/** Reads the files from `start` to the end of a backup. Throws if they are damaged. */
export async function decodeFiles(
  backup: File,
  start: number,
  files: readonly FileRecord[],
  consume: FileConsumer,
): Promise<BackupFiles> {
  let position = start;
  async function* readBlocks({ size }: FileRecord): AsyncGenerator<Uint8Array, void, void> {
    for (let left = size; left > 0; left -= blockBytes) {
      const block = new Uint8Array(1 + Math.min(blockBytes, left));
      const length = await backup.read(block, position);
      position += block[0] === lostMark ? 1 : length;
      if (block[0] === lostMark) throw new LostFileError();
      if (length < block.length) throw new Error("the backup is truncated");
      if (block[0] !== blockMark) throw new Error("a block is corrupt");
      yield block.subarray(1);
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
  const lost: string[] = [];
  for (const file of files)
    await consume(file, readFile(file)).catch((error: unknown) => {
      if (!(error instanceof LostFileError)) throw error;
      lost.push(file.name);
    });
  if (position !== (await backup.size())) throw new Error("it has bytes after its end");
  return describeFiles(files.length, lost);
}

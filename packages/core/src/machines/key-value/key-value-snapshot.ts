import { concatBytes, readU32, writeU32 } from "@octopii/common";
import { ChunkReader } from "../../storage/snapshots/chunk-reader.js";

const snapshotVersion = 1;
const lengthsBytes = 8;
const encoder = new TextEncoder();
/** Larger than any command. A longer field means corruption, so no memory is allocated for it. */
const maxFieldBytes = 2 ** 30;
/** The target size of a snapshot chunk. */
const snapshotChunkBytes = 256 * 1024;

/**
 * Encodes the store, little-endian: `version u8`, then for each pair
 * `key length u32, value length u32, key, value`.
 */
export function* snapshotChunks(
  pairs: Iterable<readonly [string, Uint8Array]>,
): Generator<Uint8Array, void, void> {
  let parts: Uint8Array[] = [new Uint8Array([snapshotVersion])];
  let bytes = 1;
  for (const [key, value] of pairs) {
    const keyBytes = encoder.encode(key);
    const lengths = new Uint8Array(lengthsBytes);
    writeU32(lengths, 0, keyBytes.length);
    writeU32(lengths, 4, value.length);
    parts.push(lengths, keyBytes, value);
    bytes += lengthsBytes + keyBytes.length + value.length;
    if (bytes < snapshotChunkBytes) continue;
    yield concatBytes(parts);
    parts = [];
    bytes = 0;
  }
  if (bytes > 0) yield concatBytes(parts);
}

/** Decodes the output of {@link snapshotChunks}. */
export async function* readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<[string, Uint8Array], void, void> {
  const reader = new ChunkReader(chunks);
  // Keep a byte order mark, as the codec does, or this replica's keys would diverge.
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  await reader.expectVersion("key-value pairs", snapshotVersion);
  for (
    let lengths = await reader.read(lengthsBytes);
    lengths !== null;
    lengths = await reader.read(lengthsBytes)
  ) {
    const key = await readField(reader, readU32(lengths, 0));
    yield [decoder.decode(key), await readField(reader, readU32(lengths, 4))];
  }
}

function readField(reader: ChunkReader, length: number): Promise<Uint8Array> {
  if (length > maxFieldBytes)
    throw new Error(`The key-value snapshot is corrupt: it declares a field of ${length} bytes.`);
  return reader.expect(length);
}

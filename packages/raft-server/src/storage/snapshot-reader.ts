import type { File } from "@octopii/interfaces";
import type { SnapshotMetadata } from "@octopii/raft";
import {
  bytesEqual,
  ChecksumChain,
  checksumBytes,
  chunkLengthBytes,
  chunkOverheadBytes,
  corruptionError,
  decodeFooter,
  decodeHeader,
  footerBytes,
  formatSnapshotName,
  maxChunkBytes,
  maxHeaderBytes,
  type SnapshotHeader,
  type SnapshotName,
} from "./snapshot-format.ts";

/**
 * Verifies a snapshot's header, footer and file size, but not its data.
 * @throws {SnapshotError} `SNAPSHOT_CORRUPT` or `SNAPSHOT_VERSION_UNKNOWN`.
 */
export async function checkSnapshot(
  file: File,
  path: string,
  name: SnapshotName,
): Promise<SnapshotMetadata> {
  const { metadata, byteLength } = await readSnapshotHeader(file, path, name);
  const size = await file.size();
  const footerAt = size - footerBytes;
  if (footerAt < byteLength) throw corruptionError(path, size, "the file is truncated");
  // The checksum before the footer belongs to the last chunk, or to the header if there is none.
  const end = new Uint8Array(checksumBytes + footerBytes);
  const filled = await file.read(end, footerAt - checksumBytes);
  const extent =
    filled === end.length
      ? decodeFooter(end.subarray(checksumBytes), end.subarray(0, checksumBytes))
      : null;
  if (extent === null) throw corruptionError(path, footerAt, "the footer is missing or invalid");
  const expected = byteLength + extent.bytes + extent.chunks * chunkOverheadBytes + footerBytes;
  if (size !== expected)
    throw corruptionError(path, size, `the file size should be ${expected} bytes`);
  return metadata;
}

/**
 * Reads a snapshot's data. Each chunk has its own buffer and is verified before it is yielded.
 * @param allowsSuffix - Whether other data may follow the footer.
 * @returns The position after the footer.
 * @throws {SnapshotError} `SNAPSHOT_CORRUPT` or `SNAPSHOT_VERSION_UNKNOWN`.
 */
export async function* readSnapshotChunks(
  file: Pick<File, "read">,
  path: string,
  name?: SnapshotName,
  allowsSuffix = false,
): AsyncGenerator<Uint8Array, number, void> {
  const header = await readSnapshotHeader(file, path, name);
  let position = header.byteLength;
  const chain = new ChecksumChain(header.checksum);
  for (;;) {
    const block = new Uint8Array(maxChunkBytes + chunkOverheadBytes);
    const found = block.subarray(0, await file.read(block, position));
    if (found.length < chunkLengthBytes)
      throw corruptionError(path, position + found.length, "the file is truncated");
    const length = new DataView(block.buffer).getUint32(0, true);
    if (length === 0) {
      const footer = allowsSuffix ? found.subarray(0, footerBytes) : found;
      if (bytesEqual(footer, chain.footer)) return position + footerBytes;
      throw corruptionError(path, position, "the footer does not match the preceding chunks");
    }
    const end = chunkLengthBytes + length;
    if (length > maxChunkBytes)
      throw corruptionError(path, position, `a chunk has an invalid length of ${length} bytes`);
    if (found.length < end + checksumBytes)
      throw corruptionError(path, position + found.length, "the file is truncated");
    const data = found.subarray(chunkLengthBytes, end);
    if (!bytesEqual(found.subarray(end, end + checksumBytes), chain.add(data)))
      throw corruptionError(path, position, "a chunk checksum does not match");
    position += end + checksumBytes;
    yield data;
  }
}

/** @param name - The name that the header must match, if any. */
export async function readSnapshotHeader(
  file: Pick<File, "read">,
  path: string,
  name?: SnapshotName,
): Promise<SnapshotHeader> {
  const bytes = new Uint8Array(maxHeaderBytes);
  const header = decodeHeader(bytes.subarray(0, await file.read(bytes, 0)), path);
  if (name === undefined) return header;
  const { index, term } = header.metadata;
  if (header.group === name.group && index === name.index && term === name.term) return header;
  const own = formatSnapshotName({ ...name, group: header.group, index, term });
  throw corruptionError(path, 0, `the header does not match the file name, which should be ${own}`);
}

import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { concatBytes, defineError, readU32, readU64, writeU32, writeU64 } from "@octopii/common";
import type { CodedError, CodedErrorClass } from "@octopii/interfaces";
import {
  decodeConfiguration,
  encodeConfiguration,
  type GroupId,
  type Index,
  type SnapshotMetadata,
  type Term,
} from "@octopii/raft";
import { maxConfigurationMembers } from "@octopii/raft/internal";

/**
 * The snapshot file format, version 2: a header, chunks and a footer. Numbers are little-endian.
 *
 * | header | content |
 * | --- | --- |
 * | 8 bytes | `OCTOSNAP` |
 * | u32 | format version: 2 |
 * | u32 | length of the configuration |
 * | u64 × 3 | group, index, term |
 * | … | the configuration, encoded by Raft's `encodeConfiguration` |
 * | 32 bytes | SHA-256 of the fields above |
 *
 * | chunk | content |
 * | --- | --- |
 * | u32 | length of the data: 1 to 262,144 |
 * | … | the data |
 * | 32 bytes | SHA-256 of the previous checksum, the length and the CRC-32 of the data (u32) |
 *
 * | footer | content |
 * | --- | --- |
 * | u32 | 0, in place of a chunk length |
 * | u64 × 2 | number of chunks, total bytes of data |
 * | 32 bytes | SHA-256 of the previous checksum and the 20 bytes above |
 *
 * The checksums form a chain from the header, so a chunk is valid at only one position of one file,
 * the footer's checksum covers the whole file, and each byte is hashed once. A file without a
 * complete footer is incomplete.
 *
 * The data passes through CRC-32, as in the files of etcd and RocksDB. On a processor without SHA
 * instructions, hashing it with SHA-256 took 40% of the time to write or load a snapshot.
 */
const snapshotFormatVersion = 2;

/** The data size of a full chunk. It bounds the memory of a reader or writer. */
export const maxChunkBytes: number = 256 * 1024;
/** The size of a checksum. The last one ends the file and covers all of it. */
export const checksumBytes = 32;
export const chunkLengthBytes = 4;
/** The size of a chunk beyond its data. */
export const chunkOverheadBytes: number = chunkLengthBytes + checksumBytes;
export const footerBytes: number = chunkLengthBytes + 16 + checksumBytes;

const magic = new TextEncoder().encode("OCTOSNAP");
const versionOffset = 8;
const configurationLengthOffset = 12;
const idsOffset = 16;
const configurationOffset = 40;
/** At most four lists of IDs, plus their headers. */
const maxConfigurationBytes = 64 + 4 * 8 * maxConfigurationMembers;
export const maxHeaderBytes: number = configurationOffset + maxConfigurationBytes + checksumBytes;

/** A decoded header. */
export interface SnapshotHeader {
  readonly group: GroupId;
  readonly metadata: SnapshotMetadata;
  readonly byteLength: number;
  readonly checksum: Uint8Array;
}

/** The totals stored in the footer. */
interface SnapshotExtent {
  readonly chunks: number;
  readonly bytes: number;
}

/** Returns the SHA-256 of the concatenation of `parts`. */
function computeChecksum(...parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part);
  return hash.digest();
}

/** The chain of checksums in one file, and its totals so far. */
export class ChecksumChain {
  #checksum: Uint8Array;
  readonly #extent = { chunks: 0, bytes: 0 };

  constructor(headerChecksum: Uint8Array) {
    this.#checksum = headerChecksum;
  }

  /** Returns the checksum of the next chunk. */
  add(data: Uint8Array): Uint8Array {
    const summary = new Uint8Array(chunkLengthBytes + 4);
    writeU32(summary, 0, data.length);
    writeU32(summary, chunkLengthBytes, crc32(data));
    this.#checksum = computeChecksum(this.#checksum, summary);
    this.#extent.chunks += 1;
    this.#extent.bytes += data.length;
    return this.#checksum;
  }

  /** The footer that follows the chunks so far. */
  get footer(): Uint8Array {
    return encodeFooter(this.#extent, this.#checksum);
  }
}

export const bytesEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

/**
 * Encodes the header with its checksum.
 * @throws {RangeError} if the configuration is invalid.
 */
export function encodeHeader(
  group: GroupId,
  { index, term, configuration }: SnapshotMetadata,
): Uint8Array {
  const encoded = encodeConfiguration(configuration);
  const end = configurationOffset + encoded.length;
  const header = new Uint8Array(end + checksumBytes);
  header.set(magic);
  writeU32(header, versionOffset, snapshotFormatVersion);
  writeU32(header, configurationLengthOffset, encoded.length);
  for (const [at, id] of [group, index, term].entries()) writeU64(header, idsOffset + 8 * at, id);
  header.set(encoded, configurationOffset);
  header.set(computeChecksum(header.subarray(0, end)), end);
  return header;
}

/**
 * Decodes the header from the first {@link maxHeaderBytes} of a file, or from the whole file if it
 * is shorter.
 * @throws {SnapshotError} `SNAPSHOT_CORRUPT` or `SNAPSHOT_VERSION_UNKNOWN`.
 */
export function decodeHeader(bytes: Uint8Array, path: string): SnapshotHeader {
  if (bytes.length < configurationOffset)
    throw corruptionError(path, bytes.length, "the header is truncated");
  if (!bytesEqual(bytes.subarray(0, magic.length), magic))
    throw corruptionError(path, 0, "the magic number is wrong");
  const version = readU32(bytes, versionOffset);
  const configurationLength = readU32(bytes, configurationLengthOffset);
  const end = configurationOffset + configurationLength;
  if (version !== snapshotFormatVersion) {
    // A flipped bit in the version would look like another release's file, which is refused instead
    // of repaired. If the checksum matches with this release's version in its place, the field is
    // corrupt, and the checks below report that.
    const header = bytes.slice(0, end);
    writeU32(header, versionOffset, snapshotFormatVersion);
    if (!bytesEqual(bytes.subarray(end, end + checksumBytes), computeChecksum(header)))
      throw unknownVersionError(path, version);
  }
  if (configurationLength > maxConfigurationBytes)
    throw corruptionError(path, configurationLengthOffset, "the header length is out of range");
  if (bytes.length < end + checksumBytes)
    throw corruptionError(path, bytes.length, "the header is truncated");
  const checksum = bytes.slice(end, end + checksumBytes);
  if (!bytesEqual(checksum, computeChecksum(bytes.subarray(0, end))))
    throw corruptionError(path, 0, "the header checksum does not match");
  const configuration = decodeConfiguration(bytes.subarray(configurationOffset, end));
  // The checksum has matched, so another release wrote these bytes.
  if (!configuration.accepted && configuration.rejection.code === "unknownVersion")
    throw newerConfigurationError(path, bytes[configurationOffset] as number);
  if (!configuration.accepted)
    throw corruptionError(path, configurationOffset, configuration.rejection.message);
  return {
    group: readU64(bytes, idsOffset),
    metadata: {
      index: readU64(bytes, idsOffset + 8),
      term: readU64(bytes, idsOffset + 16),
      configuration: configuration.value,
    },
    byteLength: end + checksumBytes,
    checksum,
  };
}

/** @param checksum - The checksum that precedes the footer. */
function encodeFooter({ chunks, bytes }: SnapshotExtent, checksum: Uint8Array): Uint8Array {
  const footer = new Uint8Array(footerBytes);
  writeU64(footer, chunkLengthBytes, chunks);
  writeU64(footer, chunkLengthBytes + 8, bytes);
  const end = footerBytes - checksumBytes;
  footer.set(computeChecksum(checksum, footer.subarray(0, end)), end);
  return footer;
}

/** Returns null if the footer is invalid or does not chain from the preceding checksum. */
export function decodeFooter(footer: Uint8Array, checksum: Uint8Array): SnapshotExtent | null {
  const extent = {
    chunks: readU64(footer, chunkLengthBytes),
    bytes: readU64(footer, chunkLengthBytes + 8),
  };
  return bytesEqual(footer, encodeFooter(extent, checksum)) ? extent : null;
}

/**
 * The codes of {@link SnapshotError}:
 * - `OCTOPII_RAFT_SNAPSHOT_CORRUPT`: The file `details.path` is corrupt at `details.offset`.
 *   Remedy: Keep the directory, and replace the node or recover the cluster.
 * - `OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN`: Another release wrote `details.path`. Remedy: Run that
 *   release or a newer one.
 * - `OCTOPII_RAFT_SNAPSHOT_MISSING`: The snapshot does not exist. Remedy: Check the mount, or
 *   replace the node.
 */
export type SnapshotErrorCode =
  | "OCTOPII_RAFT_SNAPSHOT_CORRUPT"
  | "OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN"
  | "OCTOPII_RAFT_SNAPSHOT_MISSING";

/** A failure to read a snapshot. */
export interface SnapshotError extends CodedError {
  readonly code: SnapshotErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link SnapshotError}. */
export const SnapshotError: CodedErrorClass<SnapshotError> = defineError("SnapshotError", {
  details: {},
});

export function corruptionError(path: string, offset: number, problem: string): SnapshotError {
  const message = `Snapshot ${path} is corrupt at offset ${offset}: ${problem}. Restore the file from a backup, or replace this node.`;
  return new SnapshotError("OCTOPII_RAFT_SNAPSHOT_CORRUPT", message, {
    details: { path, offset, problem },
  });
}

function newerConfigurationError(path: string, format: number): SnapshotError {
  const message = `Snapshot ${path} has a configuration of format ${format}, which this release cannot read. Run the release that wrote it, or a newer one.`;
  return new SnapshotError("OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN", message, { details: { path } });
}

function unknownVersionError(path: string, version: number): SnapshotError {
  const message = `Snapshot ${path} has format ${version}, but this release reads format ${snapshotFormatVersion}. Run the release that wrote it, or a newer one.`;
  return new SnapshotError("OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN", message, {
    details: { path, version },
  });
}

/** The fields of a snapshot's file name. */
export interface SnapshotName {
  readonly group: GroupId;
  readonly index: Index;
  readonly term: Term;
  /** Distinguishes files of the same snapshot. The highest is the newest. */
  readonly sequence: number;
  /** The file is still being written, or was left unfinished. */
  readonly isTemporary: boolean;
}

const pattern = /^(\d+)-(\d{16})-(\d+)-(\d+)\.snapshot(\.new)?$/;

/**
 * Formats `<group>-<index>-<term>-<sequence>.snapshot`, plus `.new` for a temporary file. The index
 * is zero-padded so that listings sort by it.
 */
export function formatSnapshotName({
  group,
  index,
  term,
  sequence,
  isTemporary,
}: SnapshotName): string {
  return `${group}-${String(index).padStart(16, "0")}-${term}-${sequence}.snapshot${isTemporary ? ".new" : ""}`;
}

/** Parses a snapshot's file name. Returns null for any other file. */
export function parseSnapshotName(text: string): SnapshotName | null {
  const match = pattern.exec(text);
  if (match === null) return null;
  const numbers = match.slice(1, 5).map(Number) as [GroupId, Index, Term, number];
  const [group, index, term, sequence] = numbers;
  const name = { group, index, term, sequence, isTemporary: match[5] !== undefined };
  return numbers.every(Number.isSafeInteger) && formatSnapshotName(name) === text ? name : null;
}

/**
 * Encodes a snapshot file of group 0 as a stream. Each chunk has 1 byte to 256 KiB. A backup passes
 * its manifest as `first` and the state as `rest`, which must have at least one chunk.
 */
export async function* encodeSnapshotFile(
  metadata: SnapshotMetadata,
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const header = encodeHeader(0, metadata);
  const chain = new ChecksumChain(header.subarray(-checksumBytes));
  const encodeChunk = (data: Uint8Array): Uint8Array => {
    const length = new Uint8Array(chunkLengthBytes);
    writeU32(length, 0, data.length);
    return concatBytes([length, data, chain.add(data)]);
  };
  let start: Uint8Array | null = concatBytes([header, encodeChunk(first)]);
  // A stored snapshot is protected from deletion only once its first chunk is requested. A newer
  // snapshot could delete it while the consumer handles the header, so `rest` is read first.
  for await (const data of rest) {
    if (start !== null) yield start;
    start = null;
    yield encodeChunk(data);
  }
  yield chain.footer;
}

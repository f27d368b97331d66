import { toDataView } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import { corruptionError } from "../errors.ts";
import { readBytes, withFile } from "../files.ts";
import {
  maxSegmentBytes,
  RecordType,
  recordHeaderBytes,
  segmentHeaderBytes,
  trailerBytes,
} from "../format/format.ts";
import type { Hasher } from "../format/hasher.ts";
import { recordLength, recordType, verifyRecord } from "../format/record-codec.ts";
import {
  decodeDirectory,
  decodeTrailer,
  type RunEntry,
  type Trailer,
} from "../format/segment-footer.ts";
import { decodeSegmentHeader, type SegmentHeader, segmentSeed } from "../format/segment-header.ts";
import type { LogDirectory } from "./directory.ts";

/** How much of a segment's end is read at once. Enough for a directory of a few hundred runs. */
const tailBytes = 16 * 1024;

/** The header, trailer and directory of a sealed segment. */
export interface SegmentMetadata {
  readonly number: number;
  readonly size: number;
  readonly header: SegmentHeader;
  readonly trailer: Trailer;
  readonly runs: readonly RunEntry[];
}

/**
 * Reads and validates a segment header.
 * @param number - the segment number in the file name.
 */
export async function readHeader(
  path: string,
  file: File,
  size: number,
  number: number,
  hasher: Hasher,
): Promise<SegmentHeader & { readonly checksum: bigint }> {
  if (size > maxSegmentBytes)
    throw corruptionError(
      path,
      maxSegmentBytes,
      `its size of ${size} bytes exceeds the format's limit`,
    );
  const bytes = await readBytes(file, Math.min(size, segmentHeaderBytes), 0, path);
  const header = decodeSegmentHeader(path, bytes, hasher);
  // The error points at the segment number, which is at offset 16 of the header.
  if (header.number !== number)
    throw corruptionError(
      path,
      16,
      `its header says segment ${header.number}, but its name says ${number}`,
    );
  return header;
}

/** Reads the metadata of a segment that has a successor, and so must be sealed. */
export async function readSegmentMetadata(
  path: string,
  file: File,
  size: number,
  number: number,
  hasher: Hasher,
): Promise<SegmentMetadata> {
  const header = await readHeader(path, file, size, number, hasher);
  const seed = segmentSeed(header.logId, number, hasher);
  const tailLength = Math.min(size - segmentHeaderBytes, tailBytes);
  const tail = await readBytes(file, tailLength, size - tailLength, path);
  const trailer = decodeTrailer(
    tail.subarray(Math.max(0, tail.length - trailerBytes)),
    seed,
    hasher,
  );
  const trailerAt = Math.max(segmentHeaderBytes, size - trailerBytes);
  if (trailer === null)
    throw corruptionError(
      path,
      trailerAt,
      "it has no valid trailer, though another segment follows it",
    );
  const { directoryAt } = trailer;
  const length = trailerAt - directoryAt;
  if (directoryAt < segmentHeaderBytes || length < recordHeaderBytes)
    throw corruptionError(path, trailerAt, "its trailer is invalid");
  let record = tail.subarray(
    Math.max(0, tail.length - trailerBytes - length),
    tail.length - trailerBytes,
  );
  if (length + trailerBytes > tail.length) {
    record = await readBytes(file, length, directoryAt, path);
  }
  return {
    number,
    size,
    header,
    trailer,
    runs: parseDirectory(path, record, directoryAt, seed, hasher),
  };
}

/** Opens a sealed segment of `log`, and reads its metadata. */
export function loadSegmentMetadata(log: LogDirectory, number: number): Promise<SegmentMetadata> {
  const path = log.path(number);
  return withFile(log.fileSystem, path, (file, size) =>
    readSegmentMetadata(path, file, size, number, log.hasher),
  );
}

function parseDirectory(
  path: string,
  record: Uint8Array,
  directoryAt: number,
  seed: bigint,
  hasher: Hasher,
): RunEntry[] {
  const view = toDataView(record);
  const whole =
    recordLength(view, 0) === record.length - recordHeaderBytes &&
    verifyRecord(record, view, 0, directoryAt, seed, hasher);
  const runs =
    whole && recordType(view, 0) === RecordType.directory
      ? decodeDirectory(record.subarray(recordHeaderBytes))
      : null;
  if (runs === null)
    throw corruptionError(
      path,
      directoryAt,
      "its directory is corrupt, though another segment follows it",
    );
  return runs;
}

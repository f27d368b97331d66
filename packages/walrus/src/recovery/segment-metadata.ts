import type { File } from "@octopii/interfaces";
import { corruptionError } from "../errors.js";
import { viewOf } from "../format/bytes.js";
import {
  maxSegmentBytes,
  RecordType,
  recordHeaderBytes,
  segmentHeaderBytes,
  trailerBytes,
} from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { recordLength, recordType, verifyRecord } from "../format/record-codec.js";
import {
  decodeDirectory,
  decodeTrailer,
  type RunEntry,
  type Trailer,
} from "../format/segment-footer.js";
import { decodeSegmentHeader, type SegmentHeader, segmentSeed } from "../format/segment-header.js";
import { readExactly } from "./read-exactly.js";

/** The end of a segment that is read at once: enough for the directory of a few hundred runs. */
const tailBytes = 16 * 1024;

/** What a sealed segment says of itself at its head and its end. */
export interface SegmentMetadata {
  readonly number: number;
  readonly size: number;
  readonly header: SegmentHeader;
  readonly trailer: Trailer;
  readonly runs: readonly RunEntry[];
}

/** Reads and checks the header of a segment. @param number - by its name. */
export async function readHeader(
  path: string,
  file: File,
  size: number,
  number: number,
  hasher: Hasher,
): Promise<SegmentHeader & { readonly checksum: bigint }> {
  if (size > maxSegmentBytes)
    throw corruptionError(path, maxSegmentBytes, `it is ${size} bytes long, more than any segment`);
  const bytes = new Uint8Array(Math.min(size, segmentHeaderBytes));
  await readExactly(file, bytes, 0, path);
  const header = decodeSegmentHeader(path, bytes, hasher);
  if (header.number !== number)
    throw corruptionError(
      path,
      16,
      `it is segment ${header.number} by its header, but ${number} by its name`,
    );
  return header;
}

/** Reads the outline of a segment that another one follows, which is therefore sealed. */
export async function readOutline(
  path: string,
  file: File,
  size: number,
  number: number,
  hasher: Hasher,
): Promise<SegmentMetadata> {
  const header = await readHeader(path, file, size, number, hasher);
  const seed = segmentSeed(header.logId, number, hasher);
  const tail = new Uint8Array(Math.min(size - segmentHeaderBytes, tailBytes));
  await readExactly(file, tail, size - tail.length, path);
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
      "its end is not that of a sealed segment, though another one follows it",
    );
  const { directoryAt } = trailer;
  const length = trailerAt - directoryAt;
  if (directoryAt < segmentHeaderBytes || length < recordHeaderBytes)
    throw corruptionError(path, trailerAt, "its trailer makes no sense");
  let record = tail.subarray(
    Math.max(0, tail.length - trailerBytes - length),
    tail.length - trailerBytes,
  );
  if (length + trailerBytes > tail.length) {
    record = new Uint8Array(length);
    await readExactly(file, record, directoryAt, path);
  }
  return {
    number,
    size,
    header,
    trailer,
    runs: directoryOf(path, record, directoryAt, seed, hasher),
  };
}

function directoryOf(
  path: string,
  record: Uint8Array,
  directoryAt: number,
  seed: bigint,
  hasher: Hasher,
): RunEntry[] {
  const view = viewOf(record);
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

import { viewOf } from "../format/bytes.js";
import { FrameKind, frameHeaderBytes, logIdBytes, segmentHeaderBytes } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { segmentSeed } from "../format/segment-header.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { readExactly } from "../recovery/read-exactly.js";
import { withFile } from "../recovery/recovery.js";
import { ScanWindow, windowBytes } from "../recovery/scan-window.js";
import type { LogState } from "../state/log-state.js";
import { FrameBuilder } from "../write/frame-builder.js";
import { FrameRecords } from "../write/frame-records.js";
import type { LogDirectory } from "./log-directory.js";

const checksumAt = 56;
const logIdAt = 24;

/** How a segment begins. */
export interface Head {
  readonly bytes: Uint8Array;
  /** Whether that is what stands there. */
  readonly isSound: boolean;
}

/**
 * The first bytes of a segment as they must have been, where the frames behind them prove it: a header in which one byte is corrupt, and the first frame,
 * which restates what the segments before have led to. Null if that cannot be known.
 * @param before - the log up to this segment, as far as it could be read; null if it begins here.
 */
export async function headOf(
  { hasher, fileSystem, path }: LogDirectory,
  number: number,
  before: LogState | null,
): Promise<Head | null> {
  return withFile(fileSystem, path(number), async (file, size) => {
    if (size < segmentHeaderBytes + frameHeaderBytes) return null;
    const found = new Uint8Array(segmentHeaderBytes);
    await readExactly(file, found, 0, path(number));
    const header = soundHeader(found.slice(), hasher);
    const checksum = viewOf(header).getBigUint64(checksumAt, true);
    const seed = segmentSeed(header.subarray(logIdAt, logIdAt + logIdBytes), number, hasher);
    const scanner = new FrameScanner(
      new ScanWindow(file, size, new Uint8Array(Math.min(size, windowBytes))),
      seed,
      hasher,
    );
    const isFollowed = async (offset: number, previous: bigint): Promise<boolean> => {
      const frame = await scanner.read(offset, new FrameRecords());
      return !frame.corrupt && frame.header.previous === previous;
    };
    if (await isFollowed(segmentHeaderBytes, checksum))
      return { bytes: header, isSound: header.every((byte, at) => found[at] === byte) };
    if (before === null && number !== 1) return null;
    const checkpoint = new FrameBuilder();
    before?.writeCheckpoint(checkpoint);
    const place = {
      seed,
      position: segmentHeaderBytes,
      previous: checksum,
      durable: segmentHeaderBytes,
    };
    const first = checkpoint.finish(FrameKind.checkpoint, place, hasher);
    if (!(await isFollowed(segmentHeaderBytes + first.byteLength, first.checksum))) return null;
    return { bytes: new Uint8Array(Buffer.concat([header, ...first.buffers])), isSound: false };
  });
}

/** The header with the one byte changed that makes its checksum right; or with another checksum, if there is no such byte. */
function soundHeader(header: Uint8Array, hasher: Hasher): Uint8Array {
  const view = viewOf(header);
  const body = header.subarray(0, checksumAt);
  const stored = view.getBigUint64(checksumAt, true);
  if (hasher.hash(body, 0n) === stored) return header;
  for (const [at, byte] of body.entries()) {
    for (let other = 0; other < 256; other++) {
      body[at] = other;
      if (hasher.hash(body, 0n) === stored) return header;
    }
    body[at] = byte;
  }
  view.setBigUint64(checksumAt, hasher.hash(body, 0n), true);
  return header;
}

import { concatBytes, toDataView } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { readBytes, withFile } from "../files.js";
import { isSame } from "../format/bytes.js";
import { FrameKind, frameHeaderBytes, logIdBytes, segmentHeaderBytes } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { segmentSeed } from "../format/segment-header.js";
import type { LogDirectory } from "../recovery/directory.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { ScanWindow } from "../recovery/scan-window.js";
import type { LogState } from "../state/log-state.js";
import { FrameBuilder } from "../write/frame-builder.js";
import { FrameRecords } from "../write/frame-records.js";
import type { Seal } from "../write/seal.js";

const checksumAt = 56;
const logIdAt = 24;

/** The head of a segment: its header, and its checkpoint if that was rebuilt. */
export interface Head {
  readonly bytes: Uint8Array;
  /** Whether the file already has these bytes. */
  readonly isValid: boolean;
}

/**
 * Reconstructs the head of a segment if the checksum chain of the following frames confirms the
 * result. It can correct one corrupt byte in the header, and rebuild the checkpoint from the
 * earlier segments. Returns null if the head cannot be confirmed.
 * @param before - the state before this segment, as far as it was readable. Null if the log starts
 *   here.
 */
export async function rebuildHead(
  { hasher, fileSystem, path }: LogDirectory,
  number: number,
  before: LogState | null,
): Promise<Head | null> {
  return withFile(fileSystem, path(number), async (file, size) => {
    if (size < segmentHeaderBytes + frameHeaderBytes) return null;
    const found = await readBytes(file, segmentHeaderBytes, 0, path(number));
    const header = correctHeader(found.slice(), hasher);
    const checksum = toDataView(header).getBigUint64(checksumAt, true);
    const seed = segmentSeed(header.subarray(logIdAt, logIdAt + logIdBytes), number, hasher);
    const scanner = new FrameScanner(new ScanWindow(file, size), seed, hasher);
    const isFollowed = async (offset: number, previous: bigint): Promise<boolean> => {
      const frame = await scanner.read(offset, new FrameRecords());
      return !frame.corrupt && frame.header.previous === previous;
    };
    if (await isFollowed(segmentHeaderBytes, checksum))
      return { bytes: header, isValid: isSame(header, found) };
    if (before === null && number !== 1) return null;
    const checkpoint = new FrameBuilder();
    before?.writeCheckpoint(checkpoint);
    const location = {
      seed,
      position: segmentHeaderBytes,
      previous: checksum,
      durable: segmentHeaderBytes,
    };
    const first = checkpoint.finish(FrameKind.checkpoint, location, hasher);
    if (!(await isFollowed(segmentHeaderBytes + first.byteLength, first.checksum))) return null;
    return { bytes: new Uint8Array(Buffer.concat([header, ...first.buffers])), isValid: false };
  });
}

/**
 * Corrects the single byte that makes the checksum match. If there is none, recomputes the checksum
 * instead.
 */
function correctHeader(header: Uint8Array, hasher: Hasher): Uint8Array {
  const view = toDataView(header);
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

/** Whether a segment ends with exactly `seal`, starting at `position`. */
export async function hasSeal(
  fileSystem: FileSystem,
  path: string,
  position: number,
  seal: Seal,
): Promise<boolean> {
  const expected = concatBytes(seal.buffers);
  return withFile(fileSystem, path, async (file, size) => {
    if (size !== position + expected.length) return false;
    return isSame(await readBytes(file, expected.length, position, path), expected);
  });
}

import { toDataView } from "@octopii/common";
import { frameHeaderBytes, recordHeaderBytes } from "../format/format.ts";
import { type FrameHeader, readFrameHeader } from "../format/frame-codec.ts";
import { getSector, SectorFill, sectorBytes, weightedFillModulus } from "../format/sector-fill.ts";
import { FrameRecords } from "../write/frame-records.ts";
import { FrameScanner } from "./frame-scanner.ts";
import type { BytePatch, ScanWindow } from "./scan-window.ts";

/** An invalid frame that an interrupted write could have left. */
export interface TornWrite {
  /**
   * Set if changing one bit makes the frame, or its header, valid. A flipped bit in an acknowledged
   * frame would look the same, so recovery must restore the bit instead of truncating the frame.
   */
  readonly patch: BytePatch | null;
}

/**
 * Returns null unless an interrupted write could have left the invalid frame at `start` (invariant:
 * corruption is not a torn write).
 *
 * Frames are only written over zeros or past the end of the file. A write can stop at any byte, and
 * a power failure can lose any of its sectors. The missing bytes then read as zeros, or the file
 * ends early.
 */
export async function findTornWrite(
  window: ScanWindow,
  scanner: FrameScanner,
  start: number,
): Promise<TornWrite | null> {
  if (start + frameHeaderBytes > window.size) return { patch: null };
  const header = await scanner.headerAt(start);
  return header === null
    ? findTornHeader(window, scanner, start)
    : findTornBody(window, scanner, start, header);
}

async function findTornHeader(
  window: ScanWindow,
  { seed, hasher }: FrameScanner,
  start: number,
): Promise<TornWrite | null> {
  // A torn header has lost its start or its end. The magic at its start is never written as zeros,
  // and neither is the record header that follows its end. If neither place is blank within its
  // sector, the whole header was written, so it is corrupt.
  const bytes = await window.copy(start, frameHeaderBytes + recordHeaderBytes);
  const isBlankFrom = (at: number, end: number): boolean =>
    bytes.subarray(at, Math.min(end, getSectorEnd(start + at) - start)).every((byte) => byte === 0);
  if (!isBlankFrom(0, frameHeaderBytes) && !isBlankFrom(frameHeaderBytes - 1, bytes.length))
    return null;
  // Try each single-bit change of the header; see `TornWrite.patch`.
  const view = toDataView(bytes);
  for (const [at, byte] of bytes.subarray(0, frameHeaderBytes).entries()) {
    for (let bit = 0; bit < 8; bit++) {
      const value = byte ^ (1 << bit);
      bytes[at] = value;
      if (readFrameHeader(bytes, view, 0, start, seed, hasher) !== null)
        return { patch: { offset: start + at, value } };
    }
    bytes[at] = byte;
  }
  return { patch: null };
}

async function findTornBody(
  window: ScanWindow,
  { seed, hasher }: FrameScanner,
  start: number,
  header: FrameHeader,
): Promise<TornWrite | null> {
  const from = start + frameHeaderBytes;
  const end = from + header.bodyBytes;
  if (end > window.size) return { patch: null };
  const found = await measureFill(window, from, end);
  // The fill is the body's length without the trailing zeros of each sector, and the header has its
  // value as written. A torn write lowers it, so an invalid body with no shortfall is corrupt.
  const missing = header.fill - found.fill;
  if (missing <= 0) return null;
  const first = getSector(from);
  const last = getSector(end - 1);
  // The weighted fill multiplies each sector's fill by its number. It therefore shows whether the
  // whole shortfall can be in `sector`.
  const isOnlyShortPiece = (sector: number): boolean =>
    missing <= sectorBytes &&
    (found.weightedFill + missing * sector) % weightedFillModulus === header.weightedFill;
  // A piece is the part of the body in one sector; see `SectorFill`. A lost sector, or a write that
  // stopped before the last one, leaves a piece of zeros. Without such a piece, only the last one
  // can lack bytes, and a shortfall anywhere else is corruption.
  if (found.filledPieces > last - first && !isOnlyShortPiece(last)) return null;
  // A bit flip also lowers the fill, if it clears the only set bit of a piece's last non-zero byte.
  // The shortfall gives that byte's offset, so try each bit there.
  for (let sector = first; sector <= last; sector++) {
    if (!isOnlyShortPiece(sector)) continue;
    const pieceStart = Math.max(from, sector * sectorBytes);
    const { fill } = await measureFill(window, pieceStart, Math.min(end, getSectorEnd(pieceStart)));
    for (let bit = 0; bit < 8; bit++) {
      const patch = { offset: pieceStart + fill + missing - 1, value: 1 << bit };
      const patched = new FrameScanner(window.withPatch(patch, end), seed, hasher);
      if (!(await patched.read(start, new FrameRecords())).corrupt) return { patch };
    }
  }
  return { patch: null };
}

async function measureFill(window: ScanWindow, from: number, end: number): Promise<SectorFill> {
  const fill = new SectorFill(from);
  for (let at = from; at < end;) {
    const got = Math.min(await window.load(at), end - at);
    if (got === 0) break;
    fill.add(window.bytes, 0, got);
    at += got;
  }
  return fill;
}

function getSectorEnd(offset: number): number {
  return (getSector(offset) + 1) * sectorBytes;
}

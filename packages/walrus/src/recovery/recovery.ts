import { corruptionError, missingFileError } from "../errors.ts";
import { readBytes, withFile } from "../files.ts";
import { isSame } from "../format/bytes.ts";
import { markerBytes, segmentName, segmentPath, shutdownMarkerName } from "../format/format.ts";
import { type CleanShutdownMarker, decodeCleanShutdownMarker } from "../format/marker.ts";
import { segmentSeed } from "../format/segment-header.ts";
import { LogState } from "../state/log-state.ts";
import { FrameRecords } from "../write/frame-records.ts";
import type { LogDirectory } from "./directory.ts";
import { FrameScanner } from "./frame-scanner.ts";
import { type BytePatch, ScanWindow, windowBytes } from "./scan-window.ts";
import { loadSegmentMetadata, readHeader, type SegmentMetadata } from "./segment-metadata.ts";
import { type LogEnd, SegmentScan } from "./segment-scan.ts";

/** How many sealed segments have their metadata read concurrently. */
const metadataConcurrency = 8;

/** The result of reading a log directory. No file has been modified yet. */
export interface RecoveredLog {
  readonly state: LogState;
  readonly logId: Uint8Array;
  readonly end: LogEnd;
  /** The size of the torn write after `end`, excluding preallocated zeros. */
  readonly tornBytes: number;
  /** If set, the frame after `end` lacks only this bit. Write it, and read the log again. */
  readonly patch: BytePatch | null;
  /** Whether the log was shut down cleanly. */
  readonly clean: boolean;
}

/**
 * Reads and validates the metadata of sealed segments and the whole last segment. Modifies nothing.
 * @returns null if there is no log.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`,
 *   `OCTOPII_WALRUS_IO_FAILED`
 */
export async function recover(log: LogDirectory): Promise<RecoveredLog | null> {
  const { segments: numbers, hasShutdownMarker } = log.contents;
  const marker = hasShutdownMarker ? await readShutdownMarker(log) : null;
  checkNumbers(log.directory, numbers, marker);
  const last = numbers.at(-1);
  if (last === undefined) return null;
  const sealedSegments = await readAllMetadata(log, numbers.slice(0, -1));
  const found = await scanLast(log, last, sealedSegments, marker !== null);
  checkComplete(log.directory, numbers[0] ?? 0, found.state);
  if (marker !== null) checkShutdownMarker(log.path(last), marker, found.logId, found.end);
  return found;
}

/** Reads the clean shutdown marker. */
export async function readShutdownMarker({
  fileSystem,
  directory,
  hasher,
}: LogDirectory): Promise<CleanShutdownMarker> {
  const path = `${directory}/${shutdownMarkerName}`;
  return withFile(fileSystem, path, async (file, size) => {
    // Read one byte more than a marker has, so that a file that is too long fails validation.
    const bytes = await readBytes(file, Math.min(size, markerBytes + 1), 0, path);
    return decodeCleanShutdownMarker(path, bytes, hasher);
  });
}

/** Checks that segment numbers are contiguous and end where the marker, if any, says. */
export function checkNumbers(
  directory: string,
  numbers: readonly number[],
  marker: CleanShutdownMarker | null,
): void {
  const path = (number: number): string => segmentPath(directory, number);
  for (const [at, number] of numbers.entries()) {
    const due = (numbers[0] ?? 0) + at;
    if (number !== due) throw missingFileError(path(due), `${segmentName(number)} follows it`);
  }
  if (marker === null) return;
  const last = numbers.at(-1) ?? 0;
  const { segment } = marker;
  if (last < segment)
    throw missingFileError(path(segment), "the log ended in it when it was closed");
  if (last > segment)
    throw corruptionError(
      path(segment + 1),
      0,
      `when the log was closed, it ended with ${segmentName(segment)}`,
    );
}

/** Checks that the log ends where the clean shutdown marker says. */
export function checkShutdownMarker(
  path: string,
  marker: CleanShutdownMarker,
  logId: Uint8Array,
  end: LogEnd,
): void {
  // The error points at the log ID, which is at offset 24 of the segment header.
  if (!isSame(marker.logId, logId))
    throw corruptionError(path, 24, "its log ID differs from that of the clean shutdown marker");
  if (marker.end !== end.end)
    throw corruptionError(
      path,
      Math.min(marker.end, end.end),
      `it ended at ${marker.end} when the log was closed, and now at ${end.end}`,
    );
  if (marker.last !== end.previous)
    throw corruptionError(
      path,
      end.lastFrame,
      "its last frame differs from the one in the clean shutdown marker",
    );
}

/** Checks that a segment has the log ID and the seal checksum of its predecessor. */
export function checkFollows(
  path: string,
  header: { logId: Uint8Array; previous: bigint },
  before: { logId: Uint8Array; seal: bigint } | null,
): void {
  if (before === null) return;
  // 24 and 40 are the offsets of these two fields in the segment header.
  if (!isSame(before.logId, header.logId))
    throw corruptionError(path, 24, "its log ID differs from that of the previous segment");
  if (header.previous !== before.seal)
    throw corruptionError(path, 40, "its header does not match the seal of the previous segment");
}

/** Checks that every live entry is in some segment. */
export function checkComplete(directory: string, oldest: number, state: LogState): void {
  const topic = state.incompleteTopic();
  if (topic === null) return;
  // The existing segments are contiguous, so the entry must have been in one before the oldest.
  throw missingFileError(
    segmentPath(directory, oldest - 1),
    `no other segment has entry ${topic.missing} of topic "${topic.name}"`,
  );
}

async function readAllMetadata(
  log: LogDirectory,
  numbers: readonly number[],
): Promise<SegmentMetadata[]> {
  const sealedSegments: SegmentMetadata[] = [];
  for (let at = 0; at < numbers.length; at += metadataConcurrency) {
    const reads = numbers
      .slice(at, at + metadataConcurrency)
      .map((number) => loadSegmentMetadata(log, number));
    // Let all reads finish first, so that a failure leaves no file open, and the error is that of
    // the oldest segment.
    await Promise.allSettled(reads);
    sealedSegments.push(...(await Promise.all(reads)));
  }
  for (const [at, { number, header }] of sealedSegments.entries()) {
    const before = sealedSegments[at - 1];
    checkFollows(
      log.path(number),
      header,
      before === undefined ? null : { logId: before.header.logId, seal: before.trailer.seal },
    );
  }
  return sealedSegments;
}

async function scanLast(
  log: LogDirectory,
  number: number,
  sealedSegments: readonly SegmentMetadata[],
  clean: boolean,
): Promise<RecoveredLog> {
  const path = log.path(number);
  const state = new LogState();
  return withFile(log.fileSystem, path, async (file, size) => {
    const header = await readHeader(path, file, size, number, log.hasher);
    state.formatVersion = header.version;
    const before = sealedSegments.at(-1);
    checkFollows(
      path,
      header,
      before === undefined ? null : { logId: before.header.logId, seal: before.trailer.seal },
    );
    addSealed(state, sealedSegments);
    state.segments.add(number, size, 0);
    const spare = size > windowBytes ? new Uint8Array(windowBytes) : null;
    const window = new ScanWindow(file, size, undefined, null, spare);
    const scanner = new FrameScanner(
      window,
      segmentSeed(header.logId, number, log.hasher),
      log.hasher,
    );
    const scan = new SegmentScan(
      { path, number, headerChecksum: header.checksum, isLast: true, clean },
      window,
      scanner,
      new FrameRecords(),
      {
        checkpoint: (records) =>
          state.loadCheckpoint(records) ?? indexSealed(state, sealedSegments, number),
        commit: (records) => state.applyCommit(records, number),
        seal: () => null,
      },
    );
    try {
      const end = await scan.run();
      // The segment was added with its file size. Subtract any torn write and preallocated zeros.
      state.segments.lengthen(end.end - size);
      const tornBytes = clean ? 0 : await scan.tornBytes(end.end);
      return { state, clean, logId: header.logId, end, tornBytes, patch: scan.patch };
    } finally {
      await window.settled();
    }
  });
}

/** Registers sealed segments. Call it before adding any later segment. */
export function addSealed(state: LogState, sealedSegments: readonly SegmentMetadata[]): void {
  for (const { number, size, trailer } of sealedSegments)
    state.segments.add(number, size, size - trailer.sealAt);
}

/**
 * Indexes the live entries of sealed segments.
 * @param last - the segment after them, whose checkpoint `state` has just loaded.
 */
export function indexSealed(
  state: LogState,
  sealedSegments: readonly SegmentMetadata[],
  last: number,
): null {
  const head = state.headBytes;
  state.segments.countHead(last, head);
  for (const { number, runs, trailer } of sealedSegments) {
    // Its checkpoint was not read. Estimate the size from the newest one, and cap it so that the
    // entries fit.
    const entries = runs.reduce((sum, { bytes }) => sum + bytes, 0);
    state.segments.countHead(number, Math.max(0, Math.min(head, trailer.sealAt - entries)));
    state.addSealedRuns(number, runs);
  }
  return null;
}

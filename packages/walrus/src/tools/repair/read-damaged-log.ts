import { toDataView } from "@octopii/common";
import { nullIfCorrupt } from "../../errors.ts";
import { withFile } from "../../files.ts";
import { isSame } from "../../format/bytes.ts";
import { logIdBytes, segmentHeaderBytes, segmentName } from "../../format/format.ts";
import type { CleanShutdownMarker } from "../../format/marker.ts";
import { checksumAt, logIdAt, type SegmentHeader } from "../../format/segment-header.ts";
import { minSegmentBytes } from "../../options.ts";
import { LogReader } from "../../read/log-reader.ts";
import type { SegmentFiles } from "../../read/segment-files.ts";
import type { LogDirectory } from "../../recovery/directory.ts";
import { readShutdownMarker } from "../../recovery/recovery.ts";
import { loadSegmentMetadata, readHeader } from "../../recovery/segment-metadata.ts";
import { readLoss, type UnacceptedLoss } from "../../recovery/unaccepted-loss.ts";
import { EntryTable } from "../../state/entry-table.ts";
import { readCorruptSegment, type SegmentEnd, type Unread } from "./read-corrupt-segment.ts";
import { replacingRecords, Salvage } from "./salvage.ts";
import type { LogContents, RepairReport } from "./types.ts";

/** What remains of a log. */
interface DamagedLog extends Pick<RepairReport, "lost" | "moved" | "otherLosses"> {
  readonly contents: LogContents;
  readonly loss: UnacceptedLoss;
  /** The log's ID if every durable record was read, otherwise null. */
  readonly intactLogId: Uint8Array | null;
  /** The size of the largest segment, as an estimate of the log's `segmentBytes` option. */
  readonly segmentBytes: number;
}

/**
 * Reads every valid record of a log. Its entries are readable until `files` is closed.
 * @param separates - see {@link Salvage.finish}.
 */
export async function readDamagedLog(
  log: LogDirectory,
  files: SegmentFiles,
  separates: boolean,
): Promise<DamagedLog> {
  const { fileSystem, contents, path, hasher } = log;
  const marker = contents.hasShutdownMarker
    ? await readShutdownMarker(log).catch(nullIfCorrupt)
    : null;
  const headers = new Map<number, SegmentHeader | null>();
  let segmentBytes = minSegmentBytes;
  for (const number of contents.segments) {
    await withFile(fileSystem, path(number), async (file, size) => {
      headers.set(
        number,
        await readHeader(path(number), file, size, number, hasher).catch(nullIfCorrupt),
      );
      segmentBytes = Math.max(segmentBytes, size);
    });
  }
  const ids = [...headers.values()].flatMap((header) => (header === null ? [] : [header.logId]));
  const logId = await findLogId(log, ids, marker?.logId);
  const scan = new DamageScan(log, files, logId);
  for (const [number, header] of headers) {
    // A segment of another log counts as missing.
    if (header === null || isSame(header.logId, logId)) await scan.readSegment(number, header);
  }
  return { ...scan.finish(marker, await readLoss(log), separates), segmentBytes };
}

/**
 * Returns the ID that seeds the checksums of a damaged log. Segments of another log may have been
 * copied into the directory, so the shutdown marker decides, and otherwise the majority.
 * @param headerIds - the IDs in the valid segment headers.
 */
async function findLogId(
  log: LogDirectory,
  headerIds: readonly Uint8Array[],
  markerId: Uint8Array | undefined,
): Promise<Uint8Array> {
  const count = (id: Uint8Array): number => headerIds.filter((other) => isSame(id, other)).length;
  if (markerId !== undefined && count(markerId) > 0) return markerId;
  return headerIds.toSorted((a, b) => count(b) - count(a))[0] ?? markerId ?? readCorruptId(log);
}

/**
 * Reads the ID in a corrupt header, and corrects one byte if that makes the checksum match. A wrong
 * result is harmless, because no record is valid under it.
 */
async function readCorruptId({
  fileSystem,
  contents,
  path,
  hasher,
}: LogDirectory): Promise<Uint8Array> {
  const header = new Uint8Array(segmentHeaderBytes);
  const id = header.subarray(logIdAt, logIdAt + logIdBytes);
  const last = contents.segments.at(-1);
  if (last === undefined) return id;
  await withFile(fileSystem, path(last), (file) => file.read(header, 0));
  const checksum = toDataView(header).getBigUint64(checksumAt, true);
  for (const [at, byte] of id.entries()) {
    for (let other = 0; other < 256; other++) {
      id[at] = other;
      if (hasher.hash(header.subarray(0, checksumAt), 0n) === checksum) return id;
    }
    id[at] = byte;
  }
  return id;
}

/** Feeds the segments of one log to a {@link Salvage}, and records what is unreadable. */
class DamageScan {
  readonly #log: LogDirectory;
  readonly #files: SegmentFiles;
  readonly #logId: Uint8Array;
  readonly #reader: LogReader;
  readonly #salvage = new Salvage();
  readonly #losses: string[] = [];
  #previous: (SegmentEnd & { readonly number: number }) | null = null;

  constructor(log: LogDirectory, files: SegmentFiles, logId: Uint8Array) {
    this.#log = log;
    this.#files = files;
    this.#logId = logId;
    this.#reader = new LogReader(this.#salvage.state, files, log.hasher, logId);
  }

  async readSegment(number: number, header: SegmentHeader | null): Promise<void> {
    const { fileSystem, hasher, contents } = this.#log;
    const path = this.#log.path(number);
    const part = {
      path,
      hasher,
      seed: this.#reader.getSeed(number),
      followsSeal: this.#checkFollows(number, header),
      mayBeTorn: !contents.hasShutdownMarker && number === contents.segments.at(-1),
    };
    const sealed = await this.#readIndex(number).catch(nullIfCorrupt);
    const regions: Unread[] = [];
    const skip = (region: Unread): void => {
      const { at, next, records } = region;
      if (records === 0) return;
      regions.push(region);
      this.#losses.push(
        `Any other records in the ${next - at} unreadable bytes at offset ${at} of ${segmentName(number)}.`,
      );
      this.#salvage.suspectAll(records);
      if (sealed === null) this.#salvage.skipUnreadable(records);
    };
    const end = await withFile(fileSystem, path, (file, size) =>
      readCorruptSegment(
        { ...part, file, size },
        (records, isWholeCheckpoint) => {
          if (isWholeCheckpoint) this.#salvage.keepOnly(records.declarations);
          this.#salvage.apply(records, number);
        },
        skip,
      ),
    );
    this.#previous = { ...end, number };
    if (regions.reduce((sum, { records }) => sum + records, 0) < replacingRecords) return;
    // The seal's index shows which live entries were in the unreadable regions. An older entry that
    // one of them replaced may still be readable, and would be served in its place. Mark those
    // indexes as lost.
    for (const { topic, first, locations } of sealed ?? []) {
      for (let entry = 0; entry * 2 < locations.length; entry++) {
        const offset = locations[entry * 2] ?? 0;
        if (regions.some(({ at, next }) => offset >= at && offset < next))
          this.#salvage.markLost(topic, first + entry);
      }
    }
  }

  finish(
    marker: CleanShutdownMarker | null,
    earlier: UnacceptedLoss | null,
    separates: boolean,
  ): Omit<DamagedLog, "segmentBytes"> {
    const { number = 0, checksum = null, tornBytes = 0, isSealed } = this.#previous ?? {};
    const last = marker?.segment ?? this.#log.contents.segments.at(-1) ?? 1;
    // A valid marker names the log's last frame. A corrupt one still shows that the log was closed,
    // and a closed log never ends with a seal. A final seal then means that a segment is missing.
    const isCut =
      marker === null ? isSealed && this.#log.contents.hasShutdownMarker : checksum !== marker.last;
    if (number < last) this.#reportMissing(number + 1, last);
    else if (checksum === null || isCut) this.#reportEnd(number);
    const { topics, lost, moved, loss } = this.#salvage.finish(earlier, separates);
    const isIntact =
      this.#losses.length + lost.length === 0 && !this.#salvage.hasInferredTruncation;
    if (tornBytes > 0)
      this.#losses.push(`A torn write of ${tornBytes} bytes at the end of ${segmentName(number)}.`);
    const read: LogContents["read"] = async (name, from, options) => {
      const topic = topics.get(name);
      if (topic === undefined || from < topic.first || from >= topic.next) return [];
      const maxEntries = Math.min(options?.maxEntries ?? topic.next, topic.next - from);
      return this.#reader.read(topic.source, from, { ...options, maxEntries });
    };
    return {
      contents: { topics: [...topics.values()], read },
      intactLogId: isIntact ? this.#logId : null,
      loss,
      lost,
      moved,
      otherLosses: this.#losses,
    };
  }

  /** Whether a segment directly follows the seal of the last one read. Reports a gap otherwise. */
  #checkFollows(number: number, header: SegmentHeader | null): boolean {
    if (this.#previous === null) return false;
    const { number: before, isSealed, checksum } = this.#previous;
    const isChained = header === null || checksum === null || header.previous === checksum;
    const isNext = number === before + 1;
    if (isNext && isSealed && isChained) return true;
    if (isNext || !isSealed) this.#reportEnd(before);
    if (!isNext) this.#reportMissing(before + 1, number - 1);
    this.#salvage.skipUnreadable(Number.POSITIVE_INFINITY);
    return false;
  }

  #reportEnd(segment: number): void {
    this.#salvage.suspectAll(Number.POSITIVE_INFINITY);
    this.#losses.push(`Any records after the last readable one in ${segmentName(segment)}.`);
  }

  #reportMissing(first: number, last: number): void {
    this.#salvage.suspectAll(Number.POSITIVE_INFINITY);
    const files = first === last ? "file" : `files ${segmentName(first)} to`;
    this.#losses.push(`Everything in the missing ${files} ${segmentName(last)}.`);
  }

  /** Reads the entry locations in a segment's seal. Rejects with `CORRUPT` if it is invalid. */
  async #readIndex(number: number) {
    const { runs } = await loadSegmentMetadata(this.#log, number);
    const located = [];
    this.#files.hold(number);
    try {
      for (const { topic, first, count, recordAt } of runs) {
        const table = new EntryTable(number, first, count, null, recordAt);
        located.push({ topic, first, locations: await this.#reader.index.locations(table) });
      }
    } finally {
      this.#files.release(number);
    }
    return located;
  }
}

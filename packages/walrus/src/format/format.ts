/**
 * Constants of the file format, which `packages/walrus/FORMAT.md` specifies. All integers are
 * little-endian.
 */

/** The version of every marker and trailer, and of the segments of a new log. */
export const formatVersion = 2;

/** The version of a segment that may contain `ack` records, and of all segments after it. */
export const ackFormatVersion = 3;

/** The first eight bytes of a segment. */
export const segmentMagic: Uint8Array = new TextEncoder().encode("OCTOWAL1");

/** The first eight bytes of the clean shutdown marker. */
export const shutdownMarkerMagic: Uint8Array = new TextEncoder().encode("OCTOCLSD");

/** The first four bytes of a frame: `WLFR`. */
export const frameMagic = 0x52464c57;
export const frameMagicFirstByte = 0x57;

export const segmentHeaderBytes = 64;
export const markerBytes = 64;
export const frameHeaderBytes = 48;
export const recordHeaderBytes = 24;
export const logIdBytes = 16;

/** The kinds of frame. */
export const FrameKind = {
  /** One atomic write: all records queued since the previous write. */
  commit: 1,
  /** Ends a segment that has a successor, and indexes its live entries. */
  seal: 2,
  /** Starts a segment, and lists all topics with their bounds and all cursors. */
  checkpoint: 3,
} as const;

/**
 * The types of record. Types from `firstFooterType` up appear only in a seal, and readers skip
 * those they do not know.
 */
export const RecordType = {
  /** One entry of a topic; `index` is its index. */
  append: 1,
  /** Removes the entries at `index` and above. */
  truncateBack: 2,
  /** Removes the entries below `index`. */
  truncateFront: 3,
  /** Declares a topic: `index` is its first index, the payload its next index and its name. */
  topic: 4,
  /** A copy of an existing entry, which supersedes its earlier location. */
  move: 5,
  /** Sets a cursor's position to `index`, and forgets its ranges. The payload is its name. */
  cursor: 6,
  /** Removes a cursor. The payload is the cursor name. */
  dropCursor: 7,
  /** Removes a topic with its entries and cursors, which frees its name and its ID. */
  deleteTopic: 8,
  /** Acknowledges the entries from `index` on. The payload is their end and the cursor name. */
  ack: 9,
  /** In a seal: the locations of a run of consecutive entries starting at `index`. */
  run: 128,
  /** The last record of a seal: lists all runs of the segment and the offsets of their records. */
  directory: 129,
} as const;
export const firstFooterType = 128;

/** Whether records of this type name a cursor. */
export function isCursorType(type: number | undefined): boolean {
  return type === RecordType.cursor || type === RecordType.dropCursor || type === RecordType.ack;
}

/** The first four bytes of a trailer: `WLTR`. */
export const trailerMagic = 0x52544c57;
/** The last bytes of a sealed segment. */
export const trailerBytes = 40;
/** Limits the index of one run to 512 KiB. */
export const maxRunEntries = 65_536;

/** The bytes before the name in a topic record's payload. */
export const topicPayloadPrefixBytes = 8;
/** The bytes before the name in the payload of an `ack` record. */
export const ackPayloadPrefixBytes = 8;

/** A topic ID has 24 bits, and is never 0. */
export const maxTopicId = 0xff_ffff;

/** The longest name of a topic or cursor. */
export const maxNameBytes = 255;
/** The longest record that declares a topic. */
export const maxTopicRecordBytes: number =
  recordHeaderBytes + topicPayloadPrefixBytes + maxNameBytes;

/** Keeps offsets within 32 bits. */
export const maxSegmentBytes = 0xffff_ffff;

/** Segment numbers are padded to the width of a safe integer, so that names sort numerically. */
const numberDigits = 16;
const segmentNamePattern = /^(\d{16})\.wal$/;

/** The name of segment `number`. */
export function segmentName(number: number): string {
  return `${String(number).padStart(numberDigits, "0")}.wal`;
}

/** Parses a segment file name. Returns null for any other name. */
export function segmentNumber(name: string): number | null {
  const digits = segmentNamePattern.exec(name)?.[1];
  const number = digits === undefined ? 0 : Number(digits);
  return number > 0 && Number.isSafeInteger(number) ? number : null;
}

/** The file name of the clean shutdown marker. */
export const shutdownMarkerName = "closed.mark";

/** The file name of the marker left by a repair that lost data. */
export const repairMarkerName = "repaired.mark";

/** Lists where a repair may have lost entries, until the operator accepts that. */
export const unacceptedLossName = "unaccepted-loss.json";

/** Appended to a file's name until it is complete and durable. */
export const temporarySuffix = ".tmp";

/** Appended to the names of the files that a repair writes, until they replace the old ones. */
export const stagedSuffix = ".new";

/** The name of the file that exists while a repair replaces the old files by the new ones. */
export const pendingRepairName = "repair.pending";

/** Whether `name` is that of a segment or a marker. */
export function isLogFileName(name: string): boolean {
  return (
    [shutdownMarkerName, repairMarkerName, unacceptedLossName].includes(name) ||
    segmentNumber(name) !== null
  );
}

/** Whether `name` is a temporary or staged file of the log, which a crash may leave incomplete. */
export function isTemporaryName(name: string): boolean {
  const final = name.replace(/(\.new)?(\.tmp)?$/, "");
  return final !== name && isLogFileName(final);
}

/** The path of segment `number` in a log's directory. */
export function segmentPath(directory: string, number: number): string {
  return `${directory}/${segmentName(number)}`;
}

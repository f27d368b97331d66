import { corruptionError } from "../errors.ts";
import { FrameKind, segmentHeaderBytes, segmentName, trailerBytes } from "../format/format.ts";
import type { FrameHeader } from "../format/frame-codec.ts";
import type { Inconsistency } from "../state/log-state.ts";
import type { FrameRecords } from "../write/frame-records.ts";
import type { FrameScanner, ScannedFrame } from "./frame-scanner.ts";
import type { BytePatch, ScanWindow } from "./scan-window.ts";
import { findTornWrite } from "./torn-write.ts";

const lastSyncRemedy =
  'Nothing was changed. The record may have been acknowledged. Rebuild the log from another copy of its data, or accept the loss with repairWalrus() or "octopii wal repair".';

/** Where a log ends. */
export interface LogEnd {
  /** The last segment. */
  readonly segment: number;
  /** Its length, excluding any tail to be truncated. */
  readonly end: number;
  /** The offset of its last frame. */
  readonly lastFrame: number;
  /** That frame's checksum. */
  readonly previous: bigint;
  /** The offset up to which the segment was durable when that frame was written. */
  readonly durable: number;
  /** Whether that frame is a seal. */
  readonly sealed: boolean;
}

/** Receives the frames of a segment. */
export interface FrameSink {
  /** Called with the first frame. */
  checkpoint(records: FrameRecords): Inconsistency | null;
  commit(records: FrameRecords): Inconsistency | null;
  /** Called with the seal, before the bytes after it are checked. */
  seal(end: LogEnd, header: FrameHeader): Inconsistency | null;
  /** Called when a sealed segment has corrupt bytes. */
  corrupt?(): void;
  /** Called when everything up to `end` is valid. Not called for a seal. */
  reached?(end: LogEnd): void;
  /** Awaited before the next frame is read. */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** The segment to scan. */
export interface ScannedSegment {
  readonly path: string;
  readonly number: number;
  readonly headerChecksum: bigint;
  readonly isLast: boolean;
  /** Whether the log was shut down cleanly. */
  readonly clean: boolean;
}

/**
 * Reads one segment frame by frame, and distinguishes a torn write from corruption.
 *
 * A torn write was never durable, so recovery may truncate it. Truncating a corrupt frame would
 * silently lose acknowledged entries (invariant: corruption is not a torn write). An invalid frame
 * therefore counts as corruption if anything proves that it was once durable: it is the checkpoint,
 * another segment follows, the log was shut down cleanly, or the `durable` offset of a later frame
 * is past its start. Without such proof, `findTornWrite` must still find that bytes are missing
 * from it.
 */
export class SegmentScan {
  readonly #segment: ScannedSegment;
  readonly #window: ScanWindow;
  readonly #scanner: FrameScanner;
  readonly #records: FrameRecords;
  readonly #sink: FrameSink;
  #patch: BytePatch | null = null;

  constructor(
    segment: ScannedSegment,
    window: ScanWindow,
    scanner: FrameScanner,
    records: FrameRecords,
    sink: FrameSink,
  ) {
    this.#segment = segment;
    this.#window = window;
    this.#scanner = scanner;
    this.#records = records;
    this.#sink = sink;
  }

  /**
   * Set if changing one bit makes the frame after the log's end, or its header, valid. That may be
   * an acknowledged frame with a flipped bit, so recovery restores the bit instead of truncating
   * the frame. Valid after {@link run}.
   */
  get patch(): BytePatch | null {
    return this.#patch;
  }

  /** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT` */
  async run(): Promise<LogEnd> {
    const { path, number, isLast, headerChecksum } = this.#segment;
    let end: LogEnd = {
      segment: number,
      end: segmentHeaderBytes,
      lastFrame: 0,
      previous: headerChecksum,
      durable: segmentHeaderBytes,
      sealed: false,
    };
    // `lastFrame` is 0 until a frame is read. Every segment starts with a checkpoint, so try to
    // read one even if the file ends after its header, which is then reported as corruption.
    while (end.end < this.#window.size || end.lastFrame === 0) {
      const read = await this.#scanner.read(end.end, this.#records);
      const frame = read.corrupt ? await this.#classifyInvalidFrame(end, read) : read;
      if (frame === null) return end;
      this.#apply(end, frame.header);
      const { kind, checksum, durable } = frame.header;
      const next = {
        segment: number,
        end: frame.end,
        lastFrame: end.end,
        previous: checksum,
        durable,
        sealed: kind === FrameKind.seal,
      };
      if (next.sealed) return this.#afterSeal(end, next);
      end = next;
      this.#sink.reached?.(end);
      if (this.#sink.ready !== undefined) await this.#sink.ready();
    }
    if (!isLast)
      throw corruptionError(
        path,
        end.end,
        `it ends without a seal, though ${segmentName(number + 1)} follows it`,
      );
    return end;
  }

  /**
   * A seal in the last segment means a crash occurred before the next segment was created. The seal
   * and everything after it are truncated, and the segment is sealed again later.
   */
  #afterSeal(before: LogEnd, seal: LogEnd): LogEnd {
    const { path, isLast, clean } = this.#segment;
    if (isLast && clean)
      throw corruptionError(
        path,
        before.end,
        "it ends with a seal, though the log was shut down cleanly",
      );
    if (isLast) return before;
    if (this.#window.size !== seal.end + trailerBytes)
      throw corruptionError(path, seal.end, "it does not end right after its seal");
    return seal;
  }

  /**
   * Returns null if the invalid frame can be a torn write, and throws if it must be corruption. The
   * tools also read logs that are being written, so this returns the frame if it has since become
   * valid.
   */
  async #classifyInvalidFrame(
    end: LogEnd,
    frame: ScannedFrame & { corrupt: true },
  ): Promise<(ScannedFrame & { corrupt: false }) | null> {
    const { offset, problem } = frame;
    const { path, number, isLast, clean } = this.#segment;
    // `torn` only means that the frame may be torn. If it is false, valid checksums show that the
    // bytes were written this way, and were neither cut short nor damaged later.
    if (!frame.torn) throw corruptionError(path, offset, problem);
    if (!isLast) this.#sink.corrupt?.();
    // The checkpoint is the first frame. It is synced before the file is renamed to a segment.
    if (end.lastFrame === 0)
      throw corruptionError(
        path,
        offset,
        `${problem} in the checkpoint, which was synced before the segment was created`,
      );
    if (!isLast)
      throw corruptionError(
        path,
        offset,
        `${problem}, though ${segmentName(number + 1)} follows it`,
      );
    if (clean)
      throw corruptionError(path, offset, `${problem}, though the log was shut down cleanly`);
    const torn = await findTornWrite(this.#window, this.#scanner, end.end);
    // Unsynced frames can reach the disk out of order, so a later frame alone proves nothing. Look
    // for one that both starts past this frame's start and has a `durable` offset past it.
    const later = await this.#scanner.find(end.end + 1, end.end + 1);
    if (torn !== null && later === null) {
      this.#patch = torn.patch;
      return null;
    }
    const again = await this.#scanner.read(end.end, this.#records);
    if (!again.corrupt) return again;
    if (later === null)
      throw corruptionError(
        path,
        offset,
        `${problem} in the last sync, which an interrupted write does not explain`,
        lastSyncRemedy,
      );
    throw corruptionError(
      path,
      offset,
      `${problem}, though a valid frame follows at ${later}, so this was once durable`,
    );
  }

  #apply(end: LogEnd, header: FrameHeader): void {
    const { path } = this.#segment;
    if (header.previous !== end.previous)
      throw corruptionError(path, end.end, "the frame does not chain to the previous one");
    const atHead = end.lastFrame === 0;
    if ((header.kind === FrameKind.checkpoint) !== atHead)
      throw corruptionError(path, end.end, `unexpected frame of kind ${header.kind}`);
    const inconsistency = this.#emit(end, header, atHead);
    if (inconsistency !== null)
      throw corruptionError(
        path,
        inconsistency.offset === 0 ? end.end : inconsistency.offset,
        inconsistency.problem,
      );
  }

  #emit(end: LogEnd, header: FrameHeader, atHead: boolean): Inconsistency | null {
    if (header.kind === FrameKind.seal) return this.#sink.seal(end, header);
    return atHead ? this.#sink.checkpoint(this.#records) : this.#sink.commit(this.#records);
  }

  /** Returns how many bytes follow `end`, excluding preallocated zeros. */
  async tornBytes(end: number): Promise<number> {
    const last = await this.#window.lastNonZero(end);
    return last === null ? 0 : last + 1 - end;
  }
}

import type { FileSystem } from "@octopii/interfaces";
import { FrameKind, segmentHeaderBytes, segmentName } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { encodeSegmentHeader, segmentSeed } from "../format/segment-header.js";
import type { EntryTable } from "../state/entry-table.js";
import type { LogState } from "../state/log-state.js";
import { ActiveSegment } from "./active-segment.js";
import type { DirectorySyncer } from "./directory-syncer.js";
import { FrameBuilder } from "./frame-builder.js";
import { buildSeal } from "./seal.js";
import { writeWholeFile } from "./whole-file.js";

/** What the writer of segments works with. */
export interface SegmentWriterParts {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly names: DirectorySyncer;
  readonly logId: Uint8Array;
  readonly hasher: Hasher;
  readonly segmentBytes: number;
  readonly preallocateBytes: number;
}

/** Makes and seals segments. */
export class SegmentWriter {
  readonly #parts: SegmentWriterParts;

  constructor(parts: SegmentWriterParts) {
    this.#parts = parts;
  }

  path(number: number): string {
    return `${this.#parts.directory}/${segmentName(number)}`;
  }

  seed(number: number): bigint {
    return segmentSeed(this.#parts.logId, number, this.#parts.hasher);
  }

  /** Opens an existing segment for writing at its end. */
  open(number: number, end: number, previous: bigint, used: boolean): Promise<ActiveSegment> {
    const { fileSystem, preallocateBytes, segmentBytes } = this.#parts;
    const path = this.path(number);
    return ActiveSegment.open({
      fileSystem,
      number,
      path,
      seed: this.seed(number),
      end,
      previous,
      used,
      preallocateBytes,
      segmentBytes,
    });
  }

  /**
   * Makes segment `number`, whose head restates `state`. It gets its name only when its head is durable, so a segment whose head is bad
   * was corrupt later.
   */
  async create(number: number, previousSeal: bigint, state: LogState): Promise<ActiveSegment> {
    const { fileSystem, names, hasher, logId } = this.#parts;
    const { bytes: header, checksum } = encodeSegmentHeader(
      { number, logId, previous: previousSeal },
      hasher,
    );
    const builder = new FrameBuilder();
    state.writeCheckpoint(builder);
    const place = {
      seed: this.seed(number),
      position: segmentHeaderBytes,
      previous: checksum,
      durable: segmentHeaderBytes,
    };
    const head = builder.finish(FrameKind.checkpoint, place, hasher);
    await writeWholeFile(fileSystem, names, this.path(number), [header, ...head.buffers]);
    const end = segmentHeaderBytes + head.byteLength;
    state.segments.add(number, end, end);
    return this.open(number, end, head.checksum, false);
  }

  /** Ends a segment, durably; gives the checksum of its seal and the tables that are on stable storage now. */
  async seal(
    segment: ActiveSegment,
    state: LogState,
  ): Promise<{ checksum: bigint; tables: EntryTable[] }> {
    // A seal is written only when all before it is durable, so that a torn one proves nothing about what it follows.
    await segment.sync();
    const seal = buildSeal(state, segment.number, segment.place, this.#parts.hasher);
    await segment.write(seal.buffers, seal.byteLength, seal.checksum, true);
    await segment.trim();
    state.segments.lengthen(seal.byteLength);
    state.segments.countFramework(segment.number, seal.byteLength);
    await segment.close();
    return { checksum: seal.checksum, tables: seal.apply() };
  }
}

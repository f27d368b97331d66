import { FrameKind, segmentHeaderBytes, segmentPath } from "../format/format.js";
import { encodeSegmentHeader, segmentSeed } from "../format/segment-header.js";
import type { EntryTable } from "../state/entry-table.js";
import type { LogState } from "../state/log-state.js";
import { ActiveSegment } from "./active-segment.js";
import { type DirectoryDependencies, writeFileAtomically } from "./atomic-file.js";
import { FrameBuilder } from "./frame-builder.js";
import { buildSeal } from "./seal.js";

export interface SegmentWriterDependencies extends DirectoryDependencies {
  readonly logId: Uint8Array;
  readonly segmentBytes: number;
  readonly preallocateBytes: number;
}

/** Creates and seals segments. */
export class SegmentWriter {
  readonly #context: SegmentWriterDependencies;

  constructor(context: SegmentWriterDependencies) {
    this.#context = context;
  }

  path(number: number): string {
    return segmentPath(this.#context.directory, number);
  }

  seed(number: number): bigint {
    return segmentSeed(this.#context.logId, number, this.#context.hasher);
  }

  /**
   * Opens an existing segment for writing at its end. `previous` is the checksum of its last frame.
   * If `used` is false, the segment has only its checkpoint, and takes the next frame however
   * large.
   */
  open(number: number, end: number, previous: bigint, used: boolean): Promise<ActiveSegment> {
    const { fileSystem, preallocateBytes, segmentBytes } = this.#context;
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
   * Creates a segment with a checkpoint of `state`. The file gets its final name only once the
   * checkpoint is durable, so an invalid checkpoint is never a torn write.
   */
  async create(number: number, previousSeal: bigint, state: LogState): Promise<ActiveSegment> {
    const { fileSystem, directorySyncer, hasher, logId } = this.#context;
    const { bytes: header, checksum } = encodeSegmentHeader(
      { number, logId, previous: previousSeal },
      hasher,
    );
    const builder = new FrameBuilder();
    state.writeCheckpoint(builder);
    const location = {
      seed: this.seed(number),
      position: segmentHeaderBytes,
      previous: checksum,
      durable: segmentHeaderBytes,
    };
    const head = builder.finish(FrameKind.checkpoint, location, hasher);
    await writeFileAtomically(fileSystem, directorySyncer, this.path(number), [
      header,
      ...head.buffers,
    ]);
    const end = segmentHeaderBytes + head.byteLength;
    // The segment has no seal yet, so its only overhead is its head: the header and checkpoint.
    state.segments.add(number, end, 0);
    state.segments.countHead(number, end);
    return this.open(number, end, head.checksum, false);
  }

  /** Seals a segment durably. Returns the seal's checksum and the entry tables that it stores. */
  async seal(
    segment: ActiveSegment,
    state: LogState,
  ): Promise<{ checksum: bigint; tables: EntryTable[] }> {
    // Sync first, so that a torn seal cannot affect the frames before it.
    await segment.sync();
    const seal = buildSeal(state, segment.number, segment.location, this.#context.hasher);
    await segment.write(seal, true);
    segment.advance(seal, true);
    await segment.trim();
    state.segments.lengthen(seal.byteLength);
    state.segments.countOverhead(segment.number, seal.byteLength);
    await segment.close();
    return { checksum: seal.checksum, tables: seal.apply() };
  }
}

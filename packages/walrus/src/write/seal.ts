import { FrameKind, RecordType } from "../format/format.ts";
import type { Hasher } from "../format/hasher.ts";
import {
  encodeDirectory,
  encodeLocations,
  encodeTrailer,
  type RunEntry,
} from "../format/segment-footer.ts";
import { EntryTable, type Run, recordBytes } from "../state/entry-table.ts";
import type { LogState } from "../state/log-state.ts";
import type { TopicIndex } from "../state/topic-index.ts";
import { FrameBuilder, type FrameLocation } from "./frame-builder.ts";

/** The seal frame and trailer of a segment. They depend only on the log state. */
export interface Seal {
  readonly buffers: readonly Uint8Array[];
  readonly byteLength: number;
  /** The seal frame's checksum. */
  readonly checksum: bigint;
  /** Updates the state once the seal is durable. Returns the entry tables that it stores. */
  readonly apply: () => EntryTable[];
}

function copyLocations({ table, first, next }: Readonly<Run>): Uint32Array {
  return (
    table.locations?.slice((first - table.first) * 2, (next - table.first) * 2) ??
    new Uint32Array(0)
  );
}

/**
 * Builds the seal of the active segment: its last frame, which indexes its live entries. It has one
 * record of locations for each run of consecutive entries, and then a directory of those records.
 */
export function buildSeal(
  state: LogState,
  segment: number,
  location: FrameLocation,
  hasher: Hasher,
): Seal {
  const builder = new FrameBuilder();
  const directory: RunEntry[] = [];
  const sealed: [TopicIndex, EntryTable[]][] = [];
  for (const topic of state.topics()) {
    const tables: EntryTable[] = [];
    for (const run of topic.runsIn(segment)) {
      const locations = copyLocations(run);
      const count = run.next - run.first;
      const recordAt = location.position + builder.byteLength;
      builder.add(RecordType.run, topic.id, run.first, encodeLocations(locations));
      const table = new EntryTable(segment, run.first, count, locations, recordAt);
      directory.push({
        topic: topic.id,
        first: run.first,
        count,
        bytes: recordBytes(table, locations, run.first, run.next),
        recordAt,
      });
      tables.push(table);
    }
    if (tables.length > 0) sealed.push([topic, tables]);
  }
  const directoryAt = location.position + builder.byteLength;
  // The directory belongs to no topic (ID 0), and its index field holds the number of runs.
  builder.add(RecordType.directory, 0, directory.length, encodeDirectory(directory));
  const frame = builder.finish(FrameKind.seal, location, hasher);
  const trailer = encodeTrailer(
    { sealAt: location.position, directoryAt, seal: frame.checksum },
    location.seed,
    hasher,
  );
  return {
    buffers: [...frame.buffers, trailer],
    byteLength: frame.byteLength + trailer.length,
    checksum: frame.checksum,
    apply: () => {
      for (const [topic, tables] of sealed) topic.markSealed(segment, tables);
      return sealed.flatMap(([, tables]) => tables);
    },
  };
}

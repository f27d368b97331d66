import { ackPayloadPrefixBytes, RecordType, recordHeaderBytes } from "../format/format.ts";
import type { CursorRecord } from "../format/record-codec.ts";
import type { IndexRange } from "../types.ts";
import { RangeSet } from "./range-set.ts";

/** The cursors of one topic, as the written records describe them. */
export class StoredCursors {
  /** The first unacknowledged index of each cursor, in order of creation. */
  readonly positions: Map<string, number> = new Map();
  /** The acknowledged ranges beyond each position. Only cursors that have some are listed. */
  readonly acknowledged: Map<string, RangeSet> = new Map();
  #bytes = 0;

  /** The size of their records in a checkpoint. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Applies a record of type `cursor`, `dropCursor` or `ack` to a topic with these bounds. */
  apply(type: number, { name, position, next }: CursorRecord, bounds: IndexRange): void {
    this.#bytes -= this.#measure(name);
    if (type === RecordType.ack) {
      const ranges = this.acknowledged.get(name) ?? new RangeSet();
      ranges.add(position, next);
      this.acknowledged.set(name, ranges);
    } else this.acknowledged.delete(name);
    if (type === RecordType.dropCursor) this.positions.delete(name);
    else if (type === RecordType.cursor) this.#move(name, position, bounds);
    else this.#move(name, this.positions.get(name) ?? bounds.first, bounds);
    this.#bytes += this.#measure(name);
  }

  /** Adjusts all cursors to the bounds of their topic after a truncation. */
  clamp(bounds: IndexRange): void {
    for (const [name, position] of this.positions) {
      if (!this.acknowledged.has(name)) this.#move(name, position, bounds);
      else this.apply(RecordType.ack, { topic: 0, name, position, next: position }, bounds);
    }
  }

  /** Puts a cursor on the first unacknowledged index from `position` on, within the bounds. */
  #move(name: string, position: number, { first, next }: IndexRange): void {
    const ranges = this.acknowledged.get(name);
    ranges?.removeFrom(next);
    const clamped = Math.min(Math.max(position, first), next);
    const moved = ranges?.findGap(clamped) ?? clamped;
    this.positions.set(name, moved);
    ranges?.removeBefore(moved);
    if (ranges?.size === 0) this.acknowledged.delete(name);
  }

  #measure(name: string): number {
    if (!this.positions.has(name)) return 0;
    const recordBytes = recordHeaderBytes + Buffer.byteLength(name);
    const ranges = this.acknowledged.get(name)?.size ?? 0;
    return recordBytes + ranges * (recordBytes + ackPayloadPrefixBytes);
  }
}

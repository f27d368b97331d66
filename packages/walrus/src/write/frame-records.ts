import { isCursorType, RecordType } from "../format/format.ts";
import {
  type CursorRecord,
  decodeCursorRecord,
  decodeTopicRecord,
  type TopicDeclaration,
} from "../format/record-codec.ts";

/**
 * Typed arrays of up to 64 bytes live on the V8 heap and are cheap. Most checkpoints and seals need
 * no more.
 */
const startCapacity = 8;
/** Columns that have grown beyond this capacity are released after their frame. */
const keepCapacity = 256 * 1024;

function resized<T extends Uint8Array | Uint32Array | Float64Array>(from: T, to: T): T {
  to.set(from.length <= to.length ? from : from.subarray(0, to.length));
  return to;
}

/** The metadata of one frame's records, stored in reusable columns. */
export class FrameRecords {
  count = 0;
  types: Uint8Array = new Uint8Array(0);
  topics: Uint32Array = new Uint32Array(0);
  indexes: Float64Array = new Float64Array(0);
  /** Each record's offset in its segment. */
  offsets: Uint32Array = new Uint32Array(0);
  /** Payload lengths. */
  lengths: Uint32Array = new Uint32Array(0);
  /** The decoded topic records, in order. */
  readonly declarations: TopicDeclaration[] = [];
  /** The decoded cursor records, in order. */
  readonly cursors: CursorRecord[] = [];

  clear(): void {
    this.count = 0;
    if (this.declarations.length > 0) this.declarations.length = 0;
    if (this.cursors.length > 0) this.cursors.length = 0;
    if (this.types.length > keepCapacity) this.#resize(0);
  }

  add(type: number, topic: number, index: number, offset: number, length: number): void {
    const at = this.count++;
    if (at === this.types.length) this.#resize(Math.max(startCapacity, at * 2));
    this.types[at] = type;
    this.topics[at] = topic;
    this.indexes[at] = index;
    this.offsets[at] = offset;
    this.lengths[at] = length;
  }

  /** Decodes the record at `at` if it is a topic or cursor record. */
  decode(type: number, bytes: Uint8Array, view: DataView, at: number): void {
    if (type === RecordType.topic) {
      const declaration = decodeTopicRecord(bytes, view, at);
      if (declaration !== null) this.declarations.push(declaration);
    } else if (isCursorType(type)) {
      const cursor = decodeCursorRecord(bytes, view, at);
      if (cursor !== null) this.cursors.push(cursor);
    }
  }

  #resize(capacity: number): void {
    this.types = resized(this.types, new Uint8Array(capacity));
    this.topics = resized(this.topics, new Uint32Array(capacity));
    this.indexes = resized(this.indexes, new Float64Array(capacity));
    this.offsets = resized(this.offsets, new Uint32Array(capacity));
    this.lengths = resized(this.lengths, new Uint32Array(capacity));
  }
}

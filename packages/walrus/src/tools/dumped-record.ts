import { isThenable } from "@octopii/common";
import { firstFooterType, isCursorType, RecordType } from "../format/format.ts";
import type { FrameRecords } from "../write/frame-records.ts";

/** One record of a log, without its payload. */
export interface DumpedRecord {
  readonly segment: number;
  /** The record's offset in its segment. */
  readonly offset: number;
  /** The kind of frame that contains the record. */
  readonly frame: "checkpoint" | "commit";
  readonly type:
    | "append"
    | "truncateBack"
    | "truncateFront"
    | "topic"
    | "move"
    | "cursor"
    | "dropCursor"
    | "deleteTopic"
    | "ack"
    | "unknown";
  readonly topic: string;
  readonly index: number;
  /** The payload length. */
  readonly bytes: number;
  /** The cursor name, for `cursor`, `dropCursor` and `ack` records. */
  readonly cursor?: string;
  /** The index after the acknowledged entries, for `ack` records. */
  readonly next?: number;
}

/**
 * Wraps the caller's callback and remembers what it throws, which would otherwise be reported as an
 * I/O error, or as an unhandled rejection if the callback is async.
 */
export class RecordReceiver {
  readonly #onRecord: (record: DumpedRecord) => unknown;
  readonly #pending: Promise<unknown>[] = [];
  #thrown: { readonly error: unknown } | null = null;

  constructor(onRecord: (record: DumpedRecord) => unknown) {
    this.#onRecord = onRecord;
  }

  readonly emit = (record: DumpedRecord): void => {
    try {
      const result = this.#onRecord(record);
      if (isThenable(result)) this.#pending.push(Promise.resolve(result).catch(this.#remember));
    } catch (error) {
      this.#remember(error);
      throw error;
    }
  };

  readonly #remember = (error: unknown): void => {
    this.#thrown ??= { error };
  };

  /** Waits for the promises that the callback has returned, then rethrows its error, if any. */
  async settle(): Promise<void> {
    await Promise.all(this.#pending.splice(0));
    this.rethrow();
  }

  /** Rethrows the callback's error, if any. */
  rethrow(): void {
    if (this.#thrown !== null) throw this.#thrown.error;
  }
}

/** The names of the record types in checkpoints and commits, by number. */
const types = new Map<number, DumpedRecord["type"]>();
for (const [name, type] of Object.entries(RecordType))
  if (type < firstFooterType) types.set(type, name as DumpedRecord["type"]);

/**
 * Calls `emit` for each record of a frame.
 * @param names - the topics by ID, which the frame's declarations and deletions update.
 */
export function emitRecords(
  frame: DumpedRecord["frame"],
  segment: number,
  records: FrameRecords,
  names: Map<number, string>,
  emit: (record: DumpedRecord) => void,
): void {
  for (const { id, name } of records.declarations) names.set(id, name);
  let cursors = 0;
  for (let at = 0; at < records.count; at++) {
    const id = records.topics[at] ?? 0;
    const type = types.get(records.types[at] ?? 0) ?? "unknown";
    const cursor = isCursorType(records.types[at]) ? records.cursors[cursors++] : undefined;
    emit({
      segment,
      offset: records.offsets[at] ?? 0,
      frame,
      type,
      topic: names.get(id) ?? `(topic ${id})`,
      index: records.indexes[at] ?? 0,
      bytes: records.lengths[at] ?? 0,
      ...(cursor && { cursor: cursor.name }),
      ...(cursor && type === "ack" && { next: cursor.next }),
    });
    if (type === "deleteTopic") names.delete(id);
  }
}

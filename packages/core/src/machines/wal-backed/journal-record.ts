import { readU64, writeU64 } from "@octopii/common";

/**
 * A record in the journal of a {@link walBacked} state machine: `version u8, kind u8`, followed by
 * these little-endian fields:
 * - 0 command: `index u64, term u64`, then the command.
 * - 1 begin: `index u64`. Starts a snapshot that, once complete, replaces all earlier records.
 * - 2 chunk: snapshot data.
 * - 3 end: `index u64`.
 */
export interface JournalRecord {
  readonly kind: "command" | "begin" | "chunk" | "end";
  /** 0 for a chunk. */
  readonly index: number;
  /** 0 unless this is a command. */
  readonly term: number;
  readonly bytes: Uint8Array;
}

const formatVersion = 2;
const kinds: readonly JournalRecord["kind"][] = ["command", "begin", "chunk", "end"];
const headBytes = { command: 18, begin: 10, chunk: 2, end: 10 } as const;
const nothing = new Uint8Array(0);

export function encodeRecord(
  kind: JournalRecord["kind"],
  index: number,
  bytes: Uint8Array = nothing,
  term = 0,
): Uint8Array {
  const record = new Uint8Array(headBytes[kind] + bytes.length);
  record[0] = formatVersion;
  record[1] = kinds.indexOf(kind);
  if (kind !== "chunk") writeU64(record, 2, index);
  if (kind === "command") writeU64(record, 10, term);
  record.set(bytes, headBytes[kind]);
  return record;
}

/** @throws {Error} if the record is invalid or has another format. */
export function decodeRecord(record: Uint8Array): JournalRecord {
  const kind = kinds[record[1] ?? 255];
  if (record[0] !== formatVersion || kind === undefined) {
    throw new Error(
      "Unsupported record format in the state machine journal. Open it with the release that wrote it, or start with an empty journal: Raft restores the state.",
    );
  }
  if (record.length < headBytes[kind])
    throw new Error("Invalid record in the state machine journal: shorter than the record header.");
  const index = kind === "chunk" ? 0 : readU64(record, 2);
  return {
    kind,
    index,
    term: kind === "command" ? readU64(record, 10) : 0,
    bytes: record.subarray(headBytes[kind]),
  };
}

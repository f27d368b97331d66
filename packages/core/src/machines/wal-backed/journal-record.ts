import { readU64, writeU64 } from "@octopii/common";

/**
 * Records of a {@link walBacked} state machine's own log: `version u8, kind u8`, then by kind: 0 a command: `index u64, term u64, command`.
 * 1 a snapshot begins, and replaces all before it once it has ended: `index u64`. 2 a chunk of it. 3 its end: `index u64`.
 * Numbers are little-endian.
 */
export interface JournalRecord {
  readonly kind: "command" | "begin" | "chunk" | "end";
  /** 0 for a chunk. */
  readonly index: number;
  /** 0 for all but a command. */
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

/** @throws Error for a record of another format, or of another program. */
export function decodeRecord(record: Uint8Array): JournalRecord {
  const kind = kinds[record[1] ?? 255];
  if (record[0] !== formatVersion || kind === undefined) {
    throw new Error(
      "The state machine's log holds a record of another format; open it with the release that wrote it, or begin an empty one: Raft gives the state again.",
    );
  }
  if (record.length < headBytes[kind])
    throw new Error(
      "The state machine's log holds a record that is too short; it is none of this program.",
    );
  const index = kind === "chunk" ? 0 : readU64(record, 2);
  return {
    kind,
    index,
    term: kind === "command" ? readU64(record, 10) : 0,
    bytes: record.subarray(headBytes[kind]),
  };
}

import { readU64, writeU64 } from "@octopii/common";
import type { Entry, EntryKind, HardState } from "@octopii/raft";

/**
 * The formats of Raft's WAL records, little-endian:
 * - Entry: `version u8, kind u8, term u64, data`. Its index is the record's index in the topic.
 * - Hard state: `version u8, currentTerm u64, votedFor u64, commitIndex u64`, followed on a node
 *   that joined later by `nonVotingUntilIndex u64`.
 * - Base (the last compacted entry): `version u8, index u64, term u64`.
 */
export const formatVersion = 1;
const entryHeaderBytes = 10;
export const hardStateBytes = 25;
export const joinedHardStateBytes = 33;
export const baseBytes = 17;
/** The array index is the value stored on disk, so only append to this list. */
const kinds: readonly EntryKind[] = ["command", "noop", "configuration", "bootstrap"];

/**
 * A WAL record that cannot be decoded.
 * - `OCTOPII_RAFT_UNREADABLE_RECORD`: A newer release or another program wrote the record. Remedy:
 *   Run the release that wrote the directory.
 */
class UnreadableRecordError extends Error {
  readonly code = "OCTOPII_RAFT_UNREADABLE_RECORD" as const;

  constructor(what: string) {
    super(`${what} Run the release that wrote this data directory, or a newer one.`);
    this.name = "UnreadableRecordError";
  }
}

/** The last header that was encoded. Nearly all entries share it, and nothing modifies it. */
let last: (Pick<Entry, "kind" | "term"> & { readonly header: Uint8Array }) | null = null;

/** Returns the header and the data. The WAL joins them as it copies them into its frame. */
export function encodeEntry({ kind, term, data }: Entry): readonly Uint8Array[] {
  if (last?.term !== term || last.kind !== kind) {
    const header = new Uint8Array(entryHeaderBytes);
    header[0] = formatVersion;
    header[1] = kinds.indexOf(kind);
    writeU64(header, 2, term);
    last = { kind, term, header };
  }
  return [last.header, data];
}

/** The returned entry's data may be a view of `bytes`. */
export function decodeEntry(index: number, bytes: Uint8Array): Entry {
  checkVersion(bytes, entryHeaderBytes, `Entry ${index}`);
  const kind = kinds[bytes[1] as number];
  if (kind === undefined)
    throw new UnreadableRecordError(`Log entry ${index} has unknown kind ${String(bytes[1])}.`);
  // The log returns a Buffer, whose `slice()` and `toString()` differ from those of the Uint8Array
  // that a replicated entry has. A state machine must see the same type in a replay.
  const { buffer, byteOffset, length } = bytes;
  const data = new Uint8Array(buffer, byteOffset + entryHeaderBytes, length - entryHeaderBytes);
  return { index, term: readU64(bytes, 2), kind, data };
}

export function encodeHardState(state: HardState): Uint8Array {
  const { nonVotingUntilIndex = 0 } = state;
  const bytes = new Uint8Array(nonVotingUntilIndex === 0 ? hardStateBytes : joinedHardStateBytes);
  bytes[0] = formatVersion;
  writeU64(bytes, 1, state.currentTerm);
  writeU64(bytes, 9, state.votedFor);
  writeU64(bytes, 17, state.commitIndex);
  if (nonVotingUntilIndex !== 0) writeU64(bytes, hardStateBytes, nonVotingUntilIndex);
  return bytes;
}

export function decodeHardState(bytes: Uint8Array): HardState {
  checkVersion(bytes, hardStateBytes, "The hard state");
  const state: HardState = {
    currentTerm: readU64(bytes, 1),
    votedFor: readU64(bytes, 9),
    commitIndex: readU64(bytes, 17),
  };
  const nonVotingUntilIndex =
    bytes.length < joinedHardStateBytes ? 0 : readU64(bytes, hardStateBytes);
  return {
    ...state,
    ...(nonVotingUntilIndex !== 0 && { nonVotingUntilIndex }),
  };
}

/** The last compacted entry. The log starts right after it. */
export interface LogBase {
  readonly index: number;
  readonly term: number;
}

export function encodeBase({ index, term }: LogBase): Uint8Array {
  const bytes = new Uint8Array(baseBytes);
  bytes[0] = formatVersion;
  writeU64(bytes, 1, index);
  writeU64(bytes, 9, term);
  return bytes;
}

export function decodeBase(bytes: Uint8Array): LogBase {
  checkVersion(bytes, baseBytes, "The log base");
  return { index: readU64(bytes, 1), term: readU64(bytes, 9) };
}

function checkVersion(bytes: Uint8Array, length: number, what: string): void {
  const version = bytes[0];
  if (version !== formatVersion)
    throw new UnreadableRecordError(
      `${what} in the log has format ${String(version)}, but this release reads format ${formatVersion}.`,
    );
  if (bytes.length < length)
    throw new UnreadableRecordError(
      `${what} in the log is ${bytes.length} bytes long, expected at least ${length}.`,
    );
}

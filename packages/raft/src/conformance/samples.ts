import { type Configuration, emptyConfiguration } from "../configuration/index.ts";
import type { Entry, EntryKind, HardState, SnapshotMetadata } from "../types.ts";

const kinds: readonly EntryKind[] = ["command", "noop", "configuration", "bootstrap"];

/**
 * Returns bytes that vary by position and by seed. They lie at an unaligned offset in a larger
 * buffer, as in a follower's network frame.
 */
export function sampleBytes(length: number, seed: number): Uint8Array {
  const bytes = new Uint8Array(13 + length + 5).fill(0xa5).subarray(13, 13 + length);
  for (let at = 0; at < length; at++) bytes[at] = at * 31 + seed * 101 + (at >>> 8);
  return bytes;
}

/** Entries `[from, to]` of one term, of every kind and with data sizes from 0 to `bytes`. */
export function sampleEntries(from: number, to: number, term: number, bytes = 40): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    const index = from + at;
    const data = sampleBytes(index % 5 === 0 ? 0 : (index * 7) % (bytes + 1), index * 10 + term);
    return { index, term, kind: kinds[index % kinds.length] ?? "command", data };
  });
}

/** Entries `[from, to]` with exactly `bytes` of data each. */
export function sizedEntries(bytes: number, from: number, to: number, term = 1): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    const index = from + at;
    return { index, term, kind: "command", data: sampleBytes(bytes, index) };
  });
}

export const sampleHardState = (
  currentTerm: number,
  votedFor: number,
  commitIndex: number,
): HardState => ({
  currentTerm,
  votedFor,
  commitIndex,
});

const joint: Configuration = {
  voters: [1, 2, 4],
  votersOutgoing: [1, 2, 3],
  learners: [7],
  learnersNext: [3],
  autoLeave: true,
  storageIds: { 1: Number.MAX_SAFE_INTEGER, 3: 0, 7: 1 },
};
const settled: Configuration = { ...emptyConfiguration, voters: [1, 2, 3], learners: [9] };

/** Snapshot metadata. Even indexes have a joint configuration. */
export function sampleSnapshot(index: number, term: number): SnapshotMetadata {
  return { index, term, configuration: index % 2 === 0 ? joint : settled };
}

import type { NodeId } from "@octopii/interfaces";
import type { Entry, EntryKind, Index, Term } from "@octopii/raft";

/** Inspects the current contents of the nodes' disks. */
export interface DiskInspector {
  /**
   * Whether the log of `node` durably contains these bytes. Also true if its disk is exempt from
   * checks, for example after injected data loss.
   * @param index - the entry's index, needed because a log can contain the same command many times.
   */
  holds(node: NodeId, bytes: Uint8Array, index?: Index): boolean;
}

const recordVersion = 1;
/**
 * The on-disk encoding of entry kinds. Duplicated here to stay independent of the code under test.
 */
const kindBytes: Readonly<Record<EntryKind, number>> = {
  command: 0,
  noop: 1,
  configuration: 2,
  bootstrap: 3,
};

/** Encodes an entry as it is stored in the log. */
export function entryRecord({ kind, term, data }: Entry): Uint8Array {
  const bytes = new Uint8Array(10 + data.length);
  bytes[0] = recordVersion;
  bytes[1] = kindBytes[kind];
  writeNumber(bytes, 2, term);
  bytes.set(data, 10);
  return bytes;
}

/** Encodes the prefix of a hard state record with this term and vote. */
export function voteRecord(term: Term, candidate: NodeId): Uint8Array {
  const bytes = new Uint8Array(17);
  bytes[0] = recordVersion;
  writeNumber(bytes, 1, term);
  writeNumber(bytes, 9, candidate);
  return bytes;
}

/**
 * Writes a little-endian integer into zeroed bytes. Avoids `DataView`, which would allocate a
 * separate buffer for each small array.
 */
export function writeNumber(bytes: Uint8Array, from: number, value: number): void {
  for (let at = from, rest = value; rest > 0; at++, rest = Math.floor(rest / 256))
    bytes[at] = rest % 256;
}

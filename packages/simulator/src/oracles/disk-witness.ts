import type { NodeId } from "@octopii/interfaces";
import type { Entry, EntryKind, Index, Term } from "@octopii/raft";

/** Looks at what is on the disks at this moment. */
export interface DiskWitness {
  /**
   * Whether these bytes stand in the log of `node` on stable storage, or nobody can expect that of its disk any more.
   * @param index - of the entry that they are: the same command may stand in a log many times.
   */
  holds(node: NodeId, bytes: Uint8Array, index?: Index): boolean;
}

const recordVersion = 1;
/** What stands for a kind in a record. Written down here once more, so that the code under test is not asked about itself. */
const kindBytes: Readonly<Record<EntryKind, number>> = {
  command: 0,
  noop: 1,
  configuration: 2,
  founding: 3,
};

/** An entry as it stands in a log. */
export function entryRecord({ kind, term, data }: Entry): Uint8Array {
  const bytes = new Uint8Array(10 + data.length);
  bytes[0] = recordVersion;
  bytes[1] = kindBytes[kind];
  writeNumber(bytes, 2, term);
  bytes.set(data, 10);
  return bytes;
}

/** How a hard state with this vote begins. */
export function voteRecord(term: Term, candidate: NodeId): Uint8Array {
  const bytes = new Uint8Array(17);
  bytes[0] = recordVersion;
  writeNumber(bytes, 1, term);
  writeNumber(bytes, 9, candidate);
  return bytes;
}

/** Little-endian, over zeros. Without a `DataView`, which would give each of these small arrays a buffer of its own. */
export function writeNumber(bytes: Uint8Array, from: number, value: number): void {
  for (let at = from, rest = value; rest > 0; at++, rest = Math.floor(rest / 256))
    bytes[at] = rest % 256;
}

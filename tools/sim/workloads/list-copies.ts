import { crc32 } from "node:zlib";
import type { SimulatedMember } from "../../../packages/testkit/simulator/src/cluster/simulated-member.ts";

/** A content starts with its number in this many bytes. */
export const labelBytes = 8;

/** A file's bytes on a disk. A temporary or unreadable file has an empty label. */
export interface Copy {
  readonly path: string;
  readonly label: string;
  /** Where the bytes start. Only a member of a pack has more than 0. */
  readonly offset: number;
}

/** Reads the folder of the copies without the product's code. */
export class CopyLister {
  /** The last contents of each file, by member and path. Only a pack's ever change. */
  readonly #known = new Map<string, Copy[]>();

  list({ id, process: { disk } }: SimulatedMember): Copy[] {
    const list = (path: string): string[] =>
      disk.listDirectory(path).map((name) => `${path}/${name}`);
    const read = (path: string): Copy[] => {
      const key = `${id} ${path}`;
      const isPack = path.endsWith(".pack");
      if (isPack || (/\/\d+-\w+$/.test(path) && !this.#known.has(key))) {
        const bytes = Buffer.from(disk.readCached(path) ?? []);
        const offsets = isPack ? findMembers(bytes) : [0];
        const toCopy = (offset: number): Copy => {
          return { path, offset, label: bytes.toString("latin1", offset, offset + labelBytes) };
        };
        // A running node still knows the members of a pack whose lists are damaged.
        if (offsets !== null) this.#known.set(key, offsets.map(toCopy));
      }
      return this.#known.get(key) ?? [{ path, label: "", offset: 0 }];
    };
    return list("/data/blobs").flatMap(list).flatMap(read);
  }
}

/** Returns the offsets of a pack's members, or null if its first list is damaged. */
function findMembers(pack: Buffer): number[] | null {
  if (pack.length < 8) return null;
  let end = 8 + pack.readUInt32LE(0);
  const list = pack.subarray(8, end);
  if (list.length === 0 || crc32(list) !== pack.readUInt32LE(4)) return null;
  const [, sizes] = JSON.parse(list.toString()) as [string[], number[]];
  return sizes.map((size) => {
    end += size;
    return end - size;
  });
}

import {
  type ChunkReader,
  concatBytes,
  hashBytes,
  hashText,
  hashWord,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from "@octopii/common";
import type { Index } from "@octopii/raft";
import type { EncodedRejection } from "../../protocol/encode-rejection.ts";
import type { CachedResult } from "../session-table.ts";

/** A hash of a replica after its first `count` commands. The last of them was at `index`. */
export type Checkpoint = readonly [count: number, index: Index, hash: number];

const formatVersion = 1;
const headerBytes = 9;
const levels = 16;
const slotsPerLevel = 32;
const strideFactor = 4;
const slotBytes = 12;

/**
 * A running hash of the results of all commands, with some of its earlier values. It depends only
 * on the results, and is part of the replicated state.
 *
 * Level `n` is a ring of the hashes after every `4 ** n` commands. The size is therefore bounded,
 * any two replicas have checkpoints in common, and a recent difference is located precisely.
 */
export class ResultHashes {
  /** The number of commands that have been applied. */
  count = 0;
  /** The index of the last command; 0 for none. */
  index: Index = 0;
  readonly #slots = new Uint8Array(levels * slotsPerLevel * slotBytes);
  #hash = 0;

  add(index: Index, outcome: CachedResult): void {
    const seed = hashWord(this.#hash, index);
    this.#hash =
      "result" in outcome ? hashBytes(seed, outcome.result) : hashRejection(seed, outcome);
    this.index = index;
    let position = ++this.count;
    for (let level = 0; level < levels; level++, position /= strideFactor) {
      const offset = getOffset(level, position);
      writeU64(this.#slots, offset, index);
      writeU32(this.#slots, offset + 8, this.#hash);
      if (position % strideFactor !== 0) break;
    }
  }

  /** Returns the retained checkpoints, oldest first. */
  list(): Checkpoint[] {
    const checkpoints: Checkpoint[] = [];
    let oldest = this.count + 1;
    for (let level = 0; level < levels; level++) {
      const stride = strideFactor ** level;
      const last = Math.floor(this.count / stride);
      for (let position = last; position > Math.max(0, last - slotsPerLevel); position--) {
        if (position * stride >= oldest) continue;
        oldest = position * stride;
        const offset = getOffset(level, position);
        checkpoints.push([oldest, readU64(this.#slots, offset), readU32(this.#slots, offset + 8)]);
      }
    }
    return checkpoints.reverse();
  }

  clear(): void {
    this.count = 0;
    this.index = 0;
    this.#hash = 0;
  }

  /** `version u8, count u64`, then the used slots of each level as `index u64, hash u32`. */
  encode(): Uint8Array {
    const head = new Uint8Array(headerBytes);
    head[0] = formatVersion;
    writeU64(head, 1, this.count);
    return concatBytes([head, ...this.#getUsedSlots()]);
  }

  /** Replaces the hashes with the output of {@link encode}. */
  async restore(reader: ChunkReader): Promise<void> {
    await reader.expectVersion("result hashes", formatVersion);
    this.count = readU64(await reader.expect(8), 0);
    for (const slots of this.#getUsedSlots()) slots.set(await reader.expect(slots.length));
    [, this.index, this.#hash] = this.list().at(-1) ?? [0, 0, 0];
  }

  *#getUsedSlots(): Generator<Uint8Array, void, void> {
    for (let level = 0; level < levels && strideFactor ** level <= this.count; level++) {
      const used = Math.min(slotsPerLevel, Math.floor(this.count / strideFactor ** level));
      const offset = getOffset(level, 1);
      yield this.#slots.subarray(offset, offset + used * slotBytes);
    }
  }
}

function hashRejection(seed: number, { rejection, fields }: EncodedRejection): number {
  const hash = hashText(seed, rejection);
  return fields === undefined ? hash : hashBytes(hash, fields);
}

/** @param position - Counts the checkpoints of the level, starting at 1. */
const getOffset = (level: number, position: number): number =>
  (level * slotsPerLevel + ((position - 1) % slotsPerLevel)) * slotBytes;

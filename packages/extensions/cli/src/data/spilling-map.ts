import { hash, randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { unlinkSync } from "@octopii/system";
import { findTemporaryRoot } from "../files/temporary-root.ts";

const digestBytes = 16;
/** A slot holds a digest and a value. The value 0 marks an empty slot. */
const slotBytes = digestBytes + 8;

/** A hash table with linear probing, in a region of the file. It is at most half full. */
interface Level {
  readonly start: number;
  readonly slots: number;
  used: number;
}

/**
 * Maps strings to numbers other than 0, in bounded memory. Further entries go to a temporary file.
 * When the file's hash table is full, a larger one is added after it, so no call has to rehash.
 */
export class SpillingMap {
  readonly #maxMemoryEntries: number;
  readonly #memory = new Map<string, number>();
  readonly #levels: Level[] = [];
  readonly #slot = Buffer.alloc(slotBytes);
  #fd = -1;

  constructor(maxMemoryEntries = 200_000) {
    this.#maxMemoryEntries = maxMemoryEntries;
  }

  get(key: string): number | undefined {
    let value = this.#memory.get(toMemoryKey(key));
    if (value !== undefined || this.#levels.length === 0) return value;
    const digest = toDigest(key);
    for (const level of this.#levels) value ??= this.#probe(level, digest).value;
    return value;
  }

  /** Adds a key that the map does not have. */
  add(key: string, value: number): void {
    if (this.#memory.size < this.#maxMemoryEntries) {
      this.#memory.set(toMemoryKey(key), value);
      return;
    }
    const digest = toDigest(key);
    const last = this.#levels.at(-1);
    const level = last !== undefined && last.used < last.slots / 2 ? last : this.#addLevel(last);
    const { position } = this.#probe(level, digest);
    this.#slot.writeDoubleLE(value, this.#slot.write(digest, "latin1"));
    writeSync(this.#fd, this.#slot, 0, slotBytes, position);
    level.used++;
  }

  close(): void {
    if (this.#fd >= 0) closeSync(this.#fd);
    this.#fd = -1;
  }

  #addLevel(last: Level | undefined): Level {
    if (last === undefined) {
      const path = join(findTemporaryRoot(), `octopii-import-${randomUUID()}`);
      this.#fd = openSync(path, "wx+", 0o600);
      // The file then disappears with its descriptor, however the process ends.
      unlinkSync(path);
    }
    const start = last === undefined ? 0 : last.start + last.slots * slotBytes;
    const level = { start, slots: 4 * (last?.slots ?? this.#maxMemoryEntries), used: 0 };
    this.#levels.push(level);
    return level;
  }

  /** Finds the slot that has `digest`, or the empty slot in which it belongs. */
  #probe({ start, slots }: Level, digest: string): { position: number; value?: number } {
    for (let index = Buffer.from(digest, "latin1").readUIntLE(0, 6); ; index++) {
      const position = start + (index % slots) * slotBytes;
      readSync(this.#fd, this.#slot.fill(0), 0, slotBytes, position);
      const value = this.#slot.readDoubleLE(digestBytes);
      if (value === 0) return { position };
      if (this.#slot.toString("latin1", 0, digestBytes) === digest) return { position, value };
    }
  }
}

const toDigest = (key: string): string => hash("sha256", key, "binary").slice(0, digestBytes);

/** A digest bounds the memory of a long key. A short one is not worth the time. */
const toMemoryKey = (key: string): string => (key.length <= 4 * digestBytes ? key : toDigest(key));

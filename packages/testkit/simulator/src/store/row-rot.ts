import type { Engine, EngineReader } from "@octopii/store";
import type { SeededRandom } from "@octopii/testing";

type Row = [string, Uint8Array];

/** A node makes only a few repairs in an hour, which is longer than any run. */
const maxFlips = 2;

/**
 * Flips bits in the rows that a node reads, until it replaces them. The oracles read the engine
 * underneath, so any damaged value that they see has spread.
 */
export class RowRot {
  /** The engine to give to the node. */
  readonly engine: Engine;
  readonly #intact: Engine;
  /** The rows that fail their checksum, as in LMDB. */
  readonly #unreadable = new Set<string>();
  /**
   * The rows that change in a scan of the whole store, as for a snapshot, where only the sum of all
   * rows shows it.
   */
  readonly #miscopied = new Set<string>();
  #flips = 0;

  constructor(intact: Engine) {
    this.#intact = intact;
    const reader = this.#wrap(intact);
    this.engine = {
      ...intact,
      ...reader,
      peek: reader.get,
      restore: async (rows) => {
        await intact.restore(rows);
        this.heal();
      },
    };
  }

  /** Damages a row, usually one of the application's. Returns false if it did nothing. */
  flip(random: SeededRandom): boolean {
    const includesSystemRows = random.chance(1, 3);
    const keys = [...this.#intact.range("", "\xff", false)]
      .map(([key]) => key)
      .filter((key) => includesSystemRows || !key.startsWith("$"));
    if (keys.length === 0 || this.#flips++ >= maxFlips) return false;
    (random.chance(2, 3) ? this.#unreadable : this.#miscopied).add(random.pick(keys));
    return true;
  }

  heal(): void {
    this.#unreadable.clear();
    this.#miscopied.clear();
  }

  #wrap(reader: EngineReader): EngineReader {
    const read = (key: string, value: Uint8Array, isFullScan = false): Uint8Array => {
      if (this.#unreadable.has(key)) throw new Error("the checksum of a row does not match");
      if (!isFullScan || !this.#miscopied.has(key)) return value;
      return value.with(-1, (value.at(-1) as number) ^ 1);
    };
    return {
      // The intact engine's own `count` would bypass the damage.
      count(from, to, limit) {
        let count = 0;
        for (const [key, value] of reader.range(from, to, false)) {
          read(key, value);
          if (++count === limit) break;
        }
        return count;
      },
      get(key) {
        const value = reader.get(key);
        return value && read(key, value);
      },
      *range(from, to, reverse): Generator<Row> {
        for (const [key, value] of reader.range(from, to, reverse))
          yield [key, read(key, value, to === "\xff")];
      },
    };
  }
}

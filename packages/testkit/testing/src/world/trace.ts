import { hashText } from "../random/seeded-random.ts";

/** One trace record. It can be serialised as a line of NDJSON. */
export interface TraceRecord {
  /** Virtual milliseconds. */
  readonly time: number;
  /** The name of the process, or `world`. */
  readonly node: string;
  readonly kind: string;
  readonly detail: number | string;
}

const wordRange = 2 ** 32;

/**
 * A rolling 64-bit hash of all trace records, and an optional sink that receives each record. Runs
 * with equal hashes executed the same events at the same times and in the same order.
 */
export class Trace {
  #low = 0x6f63746f;
  #high = 0x70696921;
  readonly #sink: ((record: TraceRecord) => void) | null;
  readonly #nameHashes = new Map<string, number>();

  constructor(sink: ((record: TraceRecord) => void) | null) {
    this.#sink = sink;
  }

  /** The hash so far, as 16 hexadecimal digits. */
  hash(): string {
    return (
      (this.#high >>> 0).toString(16).padStart(8, "0") +
      (this.#low >>> 0).toString(16).padStart(8, "0")
    );
  }

  /**
   * Adds a record.
   * @param timeUs - The virtual time in microseconds.
   */
  note(timeUs: number, node: string, kind: string, detail: number | string): void {
    this.#word(timeUs);
    this.#word(Math.floor(timeUs / wordRange));
    this.#word(this.#hashName(node));
    this.#word(this.#hashName(kind));
    if (typeof detail === "number") {
      this.#word(detail);
      if (detail >= wordRange) this.#word(Math.floor(detail / wordRange));
      if (!Number.isInteger(detail)) this.#word((detail % 1) * wordRange);
    } else this.#word(hashText(detail));
    this.#sink?.({ time: timeUs / 1000, node, kind, detail });
  }

  #word(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x9e3779b1);
    this.#low = (this.#low << 13) | (this.#low >>> 19);
    this.#high = Math.imul(this.#high ^ (word + this.#low), 0x85ebca6b);
    this.#high = (this.#high << 17) | (this.#high >>> 15);
  }

  /** The cache stays small, because it holds only node names and kinds. */
  #hashName(name: string): number {
    let hash = this.#nameHashes.get(name);
    if (hash === undefined) {
      hash = hashText(name);
      this.#nameHashes.set(name, hash);
    }
    return hash;
  }
}

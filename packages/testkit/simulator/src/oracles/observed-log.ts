import type { Index, Term } from "@octopii/raft";

/** The position before a log's first entry. */
export interface LogBase {
  readonly index: Index;
  readonly term: Term;
  /** Chain hash of everything up to here. */
  readonly hash: number;
}

/** A replica's log, reconstructed from its events. Holds terms and chain hashes but no data. */
export class ObservedLog {
  #base: Index;
  /** Indexed from the base. */
  readonly #terms: Term[];
  readonly #hashes: number[];

  constructor(base: LogBase) {
    this.#base = base.index;
    this.#terms = [base.term];
    this.#hashes = [base.hash];
  }

  /** The index before the first known entry. Everything up to it is committed. */
  get base(): Index {
    return this.#base;
  }

  get lastIndex(): Index {
    return this.#base + this.#terms.length - 1;
  }

  get lastTerm(): Term {
    return this.#terms[this.#terms.length - 1] as Term;
  }

  termAt(index: Index): Term | undefined {
    return this.#terms[index - this.#base];
  }

  hashAt(index: Index): number | undefined {
    return this.#hashes[index - this.#base];
  }

  /** Whether the log has the entry with this chain hash. Entries covered by a snapshot count. */
  holds(index: Index, hash: number): boolean {
    return index < this.#base || this.hashAt(index) === hash;
  }

  append(term: Term, hash: number): void {
    this.#terms.push(term);
    this.#hashes.push(hash);
  }

  /** Removes `index` and everything after it. */
  truncate(index: Index): void {
    this.#terms.length = index - this.#base;
    this.#hashes.length = index - this.#base;
  }

  /** Replaces the whole log with a snapshot. */
  replaceBy(base: LogBase): void {
    this.#base = base.index;
    this.#terms.length = 0;
    this.#hashes.length = 0;
    this.append(base.term, base.hash);
  }
}

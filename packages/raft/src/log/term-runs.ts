import { failInvariant } from "../assert.js";
import type { Index, Term, TermRun } from "../types.js";

/**
 * The term of every entry, run-length encoded. A log has few terms, so this stays small and
 * `termAt` never needs the disk.
 */
export class TermRuns {
  readonly #firsts: Index[] = [];
  readonly #terms: Term[] = [];

  /** @param runs - oldest first. The first run starts at the index before the log's first entry. */
  constructor(runs: readonly TermRun[]) {
    for (const run of runs) this.extend(run.firstIndex, run.term);
  }

  /** The term at `index`, which must be within the log. */
  termAt(index: Index): Term {
    const newest = this.#firsts.length - 1;
    // Nearly every lookup hits the newest run.
    const run = index >= (this.#firsts[newest] as Index) ? newest : this.#find(index);
    return this.#terms[run] as Term;
  }

  /** Records the term of the next entry. */
  extend(index: Index, term: Term): void {
    const last = this.#terms.length - 1;
    if (last >= 0) {
      const lastTerm = this.#terms[last] as Term;
      if (term === lastTerm) return;
      if (term <= lastTerm)
        failInvariant(`entry ${index} has term ${term} after an entry of term ${lastTerm}`);
    }
    this.#firsts.push(index);
    this.#terms.push(term);
  }

  /** Drops everything before `index`, which must be within the log. */
  compact(index: Index): void {
    const run = this.#find(index);
    this.#firsts.splice(0, run);
    this.#terms.splice(0, run);
    this.#firsts[0] = index;
  }

  /** Drops `index` and everything after it. */
  truncate(index: Index): void {
    while (this.#firsts.length > 0 && (this.#firsts[this.#firsts.length - 1] as Index) >= index) {
      this.#firsts.pop();
      this.#terms.pop();
    }
  }

  /**
   * The largest index at or below `index` whose term is at most `term`. If there is none, the index
   * before the first run.
   */
  lastIndexNotAbove(term: Term, index: Index): Index {
    let run = this.#find(index);
    let candidate = index;
    while (run >= 0 && (this.#terms[run] as Term) > term) {
      candidate = (this.#firsts[run] as Index) - 1;
      run--;
    }
    return candidate;
  }

  #find(index: Index): number {
    let low = 0;
    let high = this.#firsts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#firsts[middle] as Index) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

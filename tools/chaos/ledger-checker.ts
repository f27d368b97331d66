import type { Recorder } from "./history.ts";

/** Consecutive command IDs of the ledger, with null for a gap, and the size of the whole ledger. */
interface Page {
  readonly ids: readonly (number | null)[];
  readonly size: number;
}

/**
 * Checks that commands are applied exactly once. Each command appends its unique ID to a ledger,
 * and returns the position. A duplicate therefore has two positions, and a lost command leaves the
 * ledger too short or shares its position. Responses and reads may arrive in either order.
 */
export class LedgerChecker {
  /** One more than the highest position that was acknowledged or read. */
  size = 0;
  readonly #ids = new Map<number, number>();
  readonly #positions = new Map<number, number>();
  readonly #failed = new Set<number>();
  readonly #recorder: Recorder;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  checkApplied(id: number, position: number): void {
    const knownPosition = this.#positions.get(id) ?? position;
    const knownId = this.#ids.get(position) ?? id;
    if (knownPosition !== position)
      this.#fail(`command ${id} was applied at ${knownPosition} and ${position}`);
    if (knownId !== id) this.#fail(`position ${position} has the commands ${knownId} and ${id}`);
    if (this.#failed.has(id)) this.#fail(`command ${id} failed, but was applied`);
    this.#positions.set(id, position);
    this.#ids.set(position, id);
    this.size = Math.max(this.size, position + 1);
  }

  checkFailed(id: number): void {
    if (this.#positions.has(id)) this.#fail(`command ${id} failed, but was applied`);
    this.#failed.add(id);
  }

  /** Records the start of a linearizable read, and returns the function that checks its result. */
  beginRead(from: number): (page: Page) => void {
    const minSize = this.size;
    return ({ ids, size }) => {
      if (size < minSize) this.#fail(`the ledger has ${size} of ${minSize} applied commands`);
      for (const [index, id] of ids.entries()) {
        if (id === null) this.#fail(`position ${from + index} is empty`);
        else this.checkApplied(id, from + index);
      }
    };
  }

  #fail(message: string): void {
    this.#recorder.fail(`exactly-once: ${message}`);
  }
}

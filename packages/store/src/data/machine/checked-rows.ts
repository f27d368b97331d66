import { describeCause, hashBytes, hashText } from "@octopii/common";
import { StoreError } from "../../definition/errors.js";
import { endOfKeys } from "../encoding/keys.js";
import { countRows } from "../engine/count-rows.js";
import type { Engine, EngineReader } from "../engine/engine.js";

type Row = [string, Uint8Array];

/** What one call of `scrub` reads: about 3,000 small rows, in a few milliseconds. */
const scrubBytes = 512 * 1024;
const scrubRowOverheadBytes = 128;
/** A pass over a small store ends at once. The next starts this many calls after the last did. */
const callsPerPass = 20;

/** Returns 0 for a row that does not exist. */
export const hashRow = (key: string, value: Uint8Array | undefined): number =>
  value === undefined ? 0 : hashBytes(hashText(0, key), value);

const mismatch = "its rows do not match their checksum";

/** The rows at one point in time. */
export interface RowsSnapshot {
  /**
   * Reads the next rows in key order, about `maxBytes` of them; none at the end.
   * @throws if a row is damaged, or at the end if the rows do not match their sum.
   */
  read(maxBytes: number): Row[];
  release(): void;
}

/**
 * The store's only access to its engine. It keeps the sum of the hashes of all rows, and treats a
 * read that throws or a sum that does not match as damage. From then on every read throws, so code
 * that catches the error cannot go on with other rows.
 */
export class CheckedRows implements EngineReader {
  /** Receives each damage that is found. */
  onDamage: (description: string) => void = () => undefined;
  /** While core replays the log after a restore, only the state machine may read the old rows. */
  isRepairing = false;
  /** An engine that is not open throws, which is no damage. */
  isOpen: boolean;
  readonly #engine: Engine;
  #sum = 0;
  #damage: string | null = null;
  #isApplying = false;
  /** Counts the restores. Damage in a snapshot of replaced rows needs no repair. */
  #generation = 0;
  /** The running pass has read the keys before this one. Writes keep their sum current. */
  #scrubbedTo = "";
  #scrubbedSum = 0;
  #callsUntilPass = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.isOpen = engine.persistence === undefined;
  }

  /** The sum of the hashes of all rows, as a 32-bit integer. */
  get sum(): number {
    return this.#sum;
  }

  /** Whether the rows may be read now. */
  get isReadable(): boolean {
    return this.#damage === null && (this.#isApplying || !this.isRepairing);
  }

  /** @throws {StoreError} `UNAVAILABLE` unless the rows may be read. */
  expectReadable(): void {
    if (this.isReadable) return;
    const message = "This node's rows are damaged, and it is rebuilding them. Retry the call.";
    throw new StoreError("OCTOPII_UNAVAILABLE", message);
  }

  /** Runs a read whose caller cannot fail. Returns undefined if the rows are damaged. */
  readIfIntact<Result>(read: () => Result): Result | undefined {
    try {
      return this.isReadable ? read() : undefined;
    } catch (error) {
      if (this.isReadable) throw error;
      return undefined;
    }
  }

  /** Runs work of the state machine, which may read during a repair. */
  applying<Result>(work: () => Result): Result {
    const wasApplying = this.#isApplying;
    this.#isApplying = true;
    try {
      return work();
    } finally {
      this.#isApplying = wasApplying;
    }
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    this.expectReadable();
    try {
      return this.#engine.get(key, borrow);
    } catch (error) {
      return this.#fail(error);
    }
  }

  peek(key: string): Uint8Array | undefined {
    this.expectReadable();
    try {
      return this.#engine.peek === undefined ? this.#engine.get(key) : this.#engine.peek(key);
    } catch (error) {
      return this.#fail(error);
    }
  }

  *range(from: string, to: string, reverse: boolean, borrow?: boolean): Generator<Row, void, void> {
    this.expectReadable();
    try {
      yield* this.#engine.range(from, to, reverse, borrow);
    } catch (error) {
      this.#fail(error);
    }
  }

  count(from: string, to: string, limit: number): number {
    this.expectReadable();
    try {
      return countRows(this.#engine, from, to, limit);
    } catch (error) {
      return this.#fail(error);
    }
  }

  /**
   * Writes a row, or deletes it if `value` is undefined.
   * @returns The length of the previous value.
   */
  write(key: string, value: Uint8Array | undefined): number | undefined {
    const previous = this.peek(key);
    this.replace(key, previous, value);
    return previous?.length;
  }

  /** Like {@link write}, for a caller that has the previous value. */
  replace(key: string, previous: Uint8Array | undefined, value: Uint8Array | undefined): void {
    const change = hashRow(key, value) - hashRow(key, previous);
    this.#sum = (this.#sum + change) | 0;
    if (key < this.#scrubbedTo) this.#scrubbedSum = (this.#scrubbedSum + change) | 0;
    if (value === undefined) this.#engine.delete(key);
    else this.#engine.put(key, value);
  }

  /**
   * Continues a pass over all rows, and compares their sum at its end. It holds no snapshot, which
   * would keep an engine from reusing space for the hours that a large store takes.
   */
  scrub(): void {
    this.#callsUntilPass--;
    if (!this.isOpen || !this.isReadable) return;
    if (this.#scrubbedTo === "") {
      if (this.#callsUntilPass > 0) return;
      this.#callsUntilPass = callsPerPass;
    }
    let bytes = 0;
    try {
      for (const [key, value] of this.#engine.range(this.#scrubbedTo, endOfKeys, false, true)) {
        this.#scrubbedSum = (this.#scrubbedSum + hashRow(key, value)) | 0;
        bytes += value.length + scrubRowOverheadBytes;
        if (bytes < scrubBytes) continue;
        this.#scrubbedTo = `${key}\0`;
        return;
      }
    } catch (error) {
      return this.#report(describeReadError(error));
    }
    if (this.#scrubbedSum !== this.#sum) this.#report(mismatch);
    this.#scrubbedTo = "";
    this.#scrubbedSum = 0;
  }

  snapshot(): RowsSnapshot {
    this.expectReadable();
    const view = this.#engine.snapshot();
    const generation = this.#generation;
    let unreadSum = this.#sum;
    let from = "";
    const fail = (description: string): never => {
      if (generation === this.#generation && this.isOpen) this.#report(description);
      throw new StoreError("OCTOPII_UNAVAILABLE", `The store cannot be copied: ${description}.`);
    };
    const read = (maxBytes: number): Row[] => {
      const rows: Row[] = [];
      let bytes = 0;
      try {
        for (const row of view.range(from, endOfKeys, false)) {
          unreadSum = (unreadSum - hashRow(row[0], row[1])) | 0;
          rows.push(row);
          bytes += row[0].length + row[1].length;
          if (bytes >= maxBytes) break;
        }
      } catch (error) {
        fail(describeReadError(error));
      }
      if (rows.length > 0) from = `${rows.at(-1)?.[0]}\0`;
      else if (unreadSum !== 0) fail(mismatch);
      return rows;
    };
    return { read, release: () => view.release() };
  }

  /** Replaces all rows, which ends any damage. */
  async restore(batches: AsyncIterable<Row[]>): Promise<void> {
    let sum = 0;
    async function* addUp(): AsyncGenerator<Row[], void, void> {
      for await (const batch of batches) {
        for (const [key, value] of batch) sum = (sum + hashRow(key, value)) | 0;
        yield batch;
      }
    }
    this.#generation++;
    await this.#engine.restore(addUp());
    this.resume(sum);
  }

  /** Continues with the rows that the engine now has, whose hashes add up to `sum`. */
  resume(sum: number): void {
    this.#sum = sum;
    this.#damage = null;
    this.#scrubbedTo = "";
    this.#scrubbedSum = 0;
    this.#callsUntilPass = 0;
  }

  #fail(error: unknown): never {
    if (this.isOpen) this.#report(describeReadError(error));
    this.expectReadable();
    throw error;
  }

  #report(description: string): void {
    this.#damage = description;
    this.onDamage(description);
  }
}

const describeReadError = (error: unknown): string =>
  `its engine cannot read a row (${describeCause(error)})`;

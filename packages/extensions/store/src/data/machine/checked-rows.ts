import { createFastHashBytes, describeCause, hashText } from "@octopii/common";
import loadXxhash from "xxhash-wasm";
import { createUnavailableError } from "../../definition/errors.ts";
import { endOfKeys } from "../encoding/keys.ts";
import { countRows, type Engine, type EngineReader, peekRow } from "../engine/engine.ts";
import { type Row, RowSnapshots } from "./row-snapshots.ts";

/** What one call of `scrub` reads: about 3,000 small rows, in a few milliseconds. */
const scrubBytes = 512 * 1024;
const scrubRowOverheadBytes = 128;
/**
 * The minimum number of `scrub` calls between the starts of two passes. Without it, a small store
 * would be read in full on every call.
 */
const minCallsPerPass = 20;

/** The hash of a history row of this size is kept, so that dropping the row need not read it. */
const minKeptHashBytes = 16 * 1024;

const hashBytes = createFastHashBytes(loadXxhash);

/** Returns 0 for a row that does not exist. */
export const hashRow = (key: string, value: Uint8Array | undefined): number =>
  value === undefined ? 0 : hashBytes(hashText(0, key), value);

const isLargeHistory = (key: string, value: Uint8Array | undefined): boolean =>
  value !== undefined && value.length >= minKeptHashBytes && key.startsWith("$history\0");

const mismatch = "its rows do not match their checksum";

/** The rows at one point in time. */
export interface RowsSnapshot {
  /**
   * Reads the next rows in key order, at most about `maxBytes` of them; null at the end.
   * @throws if a row is damaged, or at the end if the rows do not match their sum.
   */
  read(maxBytes: number): Row[] | null;
  release(): void;
}

/**
 * Wraps the engine to detect corruption. The store accesses its engine only through this class.
 *
 * It maintains a checksum, the sum of the hashes of all rows. If an engine read throws, or the rows
 * no longer add up to the checksum, the rows are marked as damaged. Every read then throws until
 * they are restored, so a handler that catches the first error cannot continue with partial data.
 */
export class CheckedRows implements EngineReader {
  /** Called whenever corruption is detected, so that the node can rebuild the rows. */
  onDamage: (description: string) => void = () => undefined;
  /**
   * Set while the node repairs the rows by restoring a snapshot and replaying the log. The rows are
   * outdated during that time, so only the state machine may read them.
   */
  isRepairing = false;
  /** Whether the engine is open. Reads of a closed engine throw, but that is not corruption. */
  isOpen: boolean;
  readonly #engine: Engine;
  readonly #snapshots: RowSnapshots;
  #sum = 0;
  /**
   * The hashes of large history rows. Other rows are hashed again when they are replaced, which
   * reveals damage that a command may have read.
   */
  readonly #historyHashes = new Map<string, number>();
  #damage: string | null = null;
  #isApplying = false;
  /** From the start of a restore until one has succeeded, the engine has only some of the rows. */
  #isPartial = false;
  /**
   * The current scrub pass has read all keys before this one, and `#scrubbedSum` is the sum of
   * their hashes. A write to one of those keys updates that sum too.
   */
  #scrubbedTo = "";
  #scrubbedSum = 0;
  #callsUntilPass = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#snapshots = new RowSnapshots(engine);
    this.isOpen = engine.persistence === undefined;
  }

  /** The sum of the hashes of all rows, as a 32-bit integer. */
  get sum(): number {
    return this.#sum;
  }

  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** Whether the rows may be read now. */
  get isReadable(): boolean {
    return this.#damage === null && !this.#isPartial && (this.#isApplying || !this.isRepairing);
  }

  /** @throws {StoreError} `UNAVAILABLE` unless the rows may be read. */
  expectReadable(): void {
    if (this.isReadable) return;
    const message =
      this.#damage === null && !this.isRepairing
        ? "This node is loading a snapshot. Retry the call."
        : "This node's rows are damaged, and it is rebuilding them. Retry the call.";
    throw createUnavailableError(message);
  }

  /** Runs `read`, but returns undefined instead of throwing if the rows are damaged. */
  readIfIntact<Result>(read: () => Result): Result | undefined {
    try {
      return this.isReadable ? read() : undefined;
    } catch (error) {
      if (this.isReadable) throw error;
      return undefined;
    }
  }

  /** Runs `work` for the state machine, allowing it to read even while `isRepairing` is set. */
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
      return peekRow(this.#engine, key);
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
    const hash = hashRow(key, value);
    const isNew = previous === undefined;
    const kept = !isNew && isLargeHistory(key, previous) ? this.#historyHashes.get(key) : undefined;
    const change = isNew ? hash : hash - (kept ?? hashRow(key, previous));
    try {
      if (!this.#snapshots.isEmpty) this.#snapshots.save(key, previous);
    } catch (error) {
      this.#fail(error);
    }
    if (isLargeHistory(key, value)) this.#historyHashes.set(key, hash);
    else if (kept !== undefined) this.#historyHashes.delete(key);
    this.#sum = (this.#sum + change) | 0;
    if (key < this.#scrubbedTo) this.#scrubbedSum = (this.#scrubbedSum + change) | 0;
    if (value === undefined) this.#engine.delete(key);
    else this.#engine.put(key, value);
  }

  /**
   * Verifies the next batch of rows. Once a pass has covered all rows, compares their sum with the
   * checksum.
   */
  scrub(): void {
    this.#callsUntilPass--;
    if (!this.isOpen || !this.isReadable) return;
    let bytes = 0;
    try {
      this.#snapshots.deleteLeftovers();
      if (this.#scrubbedTo === "") {
        if (this.#callsUntilPass > 0) return;
        this.#callsUntilPass = minCallsPerPass;
      }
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
    const snapshots = this.#snapshots;
    const fail = (description: string): never => {
      throw createUnavailableError(`The store cannot be copied: ${description}.`);
    };
    const report = (description: string): never => {
      if (this.isOpen) this.#report(description);
      return fail(description);
    };
    const check = <Result>(read: () => Result): Result => {
      try {
        return read();
      } catch (error) {
        return report(describeReadError(error));
      }
    };
    const cursor = check(() => snapshots.open());
    let unreadSum = this.#sum;
    const read = (maxBytes: number): Row[] | null => {
      if (!snapshots.isOpen(cursor)) fail("its rows have been replaced");
      const rows = check(() => snapshots.read(cursor, maxBytes));
      for (const [key, value] of rows ?? []) unreadSum = (unreadSum - hashRow(key, value)) | 0;
      if (rows === null && unreadSum !== 0) report(mismatch);
      return rows;
    };
    return { read, release: () => snapshots.release(cursor) };
  }

  /**
   * Replaces all rows, recomputes the checksum and clears the damaged state. Open snapshots fail.
   * @param onRestored - Called as soon as the rows can be read again.
   */
  async restore(batches: AsyncIterable<Row[]>, onRestored: () => void): Promise<void> {
    let sum = 0;
    async function* addUp(): AsyncGenerator<Row[], void, void> {
      for await (const batch of batches) {
        for (const [key, value] of batch) sum = (sum + hashRow(key, value)) | 0;
        yield batch;
      }
    }
    this.#isPartial = true;
    this.#snapshots.reset();
    await this.#engine.restore(addUp());
    this.resume(sum);
    onRestored();
  }

  /** Sets the checksum after the engine was opened or restored, and clears the damaged state. */
  resume(sum: number): void {
    this.#sum = sum;
    this.#historyHashes.clear();
    this.#damage = null;
    this.#isPartial = false;
    this.#snapshots.reset();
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

import type { EngineReader, EngineSnapshot } from "@octopii/store";
import { type Database, open, type RootDatabase, type Transaction } from "lmdb";

type Rows = Database<Uint8Array, string>;

/** Stores byte strings as they are, after one byte, because LMDB has no empty key. */
const keyEncoder = {
  writeKey(key: string | Uint8Array, target: Buffer, start: number): number {
    target[start] = 1;
    // The library replaces an empty start of a range with bytes of its own.
    if (typeof key !== "string") return start + 1;
    for (let at = 0; at < key.length; at++) target[start + 1 + at] = key.charCodeAt(at);
    return start + 1 + key.length;
  },
  readKey: (source: Buffer, start: number, end: number): string =>
    source.toString("latin1", start + 1, end),
};

/**
 * An LMDB environment with three databases. `meta` holds the checkpoint and names the current one
 * of `rows0` and `rows1`. A restore fills the other one in many transactions, and then switches.
 */
export class RowFile {
  readonly #root: RootDatabase;
  readonly #meta: Rows;
  readonly #snapshots = new Set<() => void>();
  #slot: number;
  #rows: Rows;
  #spare: Rows;

  constructor(directory: string) {
    // Without `overlappingSync`, a commit resolves after its fsync.
    const options = { noSubdir: false, overlappingSync: false, eventTurnBatching: false };
    this.#root = open({ path: directory, ...options, ...{ permissionsMode: 0o600 } });
    const openDatabase = (name: string): Rows =>
      this.#root.openDB({ name, encoding: "binary", ...{ keyEncoder } });
    this.#meta = openDatabase("meta");
    this.#slot = this.#meta.get("slot")?.[0] ?? 0;
    this.#rows = openDatabase(`rows${this.#slot}`);
    this.#spare = openDatabase(`rows${1 - this.#slot}`);
  }

  readCheckpoint(): Uint8Array | null {
    return this.#meta.get("checkpoint") ?? null;
  }

  /** Returns a reader of the latest commit. It is valid until the next {@link replace}. */
  createReader(): EngineReader {
    return createReader(this.#rows, {});
  }

  snapshot(): EngineSnapshot {
    const transaction = this.#root.useReadTransaction();
    // Several snapshots may share one reference-counted transaction.
    const release = (): void => {
      if (this.#snapshots.delete(release)) transaction.done();
    };
    this.#snapshots.add(release);
    const assertOpen = (): void => {
      if (!this.#snapshots.has(release)) throw new Error("The LMDB snapshot was released.");
    };
    return {
      ...createReader(this.#rows, { transaction }, assertOpen),
      release,
    };
  }

  /** Writes rows and a checkpoint in one durable transaction. Null deletes a row. */
  commit(writes: Iterable<[string, Uint8Array | null]>, checkpoint: Uint8Array): Promise<void> {
    return this.#transact(() => {
      // If a write throws, LMDB still commits the earlier ones. They must match no checkpoint.
      void this.#meta.remove("checkpoint");
      for (const [key, value] of writes)
        void (value === null ? this.#rows.remove(key) : this.#rows.put(key, value));
      void this.#meta.put("checkpoint", checkpoint);
    });
  }

  /**
   * Replaces all rows and removes the checkpoint, atomically.
   * @param onSwitched - Called as soon as the new rows are current.
   */
  async replace(
    batches: AsyncIterable<[string, Uint8Array][]>,
    onSwitched: () => void,
  ): Promise<void> {
    const spare = this.#spare;
    await this.#transact(() => void spare.clearAsync());
    for await (const group of groupRows(batches))
      await this.#transact(() => {
        for (const [key, value] of group) void spare.put(key, value);
      });
    await this.#transact(() => {
      void this.#meta.remove("checkpoint");
      void this.#meta.put("slot", Uint8Array.of(1 - this.#slot));
    });
    this.#slot = 1 - this.#slot;
    this.#spare = this.#rows;
    this.#rows = spare;
    onSwitched();
    await this.#transact(() => void this.#spare.clearAsync());
  }

  async close(): Promise<void> {
    for (const release of this.#snapshots) release();
    await this.#root.close();
  }

  /** Queues the writes for LMDB's own thread, which commits them together. */
  async #transact(write: () => void): Promise<void> {
    try {
      await this.#root.batch(write);
    } catch (error) {
      // The library reports the cause through a second promise.
      await (error as { commitError?: Promise<never> }).commitError;
      throw error;
    }
    this.#root.resetReadTxn();
  }
}

/** The size of one transaction of a restore, which blocks the event loop while it is queued. */
const maxGroupRows = 2_048;
const maxGroupBytes = 8 * 1024 * 1024;

async function* groupRows(
  batches: AsyncIterable<[string, Uint8Array][]>,
): AsyncGenerator<[string, Uint8Array][], void, void> {
  const group: [string, Uint8Array][] = [];
  let bytes = 0;
  for await (const batch of batches)
    for (const row of batch) {
      bytes += row[1].length;
      if (group.push(row) < maxGroupRows && bytes < maxGroupBytes) continue;
      yield group.splice(0);
      bytes = 0;
    }
  if (group.length > 0) yield group;
}

function createReader(
  rows: Rows,
  options: { transaction?: Transaction },
  assertOpen: () => void = () => undefined,
): EngineReader {
  return {
    get(key) {
      assertOpen();
      const value = rows.get(key, options);
      return value === undefined ? undefined : toPlainBytes(value);
    },
    *range(from, to, reverse) {
      assertOpen();
      if (from >= to) return;
      for (const { key, value } of rows.getRange({
        ...options,
        start: reverse ? to : from,
        reverse,
      })) {
        if (reverse ? key < from : key >= to) return;
        if (key < to) yield [key, toPlainBytes(value)];
        assertOpen();
      }
    },
  };
}

const toPlainBytes = ({ buffer, byteOffset, length }: Uint8Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, length);

import { readValue } from "../../../data/encoding/values.ts";
import type { Engine } from "../../../data/engine/engine.ts";
import { getMaxWriteBytes } from "../../../data/machine/entry.ts";
import { type Head, headKey, timeOffsetKey } from "../../../data/machine/store-machine.ts";
import { Overlay, toRowSource } from "../../../execution/executor/overlay.ts";
import {
  type ReadTransaction,
  Transaction,
  viewRows,
} from "../../../execution/executor/transaction.ts";

/** An engine on disk holds writes in memory until they are persisted. */
const maxBufferedBytes = 8 * 1024 * 1024;

/** Runs transactions on a private copy of a store, without a log. Its time stands still. */
export class StoreCopy {
  readonly #engine: Engine;
  readonly #maxBytes: number;
  readonly #now: number;
  #revision: number;
  #bufferedBytes = 0;

  /** @param copiedAt - When the rows were copied, in milliseconds since the epoch. */
  constructor(engine: Engine, copiedAt: number, maxEntryBytes: number) {
    const { time = 0, revision = 0 } = readValue<Head>(engine, headKey) ?? {};
    this.#engine = engine;
    this.#maxBytes = getMaxWriteBytes(maxEntryBytes);
    // The last entry of an idle store can be old, and at its time, expired rows would look live.
    // Use the time of the copy if that is later.
    this.#now = Math.max(time, copiedAt + (readValue<number>(engine, timeOffsetKey) ?? 0));
    this.#revision = revision;
  }

  /** Returns a view that is valid until the next transaction. */
  view(): ReadTransaction {
    return viewRows(this.#engine, this.#now, this.#revision);
  }

  /** Runs `work`, and applies its writes unless it throws. */
  async submit<T>(work: (tx: Transaction) => T): Promise<T> {
    const engine = this.#engine;
    const overlay = new Overlay(toRowSource(engine));
    const tx = new Transaction(overlay, this.#now, this.#revision + 1, this.#maxBytes);
    const result = work(tx);
    tx.close();
    this.#revision = tx.split().at(-1)?.revision ?? this.#revision;
    for (const { key, value } of tx.writes)
      if (value === undefined) engine.delete(key);
      else engine.put(key, value);
    this.#bufferedBytes += tx.bytes;
    if (this.#bufferedBytes < maxBufferedBytes) return result;
    this.#bufferedBytes = 0;
    // The argument is the checkpoint from which a node would restart. A copy needs none.
    await engine.persistence?.persist(new Uint8Array(0));
    return result;
  }
}

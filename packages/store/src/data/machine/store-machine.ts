import { concatBytes, describeCause, readU32, writeU32 } from "@octopii/common";
import {
  Rejection,
  type StateIntegrity,
  type StateMachine,
  type StatePersistence,
} from "@octopii/core";
import type { Logger, Scheduler } from "@octopii/interfaces";
import { encodeKey } from "../encoding/keys.js";
import { encodeValue, readValue } from "../encoding/values.js";
import type { Engine, EngineReader } from "../engine/engine.js";
import { type Catalog, catalogKey, decodeCatalog } from "./catalog.js";
import { CheckedRows, hashRow } from "./checked-rows.js";
import { measureChange } from "./data-size.js";
import { decodeEntry, type RequestSummary, type StoreEntry } from "./entry.js";
import { readSnapshot, writeSnapshot } from "./snapshot.js";

/**
 * The state that changes with every entry. It is kept in memory, and written to its row only before
 * the rows are copied, persisted or replaced. That row therefore differs between replicas.
 */
export interface Head {
  /** The last applied entry. */
  readonly id: string;
  readonly revision: number;
  readonly time: number;
  /** The size of the data, which the quota limits. */
  readonly dataBytes: number;
  readonly requests: RequestSummary;
  /** The change feed updates it while an entry is applied. */
  readonly history: HistorySummary;
}

/** The size limit of each table's history, and what each history contains. */
export interface HistorySummary {
  maxBytes: number;
  readonly tables: Map<string, { bytes: number; compactedRevision: number }>;
}

/** Called synchronously when the rows change. A listener throws only if reading a row does. */
export interface MachineListener {
  /** The entry's values are views of the log entry. Copy the ones that you keep. */
  onApplied(entry: StoreEntry, encoded: Uint8Array): void;
  onRestored(): void;
}

export const headKey: string = encodeKey("$head", 0);
const sealBytes = 8;
/** Unlike none, it makes core discard the stored checkpoint before it replaces the rows. */
const invalidCheckpoint = Uint8Array.of(0);
const createEmptyHead = (): Head => ({
  id: "",
  revision: 0,
  time: 0,
  dataBytes: 0,
  requests: [0, 0],
  history: { maxBytes: 0, tables: new Map() },
});

/** Whether the result of a proposal means that the predecessor check discarded the entry. */
export const isDiscarded = (result: Uint8Array): boolean => result[0] === 0;

/** The state machine of every store. It writes rows as bytes and runs no application code. */
export class StoreMachine implements StateMachine {
  readonly name: string;
  /** Read and write these, never the engine. */
  readonly rows: CheckedRows;
  readonly integrity: StateIntegrity;
  readonly persistence?: StatePersistence;
  readonly #scheduler: Scheduler;
  readonly #listeners = new Set<MachineListener>();
  #head = createEmptyHead();
  /** The head that the engine has, and its row. */
  #savedHead = this.#head;
  #headRow: Uint8Array | undefined;
  #isRestoring = false;
  /** Null until it is read, and again after a change. */
  #catalog: Catalog | null = null;

  /** @param storeName - The name of the store's definition. */
  constructor(storeName: string, engine: Engine, scheduler: Scheduler) {
    this.name = `store/${storeName}`;
    const rows = new CheckedRows(engine);
    this.rows = rows;
    this.integrity = {
      onDamage: (report) => {
        rows.onDamage = report;
      },
      scrub: () => rows.scrub(),
    };
    this.#scheduler = scheduler;
    const { persistence } = engine;
    if (persistence === undefined) return;
    this.persistence = {
      open: async (directory, logger) =>
        this.#resume(await persistence.open(directory, logger), logger),
      persist: (checkpoint) =>
        persistence.persist(checkpoint.length === 0 ? checkpoint : this.#seal(checkpoint)),
      close: () => {
        rows.isOpen = false;
        return persistence.close();
      },
    };
  }

  get head(): Head {
    // The engine replaces its rows at some point during a restore.
    if (!this.#isRestoring) return this.#head;
    return this.rows.readIfIntact(() => readHead(this.rows)) ?? this.#head;
  }

  /** The committed catalog. It is the same object until its row changes. */
  get catalog(): Catalog {
    if (this.#isRestoring) return decodeCatalog(this.rows.get(catalogKey));
    this.#catalog ??= decodeCatalog(this.rows.get(catalogKey));
    return this.#catalog;
  }

  /** Returns a function that removes the listener. */
  subscribe(listener: MachineListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  apply(command: Uint8Array): Uint8Array {
    const entry = parseEntry(command);
    return this.rows.applying(() => this.#applyEntry(entry, command));
  }

  #applyEntry(entry: StoreEntry, encoded: Uint8Array): Uint8Array {
    const { rows, head } = this;
    // The transactions read another state than this one, so their writes are invalid.
    if (entry.predecessor !== head.id) return Uint8Array.of(0);
    let { revision, dataBytes } = head;
    for (const transaction of entry.transactions) {
      revision = Math.max(revision, transaction.revision);
      for (const write of transaction.writes) {
        if (write.key === catalogKey) this.#catalog = null;
        dataBytes += measureChange(write, rows.write(write.key, write.value));
      }
    }
    const { id, requests } = entry;
    const time = Math.max(head.time, entry.time);
    this.#head = { id, revision, time, dataBytes, requests, history: head.history };
    for (const listener of this.#listeners) listener.onApplied(entry, encoded);
    return Uint8Array.of(1);
  }

  getDataBytes(): number {
    return this.head.dataBytes;
  }

  /** The leader has already rejected the commands that grow the data. */
  mayGrow(): boolean {
    return false;
  }

  /** Serves only as a read barrier. Query handlers read the engine after it. */
  query(): Uint8Array {
    return new Uint8Array(0);
  }

  digest(): string {
    const { head, rows } = this;
    const unsaved = hashRow(headKey, encodeValue(head)) - hashRow(headKey, this.#headRow);
    return `${head.id}/${head.revision}/${(rows.sum + unsaved) | 0}`;
  }

  snapshot(): AsyncIterable<Uint8Array> {
    this.#saveHead();
    return writeSnapshot(this.rows.snapshot(), this.#scheduler);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#saveHead();
    this.#isRestoring = true;
    this.#catalog = null;
    try {
      await this.rows.restore(readSnapshot(chunks, this.#scheduler));
    } finally {
      this.#isRestoring = false;
    }
    this.#loadHead();
  }

  reset(): Promise<void> {
    return this.restore(noChunks());
  }

  #saveHead(): void {
    if (this.#savedHead === this.#head) return;
    const row = encodeValue(this.#head);
    // It does not read the old row, so damage cannot make a checkpoint or a restore fail.
    this.rows.replace(headKey, this.#headRow, row);
    this.#savedHead = this.#head;
    this.#headRow = row;
  }

  #loadHead(): void {
    this.rows.applying(() => {
      this.#head = readHead(this.rows);
      this.#savedHead = this.#head;
      this.#headRow = this.rows.get(headKey);
      for (const listener of this.#listeners) listener.onRestored();
    });
  }

  /** Appends the sum of the rows, and the hash of the head, which ties the checkpoint to them. */
  #seal(checkpoint: Uint8Array): Uint8Array {
    this.#saveHead();
    const seal = new Uint8Array(sealBytes);
    writeU32(seal, 0, this.rows.sum);
    writeU32(seal, 4, hashRow(headKey, this.#headRow));
    return concatBytes([checkpoint, seal]);
  }

  /** Continues with the rows of an engine that has opened, and returns core's checkpoint. */
  #resume(stored: Uint8Array | null, logger: Logger | undefined): Uint8Array | null {
    const { rows } = this;
    this.#catalog = null;
    this.#head = createEmptyHead();
    this.#savedHead = this.#head;
    try {
      // Core replaces the rows unless it receives a valid checkpoint.
      if (stored === null || stored.length <= sealBytes) return stored;
      const sealAt = stored.length - sealBytes;
      rows.resume(readU32(stored, sealAt) | 0);
      if (hashRow(headKey, rows.get(headKey)) !== (readU32(stored, sealAt + 4) | 0))
        throw new Error("The rows do not belong to the checkpoint.");
      this.#loadHead();
      return stored.subarray(0, sealAt);
    } catch (error) {
      logger?.error({ error }, "The stored rows are damaged; rebuilding them");
      return invalidCheckpoint;
    } finally {
      rows.isOpen = true;
    }
  }
}

async function* noChunks(): AsyncGenerator<Uint8Array, void, void> {
  yield* [];
}

function readHead(reader: EngineReader): Head {
  return { ...createEmptyHead(), ...readValue<Head>(reader, headKey) };
}

function parseEntry(command: Uint8Array): StoreEntry {
  try {
    const entry = decodeEntry(command);
    if (entry.id === "" || entry.id === entry.predecessor) throw new RangeError("invalid id");
    return entry;
  } catch (error) {
    // The text of Node.js's own errors differs between versions, and so between replicas.
    const cause = Object(error).code === undefined ? describeCause(error) : "it is truncated";
    throw new Rejection(`The proposal is not a store entry: ${cause}. Call a command instead.`);
  }
}

import { concatBytes, describeCause, getErrorCode, readU32, writeU32 } from "@octopii/common";
import { Rejection, type StatePersistence } from "@octopii/core";
import type { EmbeddedStateMachine, StateIntegrity } from "@octopii/core/internal";
import type { Logger } from "@octopii/interfaces";
import { encodeKey } from "../encoding/keys.ts";
import {
  getStructureOwner,
  readStructures,
  type Structures,
  validateRows,
} from "../encoding/structures.ts";
import { encodeValue, readValue } from "../encoding/values.ts";
import { type Engine, noRows } from "../engine/engine.ts";
import { type Catalog, catalogKey, decodeCatalog } from "./catalog.ts";
import { CheckedRows, hashRow } from "./checked-rows.ts";
import { measureChange } from "./data-size.ts";
import {
  decodeEntry,
  encodeEntry,
  type RequestSummary,
  type StoreEntry,
  writesAny,
} from "./entry.ts";
import { readSnapshot, type SnapshotTime, type StoreSnapshot, writeSnapshot } from "./snapshot.ts";

const discardedResult = Uint8Array.of(0);
const appliedResult = Uint8Array.of(1);

/**
 * The store's metadata as of the last applied entry. Because it changes with every entry, it is
 * kept in memory, and written to the `$head` row only before a snapshot or a checkpoint.
 * Replicas do those at different times, so their `$head` rows differ.
 */
export interface Head {
  /** The ID of the last applied entry. */
  readonly id: string;
  readonly revision: number;
  /** The number of applied entries. Unlike the revision, it counts writes to system tables too. */
  readonly entries: number;
  readonly time: number;
  /** The size of the data, which the quota limits. */
  readonly dataBytes: number;
  readonly requests: RequestSummary;
  /** The change feed updates it while an entry is applied. */
  readonly history: HistorySummary;
}

/**
 * The size limit of each table's change history, and for each table the history's size and the last
 * revision that was evicted from it.
 */
export interface HistorySummary {
  maxBytes: number;
  readonly tables: Map<string, { bytes: number; compactedRevision: number }>;
}

/** Called synchronously when the rows change. Listeners may throw only errors from reading rows. */
export interface MachineListener {
  /** The entry's values are views of the log entry. Copy the ones that you keep. */
  onApplied(entry: StoreEntry, encoded: Uint8Array): void;
  onRestored?(): void;
}

export const headKey: string = encodeKey("$head", 0);
/** The row that holds the log time minus the store time. */
export const timeOffsetKey: string = encodeKey("$settings", "timeOffset");
const sealBytes = 8;
/**
 * Returned from `persistence.open()` if the stored rows are damaged. Null would mean that there is
 * no checkpoint. An invalid one makes core discard the stored checkpoint before it replaces the
 * rows, so that a crash in between cannot pair the old checkpoint with the new rows.
 */
const invalidCheckpoint = Uint8Array.of(0);
const createEmptyHead = (): Head => ({
  id: "",
  revision: 0,
  entries: 0,
  time: 0,
  dataBytes: 0,
  requests: [0, 0],
  history: { maxBytes: 0, tables: new Map() },
});

/** Whether the result of a proposal means that the predecessor check discarded the entry. */
export const isDiscarded = (result: Uint8Array): boolean => result[0] === 0;

/** The state machine of every store. It writes rows as bytes and runs no application code. */
export class StoreMachine implements EmbeddedStateMachine {
  readonly name: string;
  readonly copyCommands = false;
  /** The engine with corruption checks. Bypassing it for a write would invalidate its checksum. */
  readonly rows: CheckedRows;
  readonly integrity: StateIntegrity;
  readonly persistence?: StatePersistence;
  readonly revisions: NonNullable<EmbeddedStateMachine["revisions"]> = {
    getCurrent: () => this.head.revision,
    getTime: (command) => this.#getTime(command),
    truncate: (command, revision) => this.#truncate(command, revision),
  };
  readonly #time: SnapshotTime;
  readonly #listeners = new Set<MachineListener>();
  #head = createEmptyHead();
  /** The head that was last written to the engine. `#headRow` is its encoded form. */
  #savedHead = this.#head;
  #headRow: Uint8Array | undefined;
  /** These cache decoded rows, and are reset when those are written. */
  #catalog: Catalog | null = null;
  #timeOffsetMs: number | null = null;
  readonly #structures = new Map<string, Structures>();
  /**
   * False if the last snapshot had an invalid row. Every read then validates its rows. Refusing the
   * snapshot instead would let one row keep all others from being restored.
   */
  #isTrusted = true;

  /** @param storeName - The name of the store's definition. */
  constructor(storeName: string, engine: Engine, time: SnapshotTime) {
    this.name = `store/${storeName}`;
    const rows = new CheckedRows(engine);
    this.rows = rows;
    this.integrity = {
      onDamage: (report) => {
        rows.onDamage = report;
      },
      scrub: () => rows.scrub(),
    };
    this.#time = time;
    const { persistence } = engine;
    if (persistence === undefined) return;
    this.persistence = {
      concurrent: true,
      open: async (directory, logger) =>
        this.#verifyCheckpoint(await persistence.open(directory, logger), logger),
      persist: (checkpoint) =>
        persistence.persist(
          checkpoint.length === 0 || rows.isPartial ? new Uint8Array(0) : this.#seal(checkpoint),
        ),
      close: () => {
        rows.isOpen = false;
        return persistence.close();
      },
    };
  }

  get head(): Head {
    return this.#head;
  }

  /** The committed catalog. It is the same object until its row changes. */
  get catalog(): Catalog {
    this.#catalog ??= decodeCatalog(this.rows.get(catalogKey));
    return this.#catalog;
  }

  /** The log time minus the store time. */
  get timeOffsetMs(): number {
    this.#timeOffsetMs ??= readValue<number>(this.rows, timeOffsetKey) ?? 0;
    return this.#timeOffsetMs;
  }

  /** Returns the committed structures of a table. */
  getStructures(table: string): Structures {
    let structures = this.#structures.get(table);
    if (structures === undefined) {
      structures = readStructures(this.rows, table, this.#isTrusted);
      this.#structures.set(table, structures);
    }
    return structures;
  }

  /** Returns a function that removes the listener. */
  subscribe(listener: MachineListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Early stores had a shorter header, and then listed their releases in one row. */
  findOldFormat(command: Uint8Array): string | undefined {
    try {
      const releasesKey = encodeKey("$settings", "releases");
      return writesAny(decodeEntry(command), [releasesKey]) ? "b5d97591" : undefined;
    } catch {
      // A proposal with another first byte was never a store's entry. Every release rejects it.
      return command[0] === 1 ? "e242a475" : undefined;
    }
  }

  apply(command: Uint8Array): Uint8Array {
    const entry = parseEntry(command);
    return this.rows.applying(() => this.#applyEntry(entry, command));
  }

  #applyEntry(entry: StoreEntry, encoded: Uint8Array): Uint8Array {
    const { rows, head } = this;
    // The predecessor check. The leader computed these writes from a state that is not the current
    // one, for example because another leader's entry came first, so discard them.
    if (entry.predecessor !== head.id) return discardedResult;
    let { revision, dataBytes } = head;
    for (const transaction of entry.transactions) {
      revision = Math.max(revision, transaction.revision);
      for (const write of transaction.writes) {
        if (write.key[0] === "$") this.#resetCache(write.key);
        dataBytes += measureChange(write, rows.write(write.key, write.value));
      }
    }
    const { id, requests } = entry;
    const time = Math.max(head.time, entry.time);
    const entries = head.entries + 1;
    this.#head = { id, revision, entries, time, dataBytes, requests, history: head.history };
    for (const listener of this.#listeners) listener.onApplied(entry, encoded);
    return appliedResult;
  }

  #resetCache(key: string): void {
    if (key === catalogKey) this.#catalog = null;
    else if (key === timeOffsetKey) this.#timeOffsetMs = null;
    const table = getStructureOwner(key);
    if (table !== null) this.#structures.delete(table);
  }

  #resetCaches(): void {
    this.#catalog = null;
    this.#timeOffsetMs = null;
    this.#structures.clear();
  }

  /** Returns a store time. An entry that the predecessor check discards does not advance it. */
  #getTime(command: Uint8Array | undefined): number {
    const { head } = this;
    const entry = command && parseEntry(command);
    const time = Math.max(head.time, entry?.predecessor === head.id ? entry.time : 0);
    return time - this.timeOffsetMs;
  }

  #truncate(command: Uint8Array, revision: number): Uint8Array | null {
    const entry = parseEntry(command);
    const end = entry.transactions.findIndex((one) => one.revision > revision);
    // An entry that the predecessor check discards says nothing about the next revision.
    if (end < 0 || entry.predecessor !== this.head.id) return command;
    return end === 0
      ? null
      : encodeEntry({ ...entry, transactions: entry.transactions.slice(0, end) });
  }

  getDataBytes(): number {
    return this.head.dataBytes;
  }

  /** Exempts entries from core's quota check, because the executor checks each command itself. */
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

  snapshot(): StoreSnapshot {
    this.#saveHead();
    return writeSnapshot(this.rows.snapshot(), this.#time);
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isTrusted = true;
    const rows = validateRows(readSnapshot(chunks, this.#time), () => {
      this.#isTrusted = false;
    });
    return this.rows.restore(rows, () => this.#loadHead());
  }

  reset(): Promise<void> {
    return this.restore(noRows());
  }

  #saveHead(): void {
    if (this.#savedHead === this.#head) return;
    const row = encodeValue(this.#head);
    // Pass the cached row instead of reading it, so that this works even if the rows are damaged.
    this.rows.replace(headKey, this.#headRow, row);
    this.#savedHead = this.#head;
    this.#headRow = row;
  }

  #loadHead(): void {
    this.#resetCaches();
    this.rows.applying(() => {
      this.#head = { ...createEmptyHead(), ...readValue<Head>(this.rows, headKey) };
      this.#savedHead = this.#head;
      this.#headRow = this.rows.get(headKey);
      for (const listener of this.#listeners) listener.onRestored?.();
    });
  }

  /**
   * Appends the checksum of the rows and the hash of the head row to core's checkpoint. On the next
   * start, they verify that the stored rows belong to that checkpoint.
   */
  #seal(checkpoint: Uint8Array): Uint8Array {
    this.#saveHead();
    const seal = new Uint8Array(sealBytes);
    writeU32(seal, 0, this.rows.sum);
    writeU32(seal, 4, hashRow(headKey, this.#headRow));
    return concatBytes([checkpoint, seal]);
  }

  /**
   * Verifies a newly opened engine against the values that `#seal` appended, and loads the head.
   * Returns core's part of the checkpoint, or `invalidCheckpoint` if the rows do not match.
   */
  #verifyCheckpoint(stored: Uint8Array | null, logger: Logger | undefined): Uint8Array | null {
    const { rows } = this;
    this.#resetCaches();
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

function parseEntry(command: Uint8Array): StoreEntry {
  try {
    const entry = decodeEntry(command);
    if (entry.id === "" || entry.id === entry.predecessor) throw new RangeError("invalid id");
    return entry;
  } catch (error) {
    // Every replica must reject with the same message. Replace the message of a Node.js error, such
    // as a read out of bounds, because its text differs between versions.
    const cause = getErrorCode(error) === undefined ? describeCause(error) : "it is truncated";
    throw new Rejection(`The proposal is not a store entry: ${cause}. Call a command instead.`);
  }
}

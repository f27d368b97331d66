import type { FileRefsOwner, StateFiles } from "@octopii/core/internal";
import {
  defaultGraceMs,
  expectUploads,
  MissingUploadError,
} from "@octopii/machine-common/file-refs";
import { encodeKey } from "../../data/encoding/keys.ts";
import type { Write } from "../../data/encoding/rows.ts";
import { type EngineReader, peekRow } from "../../data/engine/engine.ts";
import type { CheckedRows } from "../../data/machine/checked-rows.ts";
import type { RowAccess } from "../../data/tables/row-access.ts";
import { StoreError } from "../../definition/errors.ts";
import { findDecodedRefs, findRowRefs } from "./find-row-refs.ts";
import { createEntryKeys, getEntryRef, hasEntry, visitEntries } from "./ref-entries.ts";
import { encodeEntryValue, RowFilter } from "./row-filter.ts";

/** A leader below this cluster version would write rows without their entries. */
const storeUploadsVersion = 4;
const entriesPerStep = 2_000;
const schemaKey = encodeKey("$settings", "schema");

/**
 * The system rows whose references keep a file: the inputs of jobs and timers, their other fields,
 * and the schema's row, which has a migration's cursor. Recorded results and the history are left
 * out. They would keep the file of a deleted row, and make commands accept its dead reference.
 */
const isSearched = (key: string): boolean =>
  /^\$(?:taskInputs|jobs|tasks)\0/.test(key) || key === schemaKey;
/**
 * These hold what has already happened, such as a job's result, so their writes cannot be refused.
 * A reference without a file gets no entry there, which keeps commands from storing it.
 */
const isUnchecked = (key: string): boolean => /^\$(?:jobs|tasks)\0/.test(key) || key === schemaKey;

/** How the writes of some work treat a reference without a file. */
export interface FileRule {
  readonly allowMissingFiles?: boolean | undefined;
  /**
   * Set for an operator's writes, which are checked and indexed even before the cluster's first
   * upload. An import into a new cluster would otherwise lose all its files without an error.
   */
  readonly isOperator?: boolean;
}

/** The part of a transaction that the index uses. */
export interface RefWriter extends RowAccess {
  readonly fileRule: FileRule;
  /** The references that this transaction has removed from a row, and may be moving to another. */
  removedRefs: Set<string> | undefined;
}

/** Supplies the changes of `$refs` that must accompany each write of a transaction. */
export interface RefIndexer {
  /**
   * @param rows - What `tx` reads, without its tracking of accesses.
   * @throws {StoreError} `FILE_NOT_FOUND` if the write adds a reference without a file.
   */
  listWrites(tx: RefWriter, rows: EngineReader, write: Write): Write[] | null;
}

/**
 * Maintains the index of the references to uploads, which core's `UploadCollector` reads instead of
 * the rows. Its entries are ordinary rows, so followers, snapshots and backups need no code for it.
 *
 * The collector must not delete the file of a reference that any applied entry adds. If that entry
 * was built before the sweep began, {@link settle} has made sure that it is in the scanned index.
 * If it was built later, {@link listWrites} has reported the reference, which spares the file, or
 * has refused it, because its delete had been proposed. Both happen in the turn in which the entry
 * is proposed. A later leader applies the delete before it runs a command.
 */
export class FileIndex implements StateFiles, RefIndexer {
  readonly clusterVersion: number = storeUploadsVersion;
  readonly graceMs: number;
  readonly settle: () => Promise<void>;
  /** Changes whenever an upload may have lost its last reference. */
  position = 0;
  owner: FileRefsOwner = { isUsable: () => true, hasHadUploads: () => false };
  /** Refuses what this index refuses, for a transaction that is never committed. */
  readonly dryRun: RefIndexer = {
    listWrites: (tx, rows, write) => this.#compare(tx, rows, write, false),
  };
  readonly #rows: CheckedRows;
  #filter = new RowFilter();

  /**
   * @param commit - Commits an empty transaction. After that, the predecessor check discards every
   *   earlier entry that has not been applied. Waiting for the executor's own entries would not do,
   *   because it forgets one after a timeout, while Raft may still commit it.
   */
  constructor(rows: CheckedRows, commit: () => Promise<void>, graceMs: number = defaultGraceMs) {
    this.#rows = rows;
    this.settle = commit;
    this.graceMs = graceMs;
  }

  /** A reference that moves between two steps gets a new entry, and so is reported to the owner. */
  *scan(visit: (ref: string) => boolean): Generator<void, void, void> {
    for (let from: string | null = ""; from !== null; yield)
      from = visitEntries(this.#rows, from, entriesPerStep, (key) => visit(getEntryRef(key)));
  }

  /** Call it when an entry has been applied whose writes went through {@link listWrites}. */
  onOwnEntry(): void {
    if (!this.#filter.isLoaded) this.#rows.readIfIntact(() => this.#filter.loadMore(this.#rows));
  }

  /** Call it when any other entry has been applied, or a snapshot has replaced the rows. */
  onOtherChange(): void {
    this.#filter = new RowFilter();
    this.position++;
  }

  listWrites(tx: RefWriter, rows: EngineReader, write: Write): Write[] | null {
    // References derive from a key that the first upload creates, so no earlier row has a file.
    const isInUse = !this.#filter.isEmpty || tx.fileRule.isOperator || this.owner.hasHadUploads();
    return isInUse ? this.#compare(tx, rows, write, true) : null;
  }

  #compare(tx: RefWriter, rows: EngineReader, write: Write, isReal: boolean): Write[] | null {
    const { key, value } = write;
    if (key[0] === "$" && !isSearched(key)) return null;
    const found = findRowRefs(key, value);
    if (found === null && !this.#filter.mayHave(key)) return null;
    const old = findRowRefs(key, peekRow(rows, key));
    if (isSameList(old, found)) return null;
    const [before, after] = [new Set(old), new Set(found)];
    const removed = [...before.difference(after)];
    const added = this.#admit(tx, rows, write, [...after.difference(before)]);
    if (!isReal) return null;
    const toKey = createEntryKeys(key);
    const entryValue = encodeEntryValue(key);
    if (added.length > 0) this.#filter.add(entryValue);
    for (const ref of added) this.owner.onStored?.(ref);
    if (removed.length > 0) this.position++;
    tx.removedRefs ??= new Set();
    if (!isUnchecked(key)) for (const ref of removed) tx.removedRefs.add(ref);
    return [
      ...removed.map((ref) => ({ key: toKey(ref), value: undefined })),
      ...added.map((ref) => ({ key: toKey(ref), value: entryValue })),
    ];
  }

  /** Returns those of a row's new references that get an entry. */
  #admit(tx: RefWriter, rows: EngineReader, { key, value }: Write, refs: string[]): string[] {
    const { isUsable, hasHadUploads } = this.owner;
    const isStored = (ref: string): boolean => tx.removedRefs?.has(ref) || hasEntry(rows, ref);
    if (isUnchecked(key)) return refs.filter((ref) => isUsable(ref) || isStored(ref));
    const { allowMissingFiles = false, isOperator } = tx.fileRule;
    const omitStored = (missing: readonly string[]): string[] => {
      const unknown = missing.filter((ref) => !isStored(ref));
      if (unknown.length === 0) return unknown;
      const whole = findDecodedRefs(tx, key, value as Uint8Array);
      return unknown.filter((ref) => whole.has(ref));
    };
    try {
      if (isOperator || hasHadUploads())
        expectUploads(refs, { allowMissingFiles, isUsable, omitStored });
    } catch (error) {
      if (!(error instanceof MissingUploadError)) throw error;
      throw new StoreError(error.code, error.message, { details: error.details });
    }
    return refs;
  }
}

const isSameList = (a: readonly string[] | null, b: readonly string[] | null): boolean =>
  a === null || b === null ? a === b : a.length === b.length && a.every((one, at) => one === b[at]);

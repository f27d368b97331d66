import { getErrorCode, getErrorMessage } from "@octopii/common";
import { createRevisionError, createUnavailableError } from "../../definition/errors.ts";
import { createUnknownError } from "../../execution/executor/handler-errors.ts";
import { ReleaseGate } from "../../schema/release-gate.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { checkResumeWindow } from "./expire-history.ts";
import {
  type ChangePage,
  type Commit,
  getFinalWrites,
  isAfter,
  maxPageBytes,
  measureChange,
  type Position,
  type RawChange,
  readChanges,
} from "./history.ts";
import { catchUpTimeoutMs, type FeedRequest, heartbeatMs } from "./messages.ts";
import { RangeIndex } from "./range-index.ts";

/** A watch on the node that serves it. */
export interface Subscription {
  readonly request: FeedRequest;
  /** Counts the bytes that all subscriptions of a session have buffered. */
  readonly memory: { bytes: number };
  /** Called when {@link Feed.read} has something to return. */
  readonly wake: () => void;
  /** Everything up to here has been read or buffered. It stands still while the watch is synced. */
  position: Position;
  /** The next page. */
  changes: RawChange[];
  bytes: number;
}

const maxSessionBytes = 16 * 1024 * 1024;

/**
 * Serves watches from this node's history. A watch that has read all of it is "synced", as in etcd:
 * applied entries then push their changes to it through an index of key ranges. Writes to other
 * keys neither wake a synced watch nor push its position out of the history. A watch that buffers
 * more than a page becomes unsynced, and reads the history again.
 */
export class Feed {
  readonly #parts: StoreParts;
  readonly #index = new RangeIndex<Subscription>();
  /** The synced watches, each with the function that removes it from the index. */
  readonly #synced = new Map<Subscription, () => void>();
  /** The revision up to which the synced watches have got their changes. */
  #revision = 0;
  /** When this node last had evidence that it is connected to a quorum. */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  #confirming: Promise<void> | null = null;
  #nextConfirmation: Promise<void> | null = null;
  #hasCaughtUp = false;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  /** The revision that the watches have reached unless they are {@link isBehind}. */
  get revision(): number {
    return this.#revision;
  }

  /** Passes the changes of an applied entry, by table, to the watches that they concern. */
  notify(tables: Iterable<readonly Commit[]>): void {
    if (!this.#index.isEmpty) {
      this.#confirmedAt = this.#parts.clock.now();
      for (const commits of tables) for (const commit of commits) this.#dispatch(commit);
    }
    this.#revision = this.#parts.machine.head.revision;
  }

  /** Unsyncs every watch, because the rows have changed without {@link notify}. */
  reset(): void {
    for (const subscription of this.#synced.keys())
      this.#unsync(subscription, this.#getPosition(subscription));
    this.#revision = this.#parts.machine.head.revision;
    this.#hasCaughtUp = false;
  }

  /** Whether {@link read} has something to return. */
  isBehind(subscription: Subscription): boolean {
    return subscription.changes.length > 0 || !this.#synced.has(subscription);
  }

  /**
   * Returns the next page, which may be empty.
   * @throws {StoreError} `REVISION_UNAVAILABLE`, or as {@link ReleaseGate.checkWatch}.
   */
  read(subscription: Subscription): ChangePage {
    const { machine, releaseGate, storeClock } = this.#parts;
    const { head, rows } = machine;
    const { revision } = head;
    const { request, changes, position } = subscription;
    if (changes.length > 0 || this.#synced.has(subscription)) {
      this.#clearBuffer(subscription);
      return { ...this.#getPosition(subscription), changes };
    }
    // A migration step unsyncs every watch, so each one reaches this check after a migration.
    releaseGate.checkWatch(request.release ?? {}, request.table, position.revision);
    // A node that is replaying its log may be behind the watch. Keep the position until then.
    const page =
      revision < position.revision
        ? { ...position, changes: [] }
        : readChanges(rows, request, position, head, (stored) => this.#expand(request, stored));
    if (request.isRecentOnly) checkResumeWindow(this.#parts, request.table, page, storeClock.now());
    subscription.position = { revision: page.revision, rowKey: page.rowKey };
    if (revision < page.revision || (revision === page.revision && page.rowKey === undefined)) {
      // The code units of a row key are below 0x100, so this range covers the whole prefix.
      const { prefix } = request;
      this.#synced.set(subscription, this.#index.add(prefix, `${prefix}\u0100`, subscription));
    }
    return page;
  }

  remove(subscription: Subscription): void {
    this.#synced.get(subscription)?.();
    this.#synced.delete(subscription);
    this.#clearBuffer(subscription);
  }

  /**
   * Returns the position at which a watch starts.
   * @throws {StoreError} `UNKNOWN_NAME`, `REVISION_UNAVAILABLE`, or `UNAVAILABLE` without a quorum.
   */
  async findStart({ table, after, release = {} }: FeedRequest): Promise<Position> {
    const { releaseGate, definition } = this.#parts;
    // A watch runs no handler, so old code can serve a new table.
    if (!(table in definition.tables) && !releaseGate.mayLackTables(release))
      throw createUnknownError("table", table);
    // A node that has just started, or is rebuilding its rows, may still be replaying its log.
    if (after === undefined && !this.#hasCaughtUp) await this.#confirm();
    if (after === undefined) {
      const revision = this.#parts.machine.head.revision;
      releaseGate.checkWatch(release, table, revision);
      return { revision };
    }
    if (after.revision > this.#parts.machine.head.revision) await this.catchUp();
    const currentRevision = this.#parts.machine.head.revision;
    if (after.revision <= currentRevision) return after;
    const problem = `Revision ${after.revision} does not exist: the store is at revision ${currentRevision}.`;
    throw createRevisionError(problem, { table, currentRevision });
  }

  /** @throws {StoreError} `UNAVAILABLE` unless the node has had a quorum in the last second. */
  async checkQuorum(): Promise<void> {
    if (this.#parts.clock.now() - this.#confirmedAt >= heartbeatMs) await this.#confirm();
  }

  /**
   * Resolves when this node has applied every entry that was committed before the call.
   * @throws {StoreError} `UNAVAILABLE` without a quorum.
   */
  catchUp(): Promise<void> {
    // Wait for a new confirmation: a running one may have started before the latest commit.
    this.#nextConfirmation ??= (this.#confirming ?? Promise.resolve())
      .finally(() => {
        this.#nextConfirmation = null;
      })
      .then(() => this.#confirm());
    return this.#nextConfirmation;
  }

  #dispatch({ revision, writes }: Commit): void {
    for (const [rowKey, value] of getFinalWrites(writes, "")) {
      let change: RawChange | undefined;
      for (const subscription of this.#index.find(rowKey)) {
        if (!isAfter(revision, rowKey, subscription.position)) continue;
        change ??= [revision, rowKey, value ? this.#expand(subscription.request, value) : null];
        this.#buffer(subscription, change);
      }
    }
  }

  #expand({ table }: FeedRequest, stored: Uint8Array): Uint8Array {
    return this.#parts.machine.getStructures(table).expand(stored);
  }

  #buffer(subscription: Subscription, change: RawChange): void {
    const { changes, memory } = subscription;
    const [revision, rowKey, value] = change;
    const bytes = measureChange(rowKey, value);
    const last = changes.at(-1);
    const isPageFull = last !== undefined && subscription.bytes + bytes > maxPageBytes;
    if (isPageFull || memory.bytes >= maxSessionBytes) {
      // The watch resumes from the history, after its last buffered change.
      const [lastRevision, lastKey] = last ?? [];
      const isMidRevision = lastRevision === revision;
      const position = isMidRevision ? { revision, rowKey: lastKey } : { revision: revision - 1 };
      const isResuming = !isMidRevision && subscription.position.revision === revision;
      this.#unsync(subscription, isResuming ? subscription.position : position);
      return;
    }
    changes.push(change);
    subscription.bytes += bytes;
    memory.bytes += bytes;
    subscription.wake();
  }

  #clearBuffer(subscription: Subscription): void {
    subscription.memory.bytes -= subscription.bytes;
    subscription.bytes = 0;
    subscription.changes = [];
  }

  #unsync(subscription: Subscription, position: Position): void {
    this.#synced.get(subscription)?.();
    this.#synced.delete(subscription);
    subscription.position = position;
    subscription.wake();
  }

  #getPosition(subscription: Subscription): Position {
    const { position } = subscription;
    const hasAdvanced = this.#synced.has(subscription) && this.#revision >= position.revision;
    return hasAdvanced ? { revision: this.#revision } : position;
  }

  #confirm(): Promise<void> {
    this.#confirming ??= this.#awaitBarrier().finally(() => {
      this.#confirming = null;
    });
    return this.#confirming;
  }

  async #awaitBarrier(): Promise<void> {
    try {
      await this.#parts.reads.barrier({ timeoutMs: catchUpTimeoutMs });
    } catch (cause) {
      if (getErrorCode(cause) === "OCTOPII_CLOSED") throw cause;
      const message = `The node cannot confirm that its change feed is current: ${getErrorMessage(cause)}`;
      throw createUnavailableError(message, { cause });
    }
    this.#confirmedAt = this.#parts.clock.now();
    this.#hasCaughtUp = true;
  }
}

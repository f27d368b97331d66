import { getErrorCode, getErrorMessage, onAbort } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { StoreError } from "../definition/errors.js";
import type { EngineReader } from "../engine/engine.js";
import { type ChangePage, type Position, readChanges } from "./history.js";

/** Selects the changes of a watch. */
export interface FeedRequest {
  readonly table: string;
  /** The start of the row keys. */
  readonly prefix: string;
  /** Default: the revision that this node has applied. */
  readonly after?: Position | undefined;
}

/** The dependencies of a {@link Feed}. */
export interface FeedDependencies {
  readonly engine: EngineReader;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Returns the last applied revision. */
  getRevision(): number;
  /** Resolves when this node has applied every entry that was committed before the call. */
  catchUp(timeoutMs: number): Promise<unknown>;
}

/** An idle feed sends an empty page this often. */
const heartbeatMs = 1_000;
/** Longer than an election. */
export const catchUpTimeoutMs = 3_000;

/** Serves watches from this node's history. It buffers nothing for them. */
export class Feed {
  readonly #dependencies: FeedDependencies;
  /** The idle watches of each table. */
  readonly #waiters = new Map<string, Set<() => void>>();
  /** When this node last had evidence that it is connected to a quorum. */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  #confirming: Promise<void> | null = null;
  #hasCaughtUp = false;

  constructor(dependencies: FeedDependencies) {
    this.#dependencies = dependencies;
  }

  /** Reports an applied entry and the tables that it changed, or without them a restore. */
  notify(tables: Iterable<string> = this.#waiters.keys()): void {
    if (this.#waiters.size === 0) return;
    this.#confirmedAt = this.#dependencies.clock.now();
    for (const table of tables) for (const wake of this.#waiters.get(table) ?? []) wake();
  }

  /**
   * Yields the changes, and an empty page with the current position while there are none.
   * @throws {StoreError} `REVISION_UNAVAILABLE`, or `UNAVAILABLE` if the node has no quorum.
   */
  async *read(request: FeedRequest, signal: AbortSignal): AsyncGenerator<ChangePage> {
    const { engine, clock, scheduler } = this.#dependencies;
    let position = await this.#findStart(request);
    let heartbeatAt = Number.NEGATIVE_INFINITY;
    while (!signal.aborted) {
      const revision = this.#dependencies.getRevision();
      // A node that rebuilds its state passes through old revisions.
      const page =
        revision < position.revision
          ? { ...position, changes: [] }
          : readChanges(engine, request, position, revision);
      position = { revision: page.revision, rowKey: page.rowKey };
      const isAtEnd = page.revision >= revision && page.rowKey === undefined;
      const isEmpty = page.changes.length === 0;
      if (!isEmpty || clock.now() >= heartbeatAt) {
        // An empty page claims that nothing has changed, which a partitioned node cannot know.
        if (isEmpty && clock.now() - this.#confirmedAt >= heartbeatMs) await this.#confirm();
        heartbeatAt = clock.now() + heartbeatMs;
        yield page;
      } else if (isAtEnd || revision < position.revision)
        await this.#wait(request.table, Math.ceil(heartbeatAt - clock.now()), signal);
      if (!isAtEnd) await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
    }
  }

  async #findStart({ table, after }: FeedRequest): Promise<Position> {
    // A node that has just started may still be replaying its log.
    if (after === undefined && !this.#hasCaughtUp) await this.#confirm();
    if (after === undefined) return { revision: this.#dependencies.getRevision() };
    // A shared confirmation may have started before the revision was committed.
    if (after.revision > this.#dependencies.getRevision()) await this.#catchUp();
    const currentRevision = this.#dependencies.getRevision();
    if (after.revision <= currentRevision) return after;
    const message = `Revision ${after.revision} does not exist: the store is at revision ${currentRevision}. Read the table again and watch from the revision of that read.`;
    const details = { table, currentRevision };
    throw new StoreError("OCTOPII_STORE_REVISION_UNAVAILABLE", message, { details });
  }

  #confirm(): Promise<void> {
    this.#confirming ??= this.#catchUp().finally(() => {
      this.#confirming = null;
    });
    return this.#confirming;
  }

  async #catchUp(): Promise<void> {
    try {
      await this.#dependencies.catchUp(catchUpTimeoutMs);
    } catch (cause) {
      if (getErrorCode(cause) === "OCTOPII_CLOSED") throw cause;
      const message = `The node cannot confirm that its change feed is current: ${getErrorMessage(cause)}`;
      throw new StoreError("OCTOPII_UNAVAILABLE", message, { cause });
    }
    this.#confirmedAt = this.#dependencies.clock.now();
    this.#hasCaughtUp = true;
  }

  #wait(table: string, delayMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const waiters = this.#waiters.get(table) ?? new Set();
      const wake = (): void => {
        timer.cancel();
        stopListening();
        if (waiters.delete(wake) && waiters.size === 0) this.#waiters.delete(table);
        resolve();
      };
      const timer = this.#dependencies.scheduler.setTimer(delayMs, wake);
      const stopListening = onAbort(signal, wake);
      this.#waiters.set(table, waiters.add(wake));
    });
  }
}

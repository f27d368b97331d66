import { isDeepStrictEqual } from "node:util";
import { describeCause, RangeIndex } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { asBuffer } from "../../data/encoding/rows.js";
import { decodeValue, encodeValue } from "../../data/encoding/values.js";
import { type Catalog, catalogKey } from "../../data/machine/catalog.js";
import { type StoreEntry, writesAny } from "../../data/machine/entry.js";
import { isExpiryBacklog, isIndexBuilding, StoreError } from "../../definition/errors.js";
import type { ReadTransaction } from "../../execution/executor/transaction.js";
import type { StoreParts } from "../../schema/store-parts.js";
import { schemaKey } from "../../schema/stored-schema.js";
import type { LiveRequest, RawResult } from "./messages.js";
import { createEmptyReads, type ReadDependencies, ReadSet } from "./read-set.js";

/** The dependencies of {@link LiveQueryRunner}. */
interface LiveQueryDependencies
  extends Pick<
    StoreParts,
    "machine" | "reads" | "handlers" | "releaseGate" | "clock" | "scheduler" | "logFailure"
  > {
  readonly maxResultBytes: number;
  /** The limit of the memory that all subscriptions of the node hold. */
  readonly maxTotalBytes: number;
}

/** One caller's interest in a query. */
export interface LiveSubscription {
  readonly query: SharedQuery;
  readonly request: LiveRequest;
  /** Called when {@link LiveQueryRunner.read} has something to return. */
  readonly wake: () => void;
  /** `new` until a run that started after the subscription has ended. */
  state: "new" | "unread" | "read";
}

/** The subscriptions that have the same name and input. */
interface SharedQuery {
  readonly id: string;
  readonly name: string;
  readonly input: Uint8Array;
  readonly subscriptions: Set<LiveSubscription>;
  /** For each range that the last run read, the function that removes it from the index. */
  ranges: Map<string, () => void>;
  /** The single keys that the last run read. Each is in the index. */
  keys: Set<string>;
  /** The tables that the last run looked up in the catalog. Null while it waits for an index. */
  tables: Set<string> | null;
  revision: number;
  outcome: { readonly result: Uint8Array } | { readonly error: unknown } | null;
  /** The memory of the last result and its ranges. */
  bytes: number;
}

/** The result of one run of a query, and what would change it. */
interface Run extends RawResult {
  readonly recorded: ReadDependencies;
  readonly validUntil: number;
}

/** After running queries for this long, the node rests as long, so they take half of its time. */
const maxBusyMs = 5;
/** How often results that depend on the time are checked. */
const tickMs = 1_000;
/** Roughly the memory of the objects for one subscription or one range. */
const overheadBytes = 256;
/** Roughly the memory for one key, besides its bytes. */
const keyOverheadBytes = 128;
/** These rows affect a query without being read by it. */
const globalKeys = [schemaKey];

const isBuiltIn = ({ name }: SharedQuery): boolean => name[0] === "$";

/** Runs each distinct live query of a node again when a row that it has read changes. */
export class LiveQueryRunner {
  readonly #dependencies: LiveQueryDependencies;
  readonly #queries = new Map<string, SharedQuery>();
  readonly #index = new RangeIndex<SharedQuery | [query: SharedQuery, rangeId: string]>();
  /** The catalog of the last run, or of a later entry. */
  #catalog: Catalog | undefined;
  /** The queries that must run, in the order of their turns. */
  readonly #stale = new Set<SharedQuery>();
  /** The queries without subscriptions whose ranges are still in the index. */
  readonly #ended: SharedQuery[] = [];
  /** The log time at which a result ends without any write, for the queries that have one. */
  readonly #deadlines = new Map<SharedQuery, number>();
  #ticker: Timer | null = null;
  #isScheduled = false;
  /** The monotonic time at which the node will have rested as long as it has run queries. */
  #restedAt = -Infinity;
  #bytes = 0;

  constructor(dependencies: LiveQueryDependencies) {
    this.#dependencies = dependencies;
    dependencies.machine.subscribe({
      onApplied: (entry) => this.#queries.size > 0 && this.#onApplied(entry),
      onRestored: () => this.#onGlobalChange(),
    });
  }

  /**
   * Starts a subscription, whose first result reads the rows that this node has applied by now.
   * @throws `BUSY` at the limit of the memory, or as {@link read}.
   */
  add(request: LiveRequest, wake: () => void): LiveSubscription {
    const { name, input } = request;
    this.#checkCaller(request);
    this.#reserve(measureRequest(request));
    const id = `${name}\u0100${asBuffer(input).toString("latin1")}`;
    const query: SharedQuery = this.#queries.get(id) ?? {
      id,
      name,
      input,
      subscriptions: new Set(),
      ranges: new Map(),
      keys: new Set(),
      tables: null,
      revision: 0,
      outcome: null,
      bytes: 0,
    };
    const subscription: LiveSubscription = { query, request, wake, state: "new" };
    this.#queries.set(id, query);
    query.subscriptions.add(subscription);
    this.#markStale(query);
    return subscription;
  }

  remove(subscription: LiveSubscription): void {
    const { query } = subscription;
    if (!query.subscriptions.delete(subscription)) return;
    this.#bytes -= measureRequest(subscription.request);
    if (query.subscriptions.size > 0) return;
    this.#bytes -= query.bytes;
    this.#queries.delete(query.id);
    this.#stale.delete(query);
    this.#deadlines.delete(query);
    this.#updateTicker();
    // Remove the ranges in later turns, because a disconnect can end thousands of queries at once.
    this.#ended.push(query);
    this.#schedule();
  }

  /**
   * Returns the newest result.
   * @throws the query's error, or `UNAVAILABLE` if the caller needs another node.
   */
  read(subscription: LiveSubscription): RawResult {
    const { request, query } = subscription;
    const { revision, outcome } = query;
    this.#checkCaller(request);
    subscription.state = "read";
    if (outcome === null || "error" in outcome) throw outcome?.error;
    if (revision < (request.after?.revision ?? 0)) throw createBehindError();
    return { revision, result: outcome.result };
  }

  #reserve(bytes: number): void {
    const { maxTotalBytes } = this.#dependencies;
    if (this.#bytes + bytes > maxTotalBytes) {
      const message = `The inputs, results and read keys of this node's live queries would exceed ${maxTotalBytes} bytes. End some, or read fewer rows.`;
      throw new StoreError("OCTOPII_BUSY", message);
    }
    this.#bytes += bytes;
  }

  #checkCaller({ release = {} }: Pick<LiveRequest, "release">): void {
    if (this.#dependencies.releaseGate.canQuery(release)) return;
    const message = "This node's code cannot run the live query. Finish the deploy.";
    throw new StoreError("OCTOPII_UNAVAILABLE", message);
  }

  #onApplied(entry: StoreEntry): void {
    if (writesAny(entry, globalKeys)) return this.#onGlobalChange();
    if (writesAny(entry, [catalogKey])) this.#onCatalogChange();
    for (const { writes } of entry.transactions)
      for (const { key } of writes)
        for (const reader of this.#index.find(key))
          if (Array.isArray(reader)) this.#onRangeWrite(...reader);
          else this.#onKeyWrite(reader, key);
  }

  /**
   * Marks a query stale. If it already is, removes the written range from the index until the query
   * reruns, so that further writes to the range cost nothing.
   */
  #onRangeWrite(query: SharedQuery, rangeId: string): void {
    if (!this.#stale.has(query)) return this.#markStale(query);
    query.ranges.get(rangeId)?.();
    query.ranges.delete(rangeId);
  }

  #onKeyWrite(query: SharedQuery, key: string): void {
    if (!this.#stale.has(query)) return this.#markStale(query);
    this.#index.deleteKey(key, query);
    query.keys.delete(key);
  }

  /** Reruns the queries of the tables whose indexes or TTLs have changed. */
  #onCatalogChange(): void {
    const [before, after] = [this.#catalog?.tables, this.#dependencies.machine.catalog];
    this.#catalog = after;
    const changed = [...(before?.keys() ?? []), ...after.tables.keys()].filter(
      (name) => !isDeepStrictEqual(before?.get(name), after.tables.get(name)),
    );
    for (const query of this.#queries.values())
      if (query.tables === null || changed.some((name) => query.tables?.has(name)))
        this.#markStale(query);
  }

  /**
   * Reruns every query and resends its result, so that each caller's release is checked again.
   * Callers drop unchanged results.
   */
  #onGlobalChange(): void {
    for (const query of this.#queries.values()) {
      for (const subscription of query.subscriptions) subscription.state = "new";
      this.#markStale(query);
    }
  }

  #markStale(query: SharedQuery): void {
    if (query.subscriptions.size === 0) return;
    this.#stale.add(query);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#dependencies.scheduler.nextTurn(() => this.#runTurn());
  }

  #runTurn(): void {
    const { clock, scheduler } = this.#dependencies;
    const startedAt = clock.now();
    const isOver = (): boolean => clock.now() - startedAt >= maxBusyMs;
    while (this.#ended.length > 0 && !isOver())
      this.#track(this.#ended.pop() as SharedQuery, null, Infinity);
    if (this.#stale.size > 0) this.#runStale(isOver);
    const now = clock.now();
    // Carry the owed rest over to the next turn, because every write can cause a short turn.
    this.#restedAt = Math.max(this.#restedAt, startedAt) + 2 * (now - startedAt);
    const restMs = this.#restedAt - now;
    this.#isScheduled = restMs >= maxBusyMs || this.#stale.size + this.#ended.length > 0;
    if (this.#isScheduled) scheduler.setTimer(restMs, () => this.#runTurn());
  }

  #runStale(isOver: () => boolean): void {
    // Run built-in queries without the guard. They cannot loop, and a pause of the process could
    // exceed the guard's time limit and fail them.
    for (const query of this.#stale) {
      if (!isBuiltIn(query)) break;
      this.#finish(query, this.#execute(query));
      if (this.#stale.size === 0 || isOver()) return;
    }
    const runs = new Map<SharedQuery, Run | { readonly error: unknown } | null>();
    let timeout: StoreError | undefined;
    try {
      // One write reruns a query on several nodes, so a handler that loops would stop them all.
      this.#dependencies.handlers.guardQueries(() => {
        for (const query of this.#stale) {
          if (isBuiltIn(query)) continue;
          runs.set(query, null);
          runs.set(query, this.#execute(query));
          if (isOver()) break;
        }
      });
    } catch (cause) {
      const message = `The live query did not return: ${describeCause(cause)}. Check it for an endless loop.`;
      timeout = new StoreError("OCTOPII_STORE_HANDLER_FAILED", message, { cause });
    }
    for (const [query, run] of runs) this.#finish(query, run ?? { error: timeout });
  }

  #finish(query: SharedQuery, run: Run | { readonly error: unknown }): void {
    const previous = query.outcome;
    this.#stale.delete(query);
    let outcome: SharedQuery["outcome"];
    try {
      if ("error" in run) throw run.error;
      const { result, recorded } = run;
      const bytes = result.length + measureReads(recorded);
      this.#reserve(bytes - query.bytes);
      this.#track(query, recorded, run.validUntil);
      outcome = { result };
      query.bytes = bytes;
      query.revision = run.revision;
    } catch (error) {
      // Wait for the build. Its end changes the catalog, which reruns the query.
      if (isIndexBuilding(error)) return this.#track(query, null, Infinity);
      if (isExpiryBacklog(error)) return this.#track(query, null, 0);
      outcome = { error: this.#dependencies.logFailure(error, `queries.${query.name}`) };
    }
    query.outcome = outcome;
    const isSame =
      previous !== null &&
      "result" in previous &&
      "result" in outcome &&
      Buffer.compare(previous.result, outcome.result) === 0;
    for (const subscription of query.subscriptions) {
      if (isSame && subscription.state !== "new") continue;
      subscription.state = "unread";
      subscription.wake();
    }
  }

  #execute({ name, input, revision }: SharedQuery): Run | { readonly error: unknown } {
    const { machine, reads, handlers, releaseGate, maxResultBytes } = this.#dependencies;
    const rows = new ReadSet(machine.rows);
    const run = (view: ReadTransaction): Run => {
      // A node that rebuilds its rows passes through old revisions.
      if (view.revision < revision) throw createBehindError();
      const value = handlers.runQuery(view, name, decodeValue(input), () => {
        view.validUntil = 0;
      });
      // A view would keep the encoder's whole buffer alive.
      const result = encodeValue(value, "The result").slice();
      if (result.length <= maxResultBytes)
        return {
          result,
          revision: view.revision,
          recorded: rows.recorded,
          validUntil: view.validUntil,
        };
      const message = `The result of ${name} is ${result.length} bytes, which exceeds maxEntryBytes (${maxResultBytes}). Read it in pages.`;
      throw new StoreError("OCTOPII_TOO_LARGE", message);
    };
    try {
      this.#checkCaller(releaseGate);
      this.#catalog = machine.catalog;
      const getStructures = (table: string) => machine.getStructures(table);
      return reads.read(run, { rows, catalog: rows.observe(this.#catalog), getStructures });
    } catch (error) {
      return { error };
    }
  }

  /** Replaces what makes a query stale: a write to what it read, or the log time `deadline`. */
  #track(query: SharedQuery, recorded: ReadDependencies | null, deadline: number): void {
    const { keys, ranges } = recorded ?? createEmptyReads();
    for (const key of keys) if (!query.keys.has(key)) this.#index.addKey(key, query);
    for (const key of query.keys) if (!keys.has(key)) this.#index.deleteKey(key, query);
    query.keys = keys;
    query.tables = recorded?.tables ?? null;
    const tracked = new Map<string, () => void>();
    for (const [from, to] of ranges) {
      // The code units of a row key are below 0x100, so the separator is unambiguous.
      const id = `${from}\u0100${to}`;
      if (!tracked.has(id))
        tracked.set(id, query.ranges.get(id) ?? this.#index.add(from, to, [query, id]));
    }
    for (const [id, remove] of query.ranges) if (!tracked.has(id)) remove();
    query.ranges = tracked;
    if (deadline < Infinity) this.#deadlines.set(query, deadline);
    else this.#deadlines.delete(query);
    this.#updateTicker();
  }

  #updateTicker(): void {
    if (this.#deadlines.size === 0) {
      this.#ticker?.cancel();
      this.#ticker = null;
    } else this.#ticker ??= this.#dependencies.scheduler.setTimer(tickMs, () => this.#tick());
  }

  /**
   * Reruns the queries whose result has expired. Deleting an expired row usually causes the rerun
   * sooner, but the leader may be behind with its deletions.
   */
  #tick(): void {
    const now = this.#dependencies.reads.readIfIntact((view) => view.now) ?? Infinity;
    for (const [query, deadline] of this.#deadlines) if (deadline <= now) this.#markStale(query);
    this.#ticker = null;
    this.#updateTicker();
  }
}

// The lengths count twice, because each input, key and range also has a copy in a map.
const measureRequest = ({ name, input }: LiveRequest): number =>
  overheadBytes + 2 * (name.length + input.length);

function measureReads({ keys, ranges }: ReadDependencies): number {
  let bytes = 0;
  for (const key of keys) bytes += keyOverheadBytes + 2 * key.length;
  for (const [from, to] of ranges) bytes += overheadBytes + 2 * (from.length + to.length);
  return bytes;
}

const createBehindError = (): StoreError =>
  new StoreError("OCTOPII_UNAVAILABLE", "This node is behind the live query's last result.");

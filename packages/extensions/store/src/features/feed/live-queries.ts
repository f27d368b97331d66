import { isDeepStrictEqual } from "node:util";
import { describeCause } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { type LiveBudget, watchAsyncContext } from "@octopii/machine-common";
import { asBuffer } from "../../data/encoding/rows.ts";
import { type Catalog, catalogKey } from "../../data/machine/catalog.ts";
import { type StoreEntry, writesAny } from "../../data/machine/entry.ts";
import { createHandlerError, mustWait, StoreError } from "../../definition/errors.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { schemaKey } from "../../schema/stored-schema.ts";
import { GroupCaller, LiveGroup } from "./live-group.ts";
import type { LiveRequest, RawResult } from "./messages.ts";
import { RangeIndex } from "./range-index.ts";
import type { ReadSet } from "./read-set.ts";
import {
  checkRelease,
  createBehindError,
  type LiveSubscription,
  measureReads,
  measureRequest,
  type Outcome,
  type RunOutcome,
  runLiveQuery,
  SharedQuery,
} from "./shared-query.ts";

/** A group's outcomes, for the session that sends them. */
interface GroupSubscription {
  hasUnread(): boolean;
  /** @throws `UNAVAILABLE` if the caller needs another node. */
  read(): { readonly revision: number; readonly outcomes: [index: number, Outcome][] };
  close(): void;
}

/** After running queries for this long, the node rests as long, so they take half of its time. */
const maxBusyMs = 5;
/** How often results that depend on the time are checked. */
const tickMs = 1_000;
/** The time per tick for reruns of queries whose rows have not changed. */
const refreshBudgetMs = tickMs / 40;
/** Roughly the time that a rerun takes outside its handler, for the query and for each group. */
const refreshOverheadMs = 0.01;
/** A new subscriber gets no older result, because a query may read `Date.now()` untracked. */
const maxResultAgeMs = 1_000;
/** The limit on the memory of the idle queries. */
const maxIdleBytes = 32 * 1024 * 1024;
/** These rows affect a query without being read by it. */
const globalKeys = [schemaKey];

const isBuiltIn = ({ name }: SharedQuery): boolean => name[0] === "$";
const isUnused = (query: SharedQuery): boolean =>
  query.subscriptions.size + query.members.size === 0;

/** Runs each distinct live query of a node again when a row that it has read changes. */
export class LiveQueryRunner {
  readonly #parts: StoreParts;
  readonly #maxTotalBytes: number;
  readonly #queries = new Map<string, SharedQuery>();
  readonly #index = new RangeIndex<SharedQuery | [query: SharedQuery, rangeId: string]>();
  /** The catalog of the last run, or of a later entry. */
  #catalog: Catalog | undefined;
  /** The stale queries with subscriptions and the callers with stale groups, in turns. */
  readonly #due = new Set<SharedQuery | GroupCaller>();
  readonly #callers = new Map<string, GroupCaller>();
  /**
   * The current results that no group uses any more, with the time since when. A browser replaces
   * its group to add a query, which must not rerun the others.
   */
  readonly #idle = new Map<SharedQuery, number>();
  #idleBytes = 0;
  /** The queries without subscriptions whose ranges are still in the index. */
  readonly #ended: SharedQuery[] = [];
  /** The log time at which a result ends without any write, for the queries that have one. */
  readonly #deadlines = new Map<SharedQuery, number>();
  #ticker: Timer | null = null;
  /** Continues where the last tick's budget ended. It sees later changes of the map. */
  #refreshOrder = this.#queries.values();
  /** Negative while later ticks pay for a slow query. */
  #refreshCreditMs = 0;
  #isScheduled = false;
  /** The monotonic time at which the node will have rested as long as it has run queries. */
  #restedAt = -Infinity;
  #bytes = 0;

  /** @param maxTotalBytes - The limit of the memory that all subscriptions of the node hold. */
  constructor(parts: StoreParts, maxTotalBytes: number) {
    this.#parts = parts;
    this.#maxTotalBytes = maxTotalBytes;
    parts.machine.subscribe({
      onApplied: (entry) => this.#queries.size > 0 && this.#onApplied(entry),
      onRestored: () => this.#onGlobalChange(),
    });
  }

  /**
   * Starts a subscription, whose first result reads the rows that this node has applied by now.
   * @throws `BUSY` at the limit of the memory, or as {@link read}.
   */
  add(request: LiveRequest, wake: () => void): LiveSubscription {
    checkRelease(this.#parts, request);
    this.#reserve(measureRequest(request));
    const query = this.#acquire(request);
    const subscription: LiveSubscription = { query, request, wake, state: "new" };
    query.subscriptions.add(subscription);
    this.#markStale(query);
    return subscription;
  }

  remove(subscription: LiveSubscription): void {
    const { query } = subscription;
    if (!query.subscriptions.delete(subscription)) return;
    this.#bytes -= measureRequest(subscription.request);
    if (isUnused(query)) this.#end(query);
  }

  /** Like {@link add}, for queries that advance together. They share a `release` and an `after`. */
  addGroup(
    requests: readonly LiveRequest[],
    budget: LiveBudget,
    wake: () => void,
  ): GroupSubscription {
    const { clock, machine } = this.#parts;
    const first = requests[0] as LiveRequest;
    const requestBytes = requests.reduce((sum, request) => sum + measureRequest(request), 0);
    checkRelease(this.#parts, first);
    this.#reserve(requestBytes);
    const group = new LiveGroup(this.#getCaller(budget), machine.head.revision, {
      clock,
      wake,
      release: (query) => this.#release(query),
    });
    const queries = requests.map((request) => this.#acquire(request));
    for (const query of queries) if (!this.#isReusable(query)) this.#markStale(query);
    group.start(queries, clock.now() - maxResultAgeMs);
    return {
      hasUnread: () => group.unread.size > 0,
      read: () => {
        const { revision, unread } = group;
        checkRelease(this.#parts, first);
        if (revision < (first.after?.revision ?? 0)) throw createBehindError();
        const outcomes = [...unread];
        unread.clear();
        return { revision, outcomes };
      },
      close: () => {
        group.close();
        this.#bytes -= requestBytes;
      },
    };
  }

  /**
   * Returns the newest result.
   * @throws the query's error, or `UNAVAILABLE` if the caller needs another node.
   */
  read(subscription: LiveSubscription): RawResult {
    const { request, query } = subscription;
    const { revision, outcome } = query;
    checkRelease(this.#parts, request);
    subscription.state = "read";
    if (outcome === null || "error" in outcome) throw outcome?.error;
    if (revision < (request.after?.revision ?? 0)) throw createBehindError();
    return { revision, result: outcome.result };
  }

  #getCaller({ caller: id, maxBytes }: LiveBudget): GroupCaller {
    const caller: GroupCaller =
      this.#callers.get(id) ??
      new GroupCaller(maxBytes, {
        scheduler: this.#parts.scheduler,
        enqueue: () => this.#enqueue(caller),
        forget: () => this.#callers.delete(id),
      });
    this.#callers.set(id, caller);
    return caller;
  }

  #acquire(request: LiveRequest): SharedQuery {
    const id = `${request.name}\u0100${asBuffer(request.input).toString("latin1")}`;
    const query = this.#queries.getOrInsertComputed(id, () => new SharedQuery(id, request));
    this.#endIdle(query);
    this.#updateTicker();
    return query;
  }

  /** Whether a new run would repeat the query's result. */
  #isReusable(query: SharedQuery): boolean {
    const { isStale, outcome, tables } = query;
    if (isStale || tables === null || outcome === null || "error" in outcome) return false;
    return (this.#deadlines.get(query) ?? Infinity) > this.#readTime();
  }

  #release(query: SharedQuery): void {
    if (!isUnused(query)) return;
    const idleBytes = this.#idleBytes + measureRequest(query) + query.bytes;
    if (query.isStale || idleBytes > maxIdleBytes) return this.#end(query);
    this.#idleBytes = idleBytes;
    this.#idle.set(query, this.#parts.clock.now());
    this.#updateTicker();
  }

  #endIdle(query: SharedQuery): void {
    if (this.#idle.delete(query)) this.#idleBytes -= measureRequest(query) + query.bytes;
  }

  #end(query: SharedQuery): void {
    this.#endIdle(query);
    this.#bytes -= query.bytes;
    this.#queries.delete(query.id);
    this.#due.delete(query);
    this.#deadlines.delete(query);
    this.#updateTicker();
    // Remove the ranges in later turns, because a disconnect can end thousands of queries at once.
    this.#ended.push(query);
    this.#schedule();
  }

  #reserve(bytes: number): void {
    if (this.#bytes + bytes > this.#maxTotalBytes) {
      const message = `The inputs, results and read keys of this node's live queries would exceed ${this.#maxTotalBytes} bytes. End some, or read fewer rows.`;
      throw new StoreError("OCTOPII_BUSY", message);
    }
    this.#bytes += bytes;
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
    if (!query.isStale) return this.#markStale(query);
    query.ranges.get(rangeId)?.();
    query.ranges.delete(rangeId);
  }

  #onKeyWrite(query: SharedQuery, key: string): void {
    if (!query.isStale) return this.#markStale(query);
    this.#index.deleteKey(key, query);
    query.keys.delete(key);
  }

  /** Reruns the queries of the tables whose indexes or TTLs have changed. */
  #onCatalogChange(): void {
    const [before, after] = [this.#catalog?.tables, this.#parts.machine.catalog];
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
      query.mustResend = true;
      this.#markStale(query);
    }
  }

  #markStale(query: SharedQuery, isRefresh = false): void {
    if (!query.isStale) for (const member of query.members) member.onStale(isRefresh);
    query.isStale = true;
    if (query.subscriptions.size > 0) this.#enqueue(query);
  }

  #enqueue(due: SharedQuery | GroupCaller): void {
    this.#due.add(due);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.scheduler.nextTurn(() => this.#runTurn());
  }

  #runTurn(): void {
    const { clock, scheduler } = this.#parts;
    const startedAt = clock.now();
    const isOver = (): boolean => clock.now() - startedAt >= maxBusyMs;
    while (this.#ended.length > 0 && !isOver())
      this.#track(this.#ended.pop() as SharedQuery, null, Infinity);
    if (this.#due.size > 0) this.#runStale(isOver);
    const now = clock.now();
    // Rest for as long as the queries ran. Every write can cause a turn that is too short for a
    // rest of its own, so add up the rests across turns.
    this.#restedAt = Math.max(this.#restedAt, startedAt) + 2 * (now - startedAt);
    const restMs = this.#restedAt - now;
    this.#isScheduled = restMs >= maxBusyMs || this.#due.size + this.#ended.length > 0;
    if (this.#isScheduled) scheduler.setTimer(restMs, () => this.#runTurn());
  }

  #runStale(isOver: () => boolean): void {
    // Run built-in queries without the guard. They cannot loop, and a pause of the process could
    // exceed the guard's time limit and fail them.
    for (const due of this.#due) {
      if ("waiting" in due || !isBuiltIn(due)) break;
      this.#finish(due, this.#execute(due));
      if (this.#due.size === 0 || isOver()) return;
    }
    const runs = new Map<SharedQuery, RunOutcome | null>();
    const runOnce = (query: SharedQuery): void => {
      if (runs.has(query)) return;
      runs.set(query, null);
      runs.set(query, this.#execute(query));
    };
    // Queries under one watchdog share an async context, so a query that changes it ends the turn.
    let hasContextChanged: () => boolean;
    const isTurnOver = (): boolean => runs.size > 0 && (isOver() || hasContextChanged());
    const callers: GroupCaller[] = [];
    const groups: LiveGroup[] = [];
    const runGroups = (caller: GroupCaller): void => {
      callers.push(caller);
      for (const group of caller.waiting) {
        groups.push(group);
        group.runStale(runOnce, isTurnOver);
        if (isTurnOver()) break;
      }
    };
    let timeout: StoreError | undefined;
    try {
      // One write reruns a query on several nodes, so a handler that loops would stop them all.
      this.#parts.handlers.watchdog.runShared(() => {
        hasContextChanged = watchAsyncContext();
        for (const due of this.#due) {
          if ("waiting" in due) runGroups(due);
          else if (!isBuiltIn(due)) runOnce(due);
          if (isTurnOver()) break;
        }
      });
    } catch (cause) {
      const message = `The live query did not return: ${describeCause(cause)}. Check it for an endless loop.`;
      timeout = createHandlerError(message, { cause });
    }
    for (const [query, run] of runs) this.#finish(query, run ?? { error: timeout });
    for (const group of groups) group.endTurn();
    for (const caller of callers) {
      this.#due.delete(caller);
      caller.requestTurn();
    }
  }

  #finish(query: SharedQuery, run: RunOutcome): void {
    const previous = query.outcome;
    this.#due.delete(query);
    query.isStale = false;
    let outcome: Outcome;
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
      if (mustWait(error)) {
        // Subscriptions wait. The end of an index's build changes the catalog, which reruns the
        // query. A group must not hold back its other queries, so its caller retries instead.
        this.#track(query, null, (error as StoreError).details.index === undefined ? 0 : Infinity);
        for (const member of query.members) member.onRun({ error }, false);
        return;
      }
      outcome = { error: this.#parts.filterFailure(error, "queries", query.name) };
    }
    query.outcome = outcome;
    query.ranAt = this.#parts.clock.now();
    const isSame =
      !query.mustResend &&
      previous !== null &&
      "result" in previous &&
      "result" in outcome &&
      Buffer.compare(previous.result, outcome.result) === 0;
    query.mustResend = false;
    for (const member of query.members) member.onRun(outcome, isSame);
    for (const subscription of query.subscriptions) {
      if (isSame && subscription.state !== "new") continue;
      subscription.state = "unread";
      subscription.wake();
    }
  }

  #execute(query: SharedQuery): RunOutcome {
    const { clock } = this.#parts;
    const startedAt = clock.now();
    const run = runLiveQuery(this.#parts, query, (catalog) => {
      this.#catalog = catalog;
    });
    const elapsedMs = clock.now() - startedAt;
    query.costMs = Math.min(elapsedMs, query.lastRunMs ?? refreshBudgetMs);
    query.lastRunMs = elapsedMs;
    return run;
  }

  /** Replaces what makes a query stale: a write to what it read, or the log time `deadline`. */
  #track(query: SharedQuery, recorded: ReadSet | null, deadline: number): void {
    const { keys, ranges } = recorded ?? { keys: new Set<string>(), ranges: [] };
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
    if (this.#queries.size === 0) {
      this.#ticker?.cancel();
      this.#ticker = null;
    } else this.#ticker ??= this.#parts.scheduler.setTimer(tickMs, () => this.#tick());
  }

  /**
   * Reruns the queries whose result has expired. Deleting an expired row usually causes the rerun
   * sooner, but the leader may be behind with its deletions.
   */
  #tick(): void {
    const idleBefore = this.#parts.clock.now() - tickMs;
    for (const [query, since] of this.#idle) if (since <= idleBefore) this.#end(query);
    const now = this.#readTime();
    for (const [query, deadline] of this.#deadlines) if (deadline <= now) this.#markStale(query);
    this.#refresh();
    this.#ticker = null;
    this.#updateTicker();
  }

  /**
   * A query can read `Date.now()`, which no write and no deadline reveals. All queries therefore
   * rerun in turns, as many in each tick as its budget allows.
   */
  #refresh(): void {
    this.#refreshCreditMs = Math.min(this.#refreshCreditMs, 0) + refreshBudgetMs;
    for (let left = this.#queries.size; left > 0 && this.#refreshCreditMs > 0; left--) {
      let query = this.#refreshOrder.next().value;
      if (query === undefined) {
        this.#refreshOrder = this.#queries.values();
        query = this.#refreshOrder.next().value as SharedQuery;
      }
      if (query.isStale || isBuiltIn(query) || isUnused(query)) continue;
      this.#refreshCreditMs -= query.costMs + refreshOverheadMs * (1 + query.members.size);
      this.#markStale(query, true);
    }
  }

  #readTime(): number {
    return this.#parts.reads.readIfIntact((view) => view.now) ?? Infinity;
  }
}

import { onAbort, RangeIndex, Semaphore, sleep } from "@octopii/common";
import { toSpan, toText } from "../module/keys.js";
import type { EventPage, EventsRequest, KeyEvent, KeyRange } from "../module/types.js";
import type { Outbox } from "./outbox.js";
import { Code, GrpcError, type ServiceContext } from "./service.js";

/** A consumer of the events of a range. */
export interface Watcher {
  readonly range: KeyRange;
  readonly prevKv: boolean;
  /** The watcher gets no events while this is full. */
  readonly outbox: Outbox;
  /**
   * The first revision that the watcher has not received. While the watcher is synced, the feed
   * does not update this field; it does so when the watcher becomes unsynced.
   */
  next: number;
  /**
   * Receives the events of one or more complete revisions. Events are shared between watchers, so
   * they may have a `prevKv` that this watcher did not request.
   */
  deliver(events: KeyEvent[], revision: number): void;
}

/** The shared reader yields to the event loop after delivering this many events. */
const maxTurnEvents = 500;
const retryDelayMs = 250;
/** How long `sync` waits for a quorum before it falls back to the node's own revision. */
const linearizableTimeoutMs = 1_000;
/** The end of an unbounded range. It sorts after all keys, whose characters are at most 0xff. */
const noBound = "\u0100";

/**
 * Delivers events to the watchers of one server. As in etcd, a watcher is in one of two states:
 *
 * - Synced: it has caught up. One shared reader reads each new revision once, and finds the
 *   watchers of each key in an index. That reader runs only while there are watchers.
 * - Unsynced: it started at an old revision, or its client is slow. It reads the stored history at
 *   its own pace until it has caught up.
 *
 * The feed therefore never buffers events for a slow watcher.
 */
export class EventFeed {
  readonly #context: ServiceContext;
  readonly #index = new RangeIndex<Watcher>();
  /** The synced watchers. Calling a watcher's function makes it unsynced from revision `next`. */
  readonly #synced = new Map<Watcher, (next: number) => void>();
  /**
   * Lets only one unsynced watcher read at a time. A node runs all queued queries in one turn of
   * the event loop, so many concurrent reads would block it.
   */
  readonly #historyReadLock = new Semaphore(1);
  #watcherCount = 0;
  #prevKvWatchers = 0;
  #running: AbortController | undefined;
  #reading: Promise<void> | undefined;
  #isDispatching = false;
  /** The next revision of the shared reader. It never decreases. */
  #nextRevision = 1;
  /** The highest revision that the node is known to have applied. */
  #appliedRevision = 0;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /** The revision that the shared reader has reached. */
  get revision(): number {
    return this.#nextRevision - 1;
  }

  /** Whether a watcher has received all of its events up to {@link revision}, and no later ones. */
  isCurrent(watcher: Watcher): boolean {
    return !this.#isDispatching && this.#synced.has(watcher) && watcher.next <= this.#nextRevision;
  }

  /**
   * Reads the current revision, waits until the synced watchers have reached it, and returns the
   * feed's revision. The read is linearizable, because a follower may respond to a write before it
   * has applied it. Without a quorum, it falls back to a local read.
   */
  async sync(signal: AbortSignal): Promise<number> {
    const { backend, node } = this.#context;
    const readLocal = () => backend.readRevisions({ signal, consistency: "stale" });
    const { revision } = await (node.cluster.leader === null
      ? readLocal()
      : backend.readRevisions({ signal, timeoutMs: linearizableTimeoutMs }).catch(readLocal));
    await this.catchUp(revision);
    return this.revision;
  }

  /**
   * Waits until the shared reader has dispatched all events up to `revision`, which this node must
   * have applied. If a dispatch is in progress, it also waits for that one to finish.
   */
  async catchUp(revision: number = this.#appliedRevision): Promise<void> {
    this.#appliedRevision = Math.max(this.#appliedRevision, revision);
    if (this.#isDispatching) await this.#reading;
    while (this.#nextRevision <= revision) {
      if (this.#watcherCount === 0) this.#nextRevision = revision + 1;
      else {
        this.#reading ??= this.#readShared().finally(() => {
          this.#reading = undefined;
        });
        await this.#reading;
      }
    }
  }

  /**
   * Delivers a watcher's events in order and without gaps. Call {@link catchUp} or {@link sync}
   * first: the shared reader does not advance while there are no watchers, and would otherwise read
   * all revisions since it stopped.
   * @returns The compacted revision, if the watcher needs an earlier one, or undefined once
   *   `signal` aborts.
   */
  async follow(watcher: Watcher, signal: AbortSignal): Promise<number | undefined> {
    if (this.#watcherCount++ === 0) {
      this.#running = new AbortController();
      void this.#run(this.#running.signal);
    }
    try {
      while (!signal.aborted) {
        if (watcher.next >= this.#nextRevision) await this.#followSynced(watcher, signal);
        const compactRevision = await this.#readUnsynced(watcher, signal);
        if (compactRevision !== undefined) return compactRevision;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      if (--this.#watcherCount === 0) this.#running?.abort();
    }
    return undefined;
  }

  /** Registers a watcher with the shared reader. Resolves when it becomes unsynced or aborts. */
  #followSynced(watcher: Watcher, signal: AbortSignal): Promise<void> {
    const { from, to = noBound } = toSpan(watcher.range);
    const removeRange = this.#index.add(from, to, watcher);
    this.#prevKvWatchers += Number(watcher.prevKv);
    return new Promise((resolve) => {
      const leave = (next: number): void => {
        watcher.next = Math.max(watcher.next, next);
        this.#prevKvWatchers -= Number(watcher.prevKv);
        this.#synced.delete(watcher);
        removeRange();
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, () => leave(0));
      this.#synced.set(watcher, leave);
    });
  }

  /**
   * Reads and delivers one page of events for an unsynced watcher, once its client can accept more.
   * Returns the compacted revision if those events are no longer available.
   */
  async #readUnsynced(watcher: Watcher, signal: AbortSignal): Promise<number | undefined> {
    const { outbox, range, prevKv, next } = watcher;
    await outbox.readLock.acquire(signal);
    try {
      await outbox.drained;
      await this.#historyReadLock.acquire(signal);
      const page = await this.#read({
        ...range,
        prevKv,
        from: { revision: next, index: 0 },
      }).finally(() => this.#historyReadLock.release());
      signal.throwIfAborted();
      if (next < page.compactRevision) return page.compactRevision;
      watcher.next = page.next.revision;
      if (page.events.length > 0) watcher.deliver(page.events, page.revision);
      return undefined;
    } finally {
      outbox.readLock.release();
    }
  }

  /**
   * Reads events, and returns only complete revisions, joining pages if a revision spans several.
   * The result is empty if the requested revision is compacted or does not exist yet.
   */
  async #read(request: EventsRequest): Promise<EventPage> {
    const applied = this.#appliedRevision;
    let events: KeyEvent[] = [];
    for (let { from } = request; ; ) {
      const page = await this.#context.backend.readEvents({ ...request, from });
      if (page.revision < applied) {
        const message = `This node is rebuilding its data, and is back at revision ${page.revision}. Use another node.`;
        throw new GrpcError(Code.unavailable, message);
      }
      this.#appliedRevision = Math.max(this.#appliedRevision, page.revision);
      events = events.concat(page.events);
      const next = page.next.revision;
      // Stop once a revision is complete, or if the read made no progress.
      if (next > from.revision || page.next.index === from.index)
        return {
          ...page,
          next: { revision: next, index: 0 },
          events: events.filter((e) => e.kv.modRevision < next),
        };
      from = page.next;
    }
  }

  /** Advances the shared reader whenever the node applies a revision, until `signal` aborts. */
  async #run(signal: AbortSignal): Promise<void> {
    const { backend, scheduler } = this.#context;
    while (!signal.aborted) {
      try {
        for await (const { result } of backend.followRevisions(signal))
          await this.catchUp(result.revision);
      } catch {
        await this.#reading?.catch(() => undefined);
        // Let each watcher read for itself, which needs no quorum. If the error persists, that read
        // fails too and reports it to the watcher's client.
        if (!signal.aborted) this.#unsyncAll();
      }
      await sleep(scheduler, retryDelayMs, signal);
    }
  }

  #unsyncAll(): void {
    for (const leave of this.#synced.values()) leave(this.#nextRevision);
  }

  async #readShared(): Promise<void> {
    const from = this.#nextRevision;
    const prevKv = this.#prevKvWatchers > 0;
    const { events, compactRevision, next } = await this.#read({
      from: { revision: from, index: 0 },
      prevKv,
      isSynced: true,
    });
    if (from < compactRevision) {
      // The next revisions are gone, for example after a snapshot was installed. Let each watcher
      // read for itself, so that only those that need a missing revision are cancelled.
      this.#unsyncAll();
      this.#nextRevision = Math.max(this.#nextRevision, compactRevision);
      return;
    }
    // `#dispatch` advances only past revisions that have events. Revision 1 and the revision that a
    // restore jumps to have none, so skip them here.
    if (events.length === 0) this.#nextRevision = Math.max(this.#nextRevision, next.revision);
    this.#isDispatching = true;
    try {
      await this.#dispatch(events, prevKv);
    } finally {
      this.#isDispatching = false;
    }
  }

  async #dispatch(events: readonly KeyEvent[], hasPrevKv: boolean): Promise<void> {
    let delivered = 0;
    for (const [revision, changes] of groupBy(events, ({ kv }) => [kv.modRevision])) {
      // A watcher that needs `prevKv` was added after these events were read without it. Stop, so
      // that `catchUp` reads the remaining revisions again.
      if (!hasPrevKv && this.#prevKvWatchers > 0) return;
      this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
      for (const [watcher, own] of groupBy(changes, ({ kv }) => this.#index.find(toText(kv.key)))) {
        const leave = this.#synced.get(watcher);
        if (leave === undefined || watcher.next > revision) continue;
        if (watcher.outbox.isFull || !tryDeliver(watcher, own, revision)) leave(revision);
        delivered += own.length;
        if (delivered < maxTurnEvents) continue;
        delivered = 0;
        await new Promise<void>((resolve) => this.#context.scheduler.nextTurn(resolve));
      }
    }
  }
}

/**
 * Returns false if `deliver` throws. The caller then makes the watcher unsynced, so it retries the
 * revision alone, and a repeated error ends only its own stream instead of the shared reader.
 */
function tryDeliver(watcher: Watcher, events: KeyEvent[], revision: number): boolean {
  try {
    watcher.deliver(events, revision);
    return true;
  } catch {
    return false;
  }
}

/** Groups events, keeping their order. One event may belong to several groups. */
function groupBy<Group>(
  events: readonly KeyEvent[],
  getGroups: (event: KeyEvent) => Group[],
): Map<Group, KeyEvent[]> {
  const groups = new Map<Group, KeyEvent[]>();
  for (const event of events)
    for (const group of getGroups(event))
      if (!groups.get(group)?.push(event)) groups.set(group, [event]);
  return groups;
}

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
  /** The first revision that it still needs. The feed advances this, lazily while it is synced. */
  next: number;
  /** Takes the events of whole revisions. They may have a `prevKv` that it did not request. */
  deliver(events: KeyEvent[], revision: number): void;
}

/** The shared reader yields to the event loop after delivering this many events. */
const maxTurnEvents = 500;
const retryDelayMs = 250;
/** After this long without a quorum, a watch starts at the node's own revision. */
const linearizableTimeoutMs = 1_000;
/** Above every key, whose characters are bytes. */
const noBound = "\u0100";

/**
 * Delivers the module's log to the watchers of one server. One shared reader serves the synced
 * watchers through an index, and runs only while there are watchers. A watcher that is behind, or
 * whose client is slow, reads the history by itself. The feed therefore buffers no events.
 */
export class EventFeed {
  readonly #context: ServiceContext;
  readonly #index = new RangeIndex<Watcher>();
  /** The synced watchers, each with the function that returns it to the history. */
  readonly #synced = new Map<Watcher, (next: number) => void>();
  /** A node runs its waiting queries in one turn, so the watchers that are behind take turns. */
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

  /** Whether a watcher has got all of its events up to {@link revision}, and no later one. */
  isCurrent(watcher: Watcher): boolean {
    return !this.#isDispatching && this.#synced.has(watcher) && watcher.next <= this.#nextRevision;
  }

  /**
   * Returns the current revision once the synced watchers have reached it. A follower acknowledges
   * a write before it applies it, so the read is linearizable if the node has a quorum.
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

  /** Resolves between two reads, once the shared reader has passed a revision that is applied. */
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
   * first, or an idle feed starts with the revisions that it has skipped.
   * @returns The compacted revision, if the watcher needs an earlier one, or undefined once
   * `signal` aborts.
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

  /** Resolves when the watcher is no longer synced. */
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

  /** Delivers one page of the history, or returns the compacted revision. */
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

  /** Returns a page that ends with a whole revision, or is compacted. */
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
      if (next > from.revision || page.next.index === from.index)
        return {
          ...page,
          next: { revision: next, index: 0 },
          events: events.filter((e) => e.kv.modRevision < next),
        };
      from = page.next;
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { backend, scheduler } = this.#context;
    while (!signal.aborted) {
      try {
        for await (const { result } of backend.followRevisions(signal))
          await this.catchUp(result.revision);
      } catch {
        await this.#reading?.catch(() => undefined);
        // Each watcher's own read reports a lasting error. That read needs no quorum.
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
      // A snapshot or a restore has skipped revisions, which only some watchers may need.
      this.#unsyncAll();
      this.#nextRevision = Math.max(this.#nextRevision, compactRevision);
      return;
    }
    // Neither the first revision nor the one after a restore has events.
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
      // A watcher that has joined since the read needs the rest to be read again.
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

/** A watcher that fails reads the revision again by itself, so the error ends only its stream. */
function tryDeliver(watcher: Watcher, events: KeyEvent[], revision: number): boolean {
  try {
    watcher.deliver(events, revision);
    return true;
  } catch {
    return false;
  }
}

/** Adds each event to all of its groups, which are in the order of their first events. */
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

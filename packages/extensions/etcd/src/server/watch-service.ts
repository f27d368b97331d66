import { onAbort, sleep } from "@octopii/common";
import { toSpan } from "../module/keys.js";
import type { KeyEvent } from "../module/types.js";
import type { EventFeed, Watcher } from "./event-feed.js";
import { measureEvent, Outbox } from "./outbox.js";
import type { Method, ServiceContext, StreamCall } from "./service.js";

interface CreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify?: boolean;
  readonly filters: readonly string[];
  readonly prevKv?: boolean;
  /** 0 lets the server choose. */
  readonly watchId: bigint;
  readonly fragment?: boolean;
}

interface WatchRequest {
  readonly createRequest?: CreateRequest;
  readonly cancelRequest?: { readonly watchId: bigint };
  readonly progressRequest?: object;
}

interface OpenWatch extends Watcher {
  readonly request: CreateRequest;
  readonly stop: AbortController;
  /** Whether it has had no events in this progress interval. */
  isIdle: boolean;
}

/** The ID of a response that concerns no watch, or all of them. */
const noWatchId = -1n;
/** With `fragment`, responses are split at this size: etcd's 1.5 MiB plus 512 KiB for gRPC. */
const maxFragmentBytes = 2 * 1024 * 1024;

/** Estimates the memory of a watch. Its range counts twice, because the feed's index has a copy. */
const measureWatch = ({ key, rangeEnd }: CreateRequest): number =>
  4_096 + 2 * (key.length + (rangeEnd?.length ?? 0));

/** Returns the method of the Watch service. */
export function createWatchService(context: ServiceContext, feed: EventFeed): Method[] {
  return [
    {
      path: "/etcdserverpb.Watch/Watch",
      gateway: ["watch"],
      requestType: "WatchRequest",
      responseType: "WatchResponse",
      access: "read",
      stream: (requests: AsyncIterable<WatchRequest>, call: StreamCall) =>
        new WatchStream(context, feed, call).run(requests),
    },
  ];
}

/** The watches of one call. */
class WatchStream {
  readonly #context: ServiceContext;
  readonly #feed: EventFeed;
  readonly #call: StreamCall;
  readonly #signal: AbortSignal;
  readonly #outbox: Outbox;
  /** As in etcd, a compacted watch keeps its ID until the client cancels it. */
  readonly #watches = new Map<bigint, OpenWatch>();
  #nextId = 0n;
  #isNotifying = false;
  #fail: (error: unknown) => void = () => undefined;

  constructor(context: ServiceContext, feed: EventFeed, call: StreamCall) {
    this.#context = context;
    this.#feed = feed;
    this.#call = call;
    this.#signal = call.signal;
    this.#outbox = new Outbox(call);
  }

  /**
   * Handles the stream's requests. Watches keep running after the client's last request, so the
   * promise resolves only when the call is over. It rejects if a watch fails.
   */
  run(requests: AsyncIterable<WatchRequest>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#signal.throwIfAborted();
      this.#fail = reject;
      onAbort(this.#signal, () => {
        for (const { stop } of this.#watches.values()) stop.abort(null);
        resolve();
      });
      this.#receive(requests).catch(reject);
    });
  }

  async #receive(requests: AsyncIterable<WatchRequest>): Promise<void> {
    for await (const { createRequest, cancelRequest, progressRequest } of requests) {
      const revision = await this.#feed.sync(this.#signal);
      if (this.#signal.aborted) return;
      if (createRequest) this.#create(createRequest, revision);
      else if (cancelRequest) this.#cancel(cancelRequest.watchId, revision);
      else if (progressRequest && this.#watches.size > 0)
        this.#sendProgress(noWatchId, [...this.#watches.values()]);
      if (this.#outbox.isFull) await this.#outbox.drained;
    }
  }

  #create(request: CreateRequest, revision: number): void {
    const { key, rangeEnd, startRevision, prevKv = false } = request;
    const outbox = this.#outbox;
    const range = { key: key.length > 0 ? key : "\0", rangeEnd };
    const { from, to } = toSpan(range);
    const refuse = (cancelReason: string): void =>
      outbox.send({ revision, watchId: noWatchId, created: true, canceled: true, cancelReason });
    if (startRevision < 0) return refuse("etcdserver: mvcc: required revision has been compacted");
    if (to !== undefined && to <= from) return refuse("mvcc: watcher range is empty");
    if (request.watchId !== 0n && this.#watches.has(request.watchId))
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    const watchId = request.watchId || this.#chooseId();
    const watch: OpenWatch = {
      ...{ request, range, prevKv, outbox },
      next: startRevision || revision + 1,
      stop: new AbortController(),
      isIdle: true,
      deliver: (events, at) => this.#sendEvents(watchId, watch, events, at),
    };
    this.#watches.set(watchId, watch);
    outbox.send({ revision, watchId, created: true });
    this.#feed.follow(watch, watch.stop.signal).then((compactRevision) => {
      if (!watch.stop.signal.aborted)
        outbox.send({ revision: 0, watchId, canceled: true, compactRevision });
    }, this.#fail);
    if (request.progressNotify && !this.#isNotifying) this.#notifyIdle().catch(this.#fail);
    this.#call.hold(measureWatch(request));
  }

  #chooseId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(watchId: bigint, revision: number): void {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return;
    watch.stop.abort(null);
    this.#watches.delete(watchId);
    this.#call.hold(-measureWatch(watch.request));
    this.#outbox.send({ revision, watchId, canceled: true });
  }

  #sendEvents(watchId: bigint, watch: OpenWatch, all: KeyEvent[], revision: number): void {
    const { filters, fragment, prevKv } = watch.request;
    let events: KeyEvent[] = [];
    let bytes = 0;
    for (const stored of all) {
      const { type, kv } = stored;
      if (filters.includes(type === "PUT" ? "NOPUT" : "NODELETE")) continue;
      const event = prevKv ? stored : { type, kv };
      bytes += measureEvent(event);
      if (fragment && events.length > 0 && bytes >= maxFragmentBytes) {
        this.#outbox.send({ revision, watchId, events, fragment }, events);
        [events, bytes] = [[], measureEvent(event)];
      }
      events.push(event);
    }
    if (events.length === 0) return;
    watch.isIdle = false;
    this.#outbox.send({ revision, watchId, events }, events);
  }

  /**
   * Notifies the client that `watches` have received all events up to the current revision. As in
   * etcd, it sends nothing if one of them is behind or starts at a future revision.
   */
  #sendProgress(watchId: bigint, watches: readonly OpenWatch[]): void {
    const { revision } = this.#feed;
    const isCurrent = (watch: OpenWatch): boolean =>
      this.#feed.isCurrent(watch) && watch.request.startRevision <= revision;
    if (watches.every(isCurrent)) this.#outbox.send({ revision, watchId });
  }

  /** Periodically sends progress to the watches that set `progressNotify` and had no events. */
  async #notifyIdle(): Promise<void> {
    const { scheduler, progressIntervalMs } = this.#context;
    this.#isNotifying = true;
    while (!this.#signal.aborted) {
      await sleep(scheduler, progressIntervalMs, this.#signal);
      await this.#feed.catchUp();
      for (const [watchId, watch] of this.#watches) {
        if (watch.request.progressNotify && watch.isIdle && !this.#outbox.isFull)
          this.#sendProgress(watchId, [watch]);
        watch.isIdle = true;
      }
    }
  }
}

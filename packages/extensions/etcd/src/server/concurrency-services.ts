import { onAbort } from "@octopii/common";
import type { Backend } from "../module/backend.js";
import type { Compare, KeyEvent, KeyRange, KeyValue, RangeRequest } from "../module/types.js";
import type { EventFeed } from "./event-feed.js";
import type { MessageName } from "./messages.js";
import { Outbox } from "./outbox.js";
import {
  type Call,
  Code,
  GrpcError,
  type Method,
  type ServiceContext,
  type StreamCall,
} from "./service.js";

// A lock or an election is a queue of candidates. Each has the key `NAME/LEASE`, with its lease ID
// in hexadecimal, and the key with the lowest create revision is the holder. etcd's Go package
// `concurrency` uses the same keys, so its users and those of these services can share a lock.

interface Candidate {
  readonly name: Uint8Array;
  readonly lease: bigint;
  readonly value?: Uint8Array;
}

/** A candidate that has joined a queue. `rev`, its key's create revision, is its position. */
interface LeaderKey extends Candidate {
  readonly key: Uint8Array;
  readonly rev: number;
}

interface LeaderRequest {
  readonly leader?: LeaderKey;
  readonly value?: Uint8Array;
}

/** A candidate that passes no lease is granted one with this TTL, in seconds. */
const defaultTtl = 60;
const notLeader = "election: not leader";

const append = (name: Uint8Array, text: string): Buffer => Buffer.concat([name, Buffer.from(text)]);
/** Selects the keys that start with `NAME/`. The character "0" follows "/" in ASCII. */
const toQueueRange = (name: Uint8Array): KeyRange => ({
  key: append(name, "/"),
  rangeEnd: append(name, "0"),
});
const isCreatedAt = (key: Uint8Array, createRevision: number): Compare[] => [
  { key, target: "CREATE", result: "EQUAL", createRevision },
];

function getLeaderKey({ leader }: LeaderRequest): LeaderKey {
  if (leader === undefined) throw new GrpcError(Code.unknown, '"leader" field must be provided');
  return leader;
}

function describe(
  service: "Lock" | "Election",
  name: string,
  requestType: MessageName,
  responseType: MessageName,
) {
  const prefix = service.toLowerCase();
  const access = requestType === "LeaderRequest" ? "read" : "write";
  const gateway = [`${prefix}/${name.toLowerCase()}`];
  return {
    path: `/v3${prefix}pb.${service}/${name}`,
    gateway,
    requestType,
    responseType,
    access,
  } as const;
}

/** Returns the methods of the Lock and Election services. */
export function createConcurrencyServices({ backend }: ServiceContext, feed: EventFeed): Method[] {
  const queues = new Queues(backend, feed);
  return [
    {
      ...describe("Lock", "Lock", "LockRequest", "LockResponse"),
      async unary(request: Candidate, { signal }: Call) {
        const { leader, revision } = await queues.acquire(
          request,
          "mutex: session is expired",
          signal,
        );
        return { revision, key: leader.key };
      },
    },
    {
      ...describe("Lock", "Unlock", "UnlockRequest", "HeaderResponse"),
      unary: ({ key }: KeyRange, { signal }: Call) =>
        backend.txn({ success: [{ requestDeleteRange: { key } }] }, { signal }),
    },
    {
      ...describe("Election", "Campaign", "CampaignRequest", "CampaignResponse"),
      async unary(request: Candidate, { signal }: Call) {
        const { leader, queuedAt } = await queues.acquire(request, notLeader, signal);
        return { revision: queuedAt, leader };
      },
    },
    {
      ...describe("Election", "Proclaim", "ProclaimRequest", "HeaderResponse"),
      unary: async (request: LeaderRequest) =>
        queues.proclaim(getLeaderKey(request), request.value),
    },
    {
      ...describe("Election", "Resign", "ResignRequest", "HeaderResponse"),
      unary: async (request: LeaderRequest) => queues.resign(getLeaderKey(request)),
    },
    {
      ...describe("Election", "Leader", "LeaderRequest", "LeaderResponse"),
      async unary({ name }: Candidate, { signal }: Call) {
        const response = await queues.readHolder(name, signal);
        if (response.kv === undefined) throw new GrpcError(Code.unknown, "election: no leader");
        return response;
      },
    },
    {
      ...describe("Election", "Observe", "LeaderRequest", "LeaderResponse"),
      serverStream: ({ name }: Candidate, call: StreamCall) => queues.observe(name, call),
    },
  ];
}

type Found = { revision: number; kv: KeyValue | undefined };

class Queues {
  readonly #backend: Backend;
  readonly #feed: EventFeed;

  constructor(backend: Backend, feed: EventFeed) {
    this.#backend = backend;
    this.#feed = feed;
  }

  /**
   * Joins a queue, and waits until no earlier key is left. A call that fails leaves the queue.
   * @throws {GrpcError} with `lostMessage` if the candidate's own key is gone by then.
   */
  async acquire(candidate: Candidate, lostMessage: string, signal: AbortSignal) {
    const { name, value } = candidate;
    const lease = candidate.lease || (await this.#backend.grantLease(0n, defaultTtl)).id;
    const key = append(name, `/${lease.toString(16)}`);
    // Do not pass `signal`. An aborted write might still commit, and without its result the cleanup
    // below would not know the create revision that it needs to delete the key.
    const { revision: queuedAt, responses } = await this.#backend.txn({
      compare: isCreatedAt(key, 0),
      success: [{ requestPut: { key, value, lease } }],
      failure: [{ requestRange: { key } }],
    });
    const existing = responses[0]?.responseRange?.kvs[0];
    const leader = { name, key, lease, rev: existing?.createRevision ?? queuedAt };
    try {
      if (existing && value && Buffer.compare(existing.value, value) !== 0)
        await this.proclaim(leader, value);
      await this.#waitForEarlier(leader, signal);
      const { revision, kv } = await this.#readFirst({ key }, signal);
      if (kv?.createRevision !== leader.rev) throw new GrpcError(Code.unknown, lostMessage);
      return { leader, revision, queuedAt };
    } catch (error) {
      // Leave the queue. If that fails too, the key is deleted when its lease expires.
      await this.resign(leader).catch(() => undefined);
      throw error;
    }
  }

  async proclaim({ key, rev, lease }: LeaderKey, value: Uint8Array | undefined): Promise<object> {
    const success = [{ requestPut: { key, value, lease } }];
    const response = await this.#backend.txn({ compare: isCreatedAt(key, rev), success });
    if (!response.succeeded) throw new GrpcError(Code.unknown, notLeader);
    return response;
  }

  resign({ key, rev }: LeaderKey): Promise<object> {
    const success = [{ requestDeleteRange: { key } }];
    return this.#backend.txn({ compare: isCreatedAt(key, rev), success });
  }

  readHolder(name: Uint8Array, signal: AbortSignal): Promise<Found> {
    return this.#readFirst({ ...toQueueRange(name), sortTarget: "CREATE" }, signal);
  }

  /** Sends the holder's key whenever the holder or its value changes, until the call ends. */
  async observe(name: Uint8Array, call: StreamCall): Promise<void> {
    const { signal } = call;
    const outbox = new Outbox(call);
    for (;;) {
      await outbox.drained;
      let { revision, kv: holder } = await this.readHolder(name, signal);
      if (holder !== undefined) outbox.send({ revision, kv: holder });
      const range = holder === undefined ? toQueueRange(name) : { key: holder.key };
      await this.#waitFor(range, revision, signal, outbox, (event) => {
        const { type, kv } = event;
        holder ??= kv;
        if (Buffer.compare(kv.key, holder.key) !== 0) return false;
        if (type === "PUT") outbox.send({ revision: kv.modRevision, kv }, [event]);
        return type === "DELETE";
      });
    }
  }

  /**
   * Waits until all earlier candidates have left the queue. Each candidate watches only the key
   * directly before its own, so a release wakes one candidate instead of all.
   */
  async #waitForEarlier({ name, rev }: LeaderKey, signal: AbortSignal): Promise<void> {
    const order = { sortTarget: "CREATE", sortOrder: "DESCEND", keysOnly: true } as const;
    const earlier = { ...toQueueRange(name), ...order, maxCreateRevision: rev - 1 };
    const nullOutbox = new Outbox({ send: () => Promise.resolve() });
    for (;;) {
      const { revision, kv } = await this.#readFirst(earlier, signal);
      if (kv === undefined) return;
      await this.#waitFor(
        { key: kv.key },
        revision,
        signal,
        nullOutbox,
        (e) => e.type === "DELETE",
      );
    }
  }

  /**
   * Passes each event of `range` after `afterRevision` to `isLast`, until that returns true. Also
   * resolves if the events are compacted or `signal` aborts, so the caller must read the keys
   * again.
   */
  async #waitFor(
    range: KeyRange,
    afterRevision: number,
    signal: AbortSignal,
    outbox: Outbox,
    isLast: (event: KeyEvent) => boolean,
  ): Promise<void> {
    await this.#feed.catchUp(afterRevision);
    signal.throwIfAborted();
    const stop = new AbortController();
    const stopListening = onAbort(signal, () => stop.abort(null));
    const deliver = (events: KeyEvent[]): void => {
      if (events.some(isLast)) stop.abort(null);
    };
    const watcher = { range, prevKv: false, outbox, next: afterRevision + 1, deliver };
    await this.#feed.follow(watcher, stop.signal).finally(stopListening);
  }

  async #readFirst(request: RangeRequest, signal: AbortSignal): Promise<Found> {
    const found: Found = { revision: 0, kv: undefined };
    for await (const { kvs, end } of this.#backend.range({ ...request, limit: 1 }, { signal })) {
      found.kv ??= kvs[0];
      found.revision = end?.revision ?? 0;
    }
    return found;
  }
}

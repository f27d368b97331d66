import { Semaphore } from "@octopii/common";
import type { CallOptions, LiveOptions, LiveResult, QueryOptions } from "@octopii/store";
import { type RangeChunk, type RangeStepResult, readRange } from "./ranges.js";
import type {
  EventPage,
  EventsRequest,
  LeaseStatus,
  RangeRequest,
  Revisions,
  TxnRequest,
  TxnResponse,
} from "./types.js";
import { isReadOnly, mayPut } from "./validate-txn.js";

type Calls = Readonly<Record<string, (input: unknown, options: object) => Promise<unknown>>>;
type RevisionResults = AsyncIterable<LiveResult<Revisions>>;

/**
 * All reads that wait for one confirmation by the leader finish in one turn of the event loop.
 * Without a limit, a flood of them would make that turn delay the heartbeats.
 */
const maxLinearizableReads = 128;

/**
 * Calls the module's handlers on a node. Each method rejects with a StoreRejection that has an
 * `EtcdRejectionCode`, or with the StoreError of a command or query.
 */
export class Backend {
  readonly #commands: Calls;
  readonly #queries: Calls;
  readonly #reads = new Semaphore(maxLinearizableReads);
  readonly #live: { "etcd.revisions"(input: undefined, options: LiveOptions): RevisionResults };

  /**
   * @param node - Must be a node, not a remote client. Some methods follow a linearizable read with
   *   stale reads, and a client could send those to another node that is behind.
   */
  constructor(node: {
    readonly commands: object;
    readonly queries: object;
    readonly live: object;
  }) {
    this.#commands = node.commands as Calls;
    this.#queries = node.queries as Calls;
    this.#live = node.live as never;
  }

  /**
   * Runs a transaction. The server also wraps each single put or deletion in one. A read-only
   * transaction runs as a query, so it needs no log entry. One without puts runs as `deleteTxn`,
   * which is allowed when the store is over its quota.
   */
  txn(request: TxnRequest, options: CallOptions = {}): Promise<TxnResponse> {
    if (!isReadOnly(request))
      return this.#command(mayPut(request) ? "txn" : "deleteTxn", request, options);
    const { success = [], failure = [] } = request;
    const isStale = [...success, ...failure].every(
      ({ requestRange }) => requestRange?.serializable,
    );
    return this.#query(
      "readTxn",
      request,
      isStale && success.length + failure.length > 0 ? toStale(options) : options,
    );
  }

  /** Yields a range of any size at one revision, in chunks of at most 250 keys or about 1 MiB. */
  async *range(request: RangeRequest, options: CallOptions = {}): AsyncGenerator<RangeChunk> {
    const reader = readRange(request);
    let limits: QueryOptions = request.serializable ? toStale(options) : options;
    let result: RangeStepResult | undefined;
    for (let item = reader.next(); !item.done; item = reader.next(result as RangeStepResult)) {
      if (!("span" in item.value)) yield item.value;
      else {
        result = await this.#query<RangeStepResult>("rangeStep", item.value, limits);
        // Later steps read at the revision of the first, which this node has now applied. They can
        // therefore be stale reads, which need no round trip to the leader.
        limits = toStale(options);
      }
    }
  }

  /** Reads one page of events from this node's own state, without contacting the leader. */
  readEvents(request: EventsRequest, options: CallOptions = {}): Promise<EventPage> {
    return this.#query("events", request, toStale(options));
  }

  readRevisions(options: QueryOptions = {}): Promise<Revisions> {
    // A health check must not wait behind the reads of clients.
    return this.#queryNow("revisions", undefined, options);
  }

  /**
   * Yields the current and the compacted revision, first immediately and then when they change.
   * This is a live query of the store, and throws the same errors.
   */
  followRevisions(signal: AbortSignal): RevisionResults {
    return this.#live["etcd.revisions"](undefined, { signal });
  }

  compact(revision: number, options: CallOptions = {}): Promise<Revisions> {
    return this.#command("compact", revision, options);
  }

  /** Creates a lease that lasts `ttl` seconds. If `id` is 0, the store chooses an ID. */
  grantLease(id: bigint, ttl: number, options: CallOptions = {}): Promise<LeaseStatus> {
    return this.#command("grantLease", { id, ttl }, options);
  }

  /** Renews a lease. Uses reserved capacity, so that a backlog of writes cannot delay it. */
  keepLeaseAlive(id: bigint, options: CallOptions = {}): Promise<LeaseStatus> {
    return this.#command("keepLeaseAlive", id, { ...options, reserved: true });
  }

  /** Deletes a lease and its keys, and returns the revision after the deletion. */
  revokeLease(id: bigint, options: CallOptions = {}): Promise<number> {
    return this.#command("revokeLease", id, options);
  }

  readLease(id: bigint, keys: boolean, options: CallOptions = {}): Promise<LeaseStatus> {
    return this.#query("readLease", { id, keys }, options);
  }

  async listLeases(options: CallOptions = {}): Promise<{ revision: number; ids: bigint[] }> {
    const ids: bigint[] = [];
    for (;;) {
      const page = await this.#query<{ revision: number; ids: bigint[] }>(
        "listLeases",
        ids.at(-1),
        options,
      );
      if (page.ids.length === 0) return { revision: page.revision, ids };
      ids.push(...page.ids);
    }
  }

  setClientUrl(nodeId: number, url: string, options: CallOptions = {}): Promise<void> {
    return this.#command("setClientUrl", { nodeId, url }, options);
  }

  listClientUrls(options: QueryOptions = {}): Promise<[nodeId: number, url: string][]> {
    return this.#query("clientUrls", undefined, options);
  }

  #command<Result>(name: string, input: unknown, options: object): Promise<Result> {
    return (this.#commands[`etcd.${name}`] as Calls[string])(input, options) as Promise<Result>;
  }

  async #query<Result>(name: string, input: unknown, options: QueryOptions): Promise<Result> {
    const { signal, consistency } = options;
    // Only the calls of clients have a signal.
    if (signal === undefined || consistency === "stale")
      return this.#queryNow(name, input, options);
    await this.#reads.acquire(signal);
    try {
      return await this.#queryNow(name, input, options);
    } finally {
      this.#reads.release();
    }
  }

  #queryNow<Result>(name: string, input: unknown, options: QueryOptions): Promise<Result> {
    return (this.#queries[`etcd.${name}`] as Calls[string])(input, options) as Promise<Result>;
  }
}

const toStale = (options: CallOptions): QueryOptions => ({ ...options, consistency: "stale" });

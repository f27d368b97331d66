import { onAbort, TimeShare } from "@octopii/common";
import { type Consistency, CoreError } from "@octopii/core";
import { toRpcError } from "@octopii/core/client";
import type { Outcome } from "@octopii/interfaces";
import type { Method, RpcContext } from "@octopii/rpc";
import { copyAndMeasure } from "../../data/encoding/copy-plain.ts";
import { isStoreError } from "../../definition/errors.ts";
import { Admission, type Waiter } from "../../execution/requests/admission.ts";
import {
  type BatchResponse,
  type Call,
  getResponseSize,
  getSize,
  isPoll,
  largeResponseBytes,
  packResult,
  type Result,
  unpack,
} from "../../execution/requests/batch.ts";
import { joinDuplicates } from "../../execution/requests/join-duplicates.ts";
import { encodeError } from "../../execution/requests/wire-error.ts";
import type { CallerRelease } from "../../schema/release.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { authorizeCalls, mayEdit } from "./authorize-calls.ts";
import {
  type BatchReply,
  type BatchRequest,
  checkStoreName,
  commandMethod,
  fromReply,
  inputLimitMethod,
  mayEditMethod,
  queryMethod,
  toErrorReply,
} from "./protocol.ts";

/** Runs a query's handler against the committed tables. */
export type RunQuery = (name: string, input: unknown) => unknown;

interface ForwardOptions {
  readonly timeoutMs: number;
  readonly context: RpcContext | undefined;
  readonly signal?: AbortSignal;
}

/** The operations that a node runs locally. */
export interface LocalStore {
  /** See `Leadership`. */
  readonly leadership: {
    /** Aborts when this node closes, before it hands over its leadership. */
    readonly closed: AbortSignal;
    readonly isExecuting: boolean;
    waitUntilExecuting(timeoutMs: number): Promise<void>;
  };
  /** Runs commands. Rejects unless this node executes them. */
  execute(batch: BatchRequest, timeoutMs: number, context?: RpcContext): Promise<BatchResponse>;

  /** See `OverloadMonitor.check`. */
  recordWait(queuedAt: number, slices: number): void;

  /**
   * Returns a function that runs queries, or null if this node's code cannot serve the caller. Use
   * it synchronously, because the next applied entry can change the schema.
   */
  getQueryRunner(caller: CallerRelease, isSuspect?: boolean): RunQuery | null;
}

/**
 * Limits both one response to queries and the total of the large responses in one event-loop turn.
 * The caller resends the queries that did not fit in a response. Batches that exceed the total wait
 * for the next turn, so that large reads cannot starve writes.
 */
const maxQueryResponseBytes = 1024 * 1024;
/**
 * A batch of queries yields after this long. The batches of a turn together get as much, or more in
 * a process that is busy with other work.
 */
const maxQueryRunMs = 20;

/**
 * Runs a batch on this node or has core forward it to the leader, once. The node or client that
 * made the calls retries it. Core has already checked that a remote caller may use the method.
 */
export class Gateway {
  readonly #local: LocalStore;
  readonly #parts: StoreParts;
  readonly #share: TimeShare;
  readonly #queueQueries = joinDuplicates(this.#runInFlow.bind(this));
  /**
   * Forwards a batch of this node's own commands. The node has only one route to the leader, so a
   * second copy of a slow batch would wait behind the first, and multiply the backlog that made it
   * slow. It shares the first attempt, which fails if the leader changes or the connection closes.
   */
  readonly #forwardOnce = joinDuplicates(
    (_batch: BatchRequest, forward: () => Promise<BatchResponse>) => forward(),
  );
  /** Has one flow for the queries of each caller. A flow runs one batch at a time. */
  readonly #admission: Admission;
  /**
   * The large responses of the current turn: their total size, the connections that requested them
   * (undefined for this node's own calls), and a promise that resolves in the next turn.
   */
  #bulk: { bytes: number; readonly readers: Set<unknown>; readonly ended: Promise<void> } | null =
    null;

  constructor(parts: StoreParts, local: LocalStore) {
    const { router, cluster, executor } = parts;
    this.#parts = parts;
    this.#local = local;
    this.#share = new TimeShare(parts, maxQueryRunMs);
    this.#admission = new Admission(parts, local.leadership.closed);
    for (const method of [commandMethod, queryMethod])
      router.handle(method, (request, context) =>
        // Time out slightly before the client does, so that it receives an error with the cause.
        this.send(request, 0.9 * context.remainingMs(), context).catch(toErrorReply),
      );
    router.handle(inputLimitMethod, () => executor.maxEntryBytes);
    router.handle(mayEditMethod, (_, { peer }) => {
      try {
        return mayEdit(cluster, peer);
      } catch (error) {
        throw toRpcError(error);
      }
    });
  }

  /** @param context - The RPC that carries the batch; undefined for this node's own calls. */
  send(request: BatchRequest, timeoutMs: number, context?: RpcContext): Promise<BatchResponse> {
    const local = this.#local;
    const { consistency } = request;
    const options = { timeoutMs, context };
    try {
      checkStoreName(request.store, this.#parts.definition.name);
      if (consistency === undefined) {
        const batch = { ...request, calls: authorizeCalls(this.#parts, request.calls, context) };
        if (local.leadership.isExecuting) return local.execute(batch, timeoutMs, context);
        // In `batch`, the calls that this node's code denies are already replaced. During a deploy,
        // the leader's code may differ, and it decides about access. So forward `request`.
        const forward = (limits: ForwardOptions) =>
          this.#runOnLeader(commandMethod, request, limits, async (leftMs) => {
            await local.leadership.waitUntilExecuting(leftMs);
            return local.execute(batch, leftMs, context);
          });
        if (isPoll(request)) return this.#forwardPoll(options, forward);
        if (context !== undefined) return forward(options);
        return this.#forwardOnce(request, () => forward(options));
      }
    } catch (error) {
      return Promise.reject(error);
    }
    const query = (leftMs: number) => this.#query(request, consistency, leftMs, context);
    return query(timeoutMs).then(
      (response) => response ?? this.#runOnLeader(queryMethod, request, options, query),
    );
  }

  /**
   * Forwards an idle worker's poll, which the leader holds while there are no jobs. It is cancelled
   * if the worker disconnects, or it would claim jobs that no worker runs. It is also cancelled if
   * this node closes, which would otherwise wait for it. If the poll has already claimed jobs, the
   * worker's retry gets them from the recorded result.
   */
  async #forwardPoll(
    options: ForwardOptions,
    forward: (options: ForwardOptions) => Promise<BatchResponse>,
  ): Promise<BatchResponse> {
    const { closed } = this.#local.leadership;
    const createError = (outcome: Outcome) =>
      new CoreError("OCTOPII_UNAVAILABLE", "The node is closing. Use another one.", { outcome });
    if (closed.aborted) throw createError("failed");
    const controller = new AbortController();
    const listeners = [closed, options.context?.signal].map((signal) =>
      onAbort(signal, () => controller.abort()),
    );
    try {
      return await forward({ ...options, signal: controller.signal });
    } catch (error) {
      throw error === controller.signal.reason ? createError("unknown") : error;
    } finally {
      for (const stopListening of listeners) stopListening();
    }
  }

  async #runOnLeader(
    method: Method<BatchRequest, BatchReply>,
    request: BatchRequest,
    options: ForwardOptions,
    run: (timeoutMs: number) => Promise<BatchResponse | null>,
  ): Promise<BatchResponse> {
    const { cluster } = this.#parts;
    const runHere = async ({ timeoutMs }: { timeoutMs: number }): Promise<BatchResponse> => {
      const response = cluster.isLeader ? await run(timeoutMs) : null;
      if (response !== null) return response;
      if (cluster.status().role === "stopped")
        throw new CoreError("OCTOPII_CLOSED", "The node is closing, or has stopped.");
      const message = `Node ${cluster.id} knows no leader that can run the call. Check that a majority of the nodes is running.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message);
    };
    return fromReply(
      await cluster.runOnLeader(method, request, runHere, {
        ...options,
        // With `idempotent`, core abandons a forwarded call when the leader changes. Queries wait
        // for the old leader's response instead: their caller retries only one lost attempt, and a
        // deploy can move the leadership twice in a row.
        idempotent: request.consistency === undefined,
        reserved: request.isReserved === true,
      }),
    );
  }

  async #query(
    request: BatchRequest,
    consistency: Consistency,
    timeoutMs: number,
    context: RpcContext | undefined,
  ): Promise<BatchResponse | null> {
    const { clock, reads } = this.#parts;
    const deadline = clock.now() + timeoutMs;
    await reads.barrier({ consistency, timeoutMs, retry: false });
    return this.#queueQueries(request, deadline, context);
  }

  async #runInFlow(
    request: BatchRequest,
    deadline: number,
    context: RpcContext | undefined,
  ): Promise<BatchResponse | null> {
    const { caller: flow = "", calls, consistency, isSuspect, release = {} } = request;
    const { clock, machine } = this.#parts;
    const queuedAt = clock.now();
    const timeoutMs = deadline - queuedAt;
    let waiter!: Waiter;
    await new Promise<void>((onFirst, refuse) => {
      waiter = { flow, queuedAt, timeoutMs, calls: calls.length, onFirst, refuse };
      this.#admission.add(waiter);
    });
    const results: Result[] = [];
    let response: BatchResponse | null = null;
    // An admitted batch has already waited behind the caller's earlier ones.
    let slices = waiter.isAdmitted ? 1 : 0;
    try {
      do {
        for (let turn = this.#share.step(); turn !== null; turn = this.#share.step()) {
          await turn;
          slices++;
        }
        this.#local.recordWait(queuedAt, slices);
        while (this.#bulk !== null && this.#bulk.bytes >= maxQueryResponseBytes) {
          const { readers, ended } = this.#bulk;
          // Wait even if the batch is then refused. A caller in this process resends at once, and
          // would otherwise loop without ever yielding to the event loop.
          await ended;
          // If this connection just got a large response, make it resend the batch. Queuing its
          // batches here would produce responses faster than the connection can carry them.
          if (readers.has(context?.connection)) return response ?? { time: 0, results: null };
        }
        const run = this.#local.getQueryRunner(release, isSuspect);
        const position = machine.head;
        // A response has one position, by which a causal session decides whether a stale read is
        // new enough. If an entry was applied since the last slice, the new position would
        // overstate the earlier results. Respond with those alone; the caller resends the rest.
        const hasMoved = consistency === "stale" && response && response.position !== position;
        if (run === null || hasMoved) break;
        response = { time: 0, results, position };
        if (this.#runSlice(run, calls, results, waiter, context)) break;
        // Yield, so that the other flows queue for the next turn before this one.
        if (waiter.calls > 0) await Promise.resolve();
      } while (waiter.calls > 0 && !waiter.isRefused);
      return response;
    } finally {
      this.#admission.remove(waiter);
    }
  }

  /** Appends the results of the next calls. Returns whether the response is too large to go on. */
  #runSlice(
    run: RunQuery,
    calls: readonly Call[],
    results: Result[],
    waiter: Waiter,
    context: RpcContext | undefined,
  ): boolean {
    const { clock, executor } = this.#parts;
    const deadline = clock.now() + maxQueryRunMs;
    let bytes = getResponseSize({ time: 0, results });
    for (const call of calls.slice(results.length)) {
      const result = this.#runQuery(run, call, context === undefined);
      bytes += getSize(result);
      if (results.length > 0 && bytes > executor.maxEntryBytes) break;
      results.push(result);
      if (bytes >= maxQueryResponseBytes || clock.now() >= deadline) break;
    }
    this.#admission.advance(waiter, calls.length - results.length);
    // `TimeShare` counts the time after its last step as the process's other work, and lengthens
    // its slices to match. Mark the end of these queries, so that they do not count.
    void this.#share.step();
    if (bytes >= largeResponseBytes) this.#countBulkRead(context?.connection, bytes);
    return bytes >= Math.min(largeResponseBytes, executor.maxEntryBytes);
  }

  #countBulkRead(reader: unknown, bytes: number): void {
    if (this.#bulk === null) {
      const ended = new Promise<void>((resolve) =>
        this.#parts.scheduler.nextTurn(() => {
          this.#bulk = null;
          resolve();
        }),
      );
      this.#bulk = { bytes: 0, readers: new Set(), ended };
    }
    this.#bulk.bytes += bytes;
    this.#bulk.readers.add(reader);
  }

  #runQuery(run: RunQuery, [name, input]: Call, isLocal: boolean): Result {
    const { maxEntryBytes } = this.#parts.executor;
    try {
      const result = run(name, unpack(input));
      const copied = isLocal ? copyAndMeasure(result, maxEntryBytes / 2) : undefined;
      return copied ?? packResult(name, result, maxEntryBytes);
    } catch (error) {
      // `UNAVAILABLE` means that this node's rows are damaged. As one query's result, the error
      // would be final. Fail the whole batch instead, which the caller retries.
      if (isStoreError(error, "OCTOPII_UNAVAILABLE")) throw error;
      return [encodeError(this.#parts.filterFailure(error, "queries", name))];
    }
  }
}

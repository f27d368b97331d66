import { getErrorMessage, linkSignals, onAbort, orAborted, sleep } from "@octopii/common";
import { isRetryable } from "@octopii/core/client";
import type { Clock, Scheduler } from "@octopii/interfaces";
import type { LiveBudget, LiveOutcome, LiveQuerySource } from "@octopii/machine-common";
import { decodeValue } from "../../data/encoding/values.ts";
import { createUnavailableError, StoreError, toStoreError } from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
import { decodeError } from "../../execution/requests/wire-error.ts";
import type { CallerRelease } from "../../schema/release.ts";
import type { Position, RawChange } from "./history.ts";
import {
  catchUpTimeoutMs,
  type FeedCommand,
  type FeedMessage,
  type FeedRequest,
  type GroupMessage,
  type Heartbeat,
  heartbeatMs,
  type LiveRequest,
  maxSessionWatches,
  type OpenSession,
  type RawResult,
} from "./messages.ts";

/** The dependencies of a {@link FeedClient}. */
export interface FeedClientDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** How long a consumer waits while sessions fail. */
  readonly timeoutMs: number;
  /** Whether the local node is loading a snapshot, which takes long but is no outage. */
  readonly isRestoring?: () => boolean;
  /** Connects to the local node, or to any node of a remote cluster. */
  readonly open: OpenSession;
  readonly release: CallerRelease;
  /** Aborts when the node or client closes. Its reason ends every watch. */
  readonly closed: AbortSignal;
}

interface OpenGroup {
  readonly queries: readonly LiveRequest[];
  /** The outcomes of a revision whose last message has not arrived. */
  readonly partial: GroupMessage[];
  /** The newest outcomes by the index of their query, until the consumer takes them. */
  readonly unread: Map<number, GroupMessage>;
}

interface OpenWatch {
  readonly id: number;
  readonly request: FeedRequest | LiveRequest;
  readonly reportsProgress: boolean;
  /** If it is set, `request` describes the first query. */
  readonly group: OpenGroup | undefined;
  /** The position after `pages`, at which the next session resumes. */
  after: Position | undefined;
  /** The pages that the consumer has not finished. */
  readonly pages: RawChange[][];
  /** The newest result of a live query, until the consumer takes it. */
  result: RawResult | null;
  failure: { readonly error: unknown } | null;
  failingSince: number | undefined;
  readonly stopListening: () => void;
  /** Set while the consumer waits. */
  wake: (() => void) | undefined;
}

/** A session fails after this long without a message. A working node always sends one sooner. */
const maxSilenceMs = heartbeatMs + catchUpTimeoutMs + 1_000;
const retryDelayMs = 100;
/** The pages that a watch receives ahead of its consumer. */
const maxPages = 4;

/**
 * Runs the watches or the live queries of a node or client over one session, which exists while any
 * of them does. After a transient failure, it opens each of them again at its position.
 */
export class FeedClient implements LiveQuerySource {
  readonly #dependencies: FeedClientDependencies;

  readonly #watches = new Map<number, OpenWatch>();
  #sequence = 0;
  /** Null while there are no watches. */
  #running: AbortController | null = null;
  /** Null between two sessions. */
  #commands: CommandQueue | null = null;

  constructor(dependencies: FeedClientDependencies) {
    this.#dependencies = dependencies;
  }

  /** Aborted when the node or client closes. */
  get closed(): AbortSignal {
    return this.#dependencies.closed;
  }

  /**
   * Yields pages of changes. With `reportsProgress`, also yields each later revision up to which
   * there are no more changes.
   * @throws the reason of `signal`, or as `Store.watch`.
   */
  async *read(
    request: FeedRequest,
    reportsProgress: boolean,
    signal: AbortSignal,
  ): AsyncGenerator<readonly RawChange[] | number> {
    const watch = this.#add(request, signal, reportsProgress);
    let reported = request.after?.revision ?? -1;
    try {
      for (;;) {
        signal.throwIfAborted();
        const { id, pages, after, failure } = watch;
        const [page] = pages;
        if (page !== undefined) {
          yield page;
          reported = (page.at(-1) as RawChange)[0];
          pages.shift();
          this.#commands?.push({ type: "credit", id });
        } else if (failure !== null) throw failure.error;
        else if (reportsProgress && isEndOfRevision(after) && after.revision > reported) {
          reported = after.revision;
          yield reported;
        } else await waitForMessage(watch);
      }
    } finally {
      this.#end(watch, undefined);
    }
  }

  /**
   * Yields each result of a live query that is the newest, and differs from the one before it.
   * @throws the reason of `signal`, or as `Store.live`.
   */
  async *follow(request: LiveRequest, signal: AbortSignal): AsyncGenerator<RawResult> {
    const watch = this.#add(request, signal, false);
    let previous: Uint8Array | undefined;
    try {
      for (;;) {
        signal.throwIfAborted();
        const { result: next, failure } = watch;
        watch.result = null;
        if (next !== null) {
          if (previous === undefined || Buffer.compare(previous, next.result) !== 0) yield next;
          previous = next.result;
        } else if (failure !== null) throw failure.error;
        else await waitForMessage(watch);
      }
    } finally {
      this.#end(watch, undefined);
    }
  }

  async *followGroup(
    queries: readonly LiveRequest[],
    budget: LiveBudget,
    signal: AbortSignal,
  ): AsyncGenerator<LiveOutcome[]> {
    this.closed.throwIfAborted();
    const { name, input } = queries[0] as LiveRequest;
    const request = { name, input, group: { ...budget, size: queries.length } };
    const unread = new Map<number, GroupMessage>();
    const watch = this.#add(request, signal, false, { queries, partial: [], unread });
    const stopListening = onAbort(this.closed, (reason) => this.#end(watch, reason));
    try {
      for (;;) {
        if (watch.failure !== null) throw watch.failure.error;
        const outcomes = [...unread.values()].map(toOutcome);
        unread.clear();
        if (outcomes.length > 0) yield outcomes;
        else await waitForMessage(watch);
      }
    } finally {
      stopListening();
      this.#end(watch, undefined);
    }
  }

  #add(
    request: OpenWatch["request"],
    signal: AbortSignal,
    reportsProgress: boolean,
    group?: OpenGroup,
  ): OpenWatch {
    signal.throwIfAborted();
    if (this.#watches.size >= maxSessionWatches) {
      const message = `${maxSessionWatches} watches or live queries are open. End some, or let one serve several consumers.`;
      throw new StoreError("OCTOPII_BUSY", message);
    }
    const watch: OpenWatch = {
      id: this.#sequence++,
      request: { ...request, release: this.#dependencies.release },
      reportsProgress,
      group,
      after: request.after,
      pages: [],
      result: null,
      failure: null,
      failingSince: undefined,
      stopListening: onAbort(signal, (reason) => this.#end(watch, reason)),
      wake: undefined,
    };
    this.#watches.set(watch.id, watch);
    for (const command of toOpenCommands(watch)) this.#commands?.push(command);
    if (this.#running === null) {
      this.#running = new AbortController();
      void this.#run(this.#running.signal);
    }
    return watch;
  }

  #end(watch: OpenWatch, error: unknown): void {
    if (!this.#watches.delete(watch.id)) return;
    watch.stopListening();
    watch.failure = { error };
    watch.wake?.();
    this.#commands?.push({ type: "close", id: watch.id });
    if (this.#watches.size > 0) return;
    this.#running?.abort();
    this.#running = null;
    this.#commands = null;
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const cause = await this.#runSession(signal);
      if (signal.aborted) return;
      this.#commands = null;
      for (const watch of this.#watches.values()) this.#recordFailure(watch, cause);
      await sleep(this.#dependencies.scheduler, retryDelayMs, signal);
    }
  }

  /** Resolves with the error that ended the session. */
  async #runSession(signal: AbortSignal): Promise<unknown> {
    const { open, scheduler } = this.#dependencies;
    const attempt = new AbortController();
    const unlink = linkSignals(attempt, signal);
    const onSilence = (): void =>
      attempt.abort(createUnavailableError(`The node sent nothing for ${maxSilenceMs} ms.`));
    for (const { group } of this.#watches.values()) group?.partial.splice(0);
    this.#commands = new CommandQueue([...this.#watches.values()].flatMap(toOpenCommands));
    const commands = this.#commands.read(attempt.signal);
    const messages = open(commands, attempt.signal)[Symbol.asyncIterator]();
    try {
      for (;;) {
        attempt.signal.throwIfAborted();
        const timer = scheduler.setTimer(maxSilenceMs, onSilence);
        const next = await orAborted(messages.next(), attempt.signal).finally(() => timer.cancel());
        signal.throwIfAborted();
        if (next.done) throw createUnavailableError("The node ended the feed.");
        this.#receive(next.value);
      }
    } catch (error) {
      return error;
    } finally {
      unlink();
      attempt.abort();
      messages.return?.().catch(() => undefined);
    }
  }

  #receive(message: FeedMessage): void {
    if (message.type === "heartbeat") return this.#advance(message);
    const watch = this.#watches.get(message.id);
    if (watch === undefined) return;
    if (message.type === "error") {
      const { error } = message;
      return this.#end(watch, isRejection(error) ? error : toStoreError(error, "failed"));
    }
    if (message.type === "result") {
      watch.after = { revision: message.revision };
      watch.result = message;
      watch.failingSince = undefined;
    } else if (message.type === "outcome") {
      const { partial, unread } = watch.group as OpenGroup;
      partial.push(message);
      if (!message.isLast) return;
      for (const outcome of partial.splice(0)) unread.set(outcome.index, outcome);
      watch.after = { revision: message.revision };
      watch.failingSince = undefined;
    } else {
      const { changes, revision, rowKey } = message;
      watch.after = { revision, rowKey };
      if (changes.length > 0) {
        watch.pages.push(changes);
        watch.failingSince = undefined;
      }
    }
    watch.wake?.();
  }

  #advance({ revision, lastId, behind }: Heartbeat): void {
    const skipped = new Set(behind);
    const position = { revision };
    for (const watch of this.#watches.values()) {
      watch.failingSince = undefined;
      if (watch.id > lastId || skipped.has(watch.id) || "name" in watch.request) continue;
      if (watch.after === undefined || watch.after.revision > revision) continue;
      watch.after = position;
      if (watch.reportsProgress) watch.wake?.();
    }
  }

  #recordFailure(watch: OpenWatch, cause: unknown): void {
    const { clock, timeoutMs } = this.#dependencies;
    if (!isRetryable(cause, true)) return this.#end(watch, toStoreError(cause, "failed"));
    // An outage that ends before the consumer needs the next change does not fail the watch.
    if (watch.wake === undefined) return;
    if (this.#dependencies.isRestoring?.()) watch.failingSince = undefined;
    watch.failingSince ??= clock.now();
    if (clock.now() - watch.failingSince < timeoutMs) return;
    const { request } = watch;
    const [subject, remedy] =
      "name" in request
        ? [`live query ${request.name}`, "subscribe again"]
        : [`watch of table ${request.table}`, "resume after the last change"];
    const message = `The ${subject} failed for ${timeoutMs} ms. Check that a majority of the nodes is reachable, then ${remedy}. Cause: ${getErrorMessage(cause)}`;
    this.#end(watch, createUnavailableError(message, { cause }));
  }
}

const isEndOfRevision = (position: Position | undefined): position is Position =>
  position !== undefined && position.rowKey === undefined;

function toOpenCommands({ id, request, group, after, pages }: OpenWatch): FeedCommand[] {
  if (!("name" in request))
    return [{ type: "open", id, credit: maxPages - pages.length, ...request, after }];
  const queries = group?.queries ?? [request];
  return queries.map(({ name, input }) => ({
    type: "subscribe",
    id,
    ...request,
    name,
    input,
    after,
  }));
}

const toOutcome = ({ index, encoded, isError }: GroupMessage): LiveOutcome =>
  isError
    ? { index, error: decodeError(encoded) }
    : { index, encoded, decode: () => decodeValue(encoded) };

async function waitForMessage(watch: OpenWatch): Promise<void> {
  await new Promise<void>((resolve) => {
    watch.wake = resolve;
  });
  watch.wake = undefined;
}

/** The commands that a session has not sent yet. */
class CommandQueue {
  readonly #commands: FeedCommand[];
  #wake: (() => void) | undefined;

  constructor(commands: FeedCommand[]) {
    this.#commands = commands;
  }

  push(command: FeedCommand): void {
    this.#commands.push(command);
    this.#wake?.();
  }

  async *read(signal: AbortSignal): AsyncGenerator<FeedCommand> {
    onAbort(signal, () => this.#wake?.());
    while (!signal.aborted) {
      if (this.#commands.length > 0) yield* this.#commands.splice(0);
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}

import {
  aSignal,
  between,
  boolean,
  checkOptions,
  defaultMaxEntryBytes,
  maxTimerMs,
  oneOf,
  orAborted,
  type Rules,
  toAbortError,
  toHex,
} from "@octopii/common";
import type { Consistency } from "@octopii/core";
import type { Clock } from "@octopii/interfaces";
import { copyPlain, notPlain } from "../../data/encoding/copy-plain.ts";
import { createTooLargeError, type StoreError, toStoreError } from "../../definition/errors.ts";
import { aKey } from "../../definition/rules.ts";
import {
  type CallOptions,
  type CommandOptions,
  isRejection,
  type QueryOptions,
} from "../../definition/store.ts";
import type { Tracing } from "../../definition/tracing.ts";
import {
  type BatchResponse,
  type Call,
  type CallLease,
  getSize,
  isJobCall,
  type Packed,
  packInput,
  pollCommand,
  type StatePosition,
  safeBatchBytes,
  unpack,
} from "../../execution/requests/batch.ts";
import type { BatchRequest } from "../rpc/protocol.ts";
import { Batcher, type BatcherDependencies, type CallKind, type SendBatch } from "./batcher.ts";
import type { SessionPosition } from "./causal-session.ts";

/** Runs queries on a node in this process, without a batch. */
export interface DirectReader {
  /**
   * Returns the node's state if one query with this consistency may run now, and otherwise null.
   */
  getPosition(consistency: Consistency): StatePosition | null;
  /** Returns a copy of the result, or {@link notRun} if the query must wait or be retried. */
  query(name: string, input: unknown): unknown;
}

export const notRun: unique symbol = Symbol("notRun");

/** The options that a node and a client share. */
export interface CallerOptions {
  readonly requestTimeoutMs?: number | undefined;
  readonly maxEntryBytes?: number | undefined;
  readonly recordStacks?: boolean | undefined;
  readonly tracing?: Tracing | undefined;
}

/** The same default as in `@octopii/core`. */
export const defaultRequestTimeoutMs = 10_000;

const callRules = { timeoutMs: between(0, Number.MAX_SAFE_INTEGER), signal: aSignal };
const queryRules: Rules<QueryOptions> = {
  ...callRules,
  consistency: oneOf("linearizable", "lease", "stale"),
};
const commandRules: Rules<CommandOptions> = {
  ...callRules,
  reserved: boolean,
  background: boolean,
  idempotencyKey: aKey,
};

export function createInputTooLargeError([name, input]: Call, maxBytes: number): StoreError {
  return createTooLargeError(
    `The input of ${name} is ${getSize(input)} bytes, which exceeds maxEntryBytes (${maxBytes}). Split it across several calls.`,
  );
}

/**
 * Returns the name of a call's span, or null if it is not traced. Most built-in calls are not,
 * because a worker's own calls would join the trace of whichever request woke it.
 */
function getSpanName(kind: "commands" | "queries", name: string): string | null {
  if (name[0] !== "$") return `${kind}.${name}`;
  return name === "$jobs.enqueue" || name === "$jobs.complete" ? name.slice(1) : null;
}

type CommandQueue = "command" | "background" | "job" | "backgroundJob" | "reserved" | "poll";

function chooseQueue(call: Call, options: CommandOptions | undefined): CommandQueue {
  const [name] = call;
  if (options?.reserved && options.background)
    throw new TypeError(`commands.${name}(): set either reserved or background, not both.`);
  if (options?.reserved) return "reserved";
  if (name === pollCommand) return "poll";
  if (isJobCall(call)) return options?.background ? "backgroundJob" : "job";
  return options?.background ? "background" : "command";
}

const noReader = (): undefined => undefined;

/** The methods of a {@link Caller} that make calls, bound to it. */
export type Calls = Pick<Caller, "command" | "query">;

/** Validates and encodes the calls of one node or client, and batches those of each kind. */
export class Caller {
  readonly #batchers: Readonly<Record<Consistency | CommandQueue, Batcher>>;
  readonly #requestTimeoutMs: number;
  readonly #maxInputBytes: number;
  readonly #tracing: Tracing | undefined;
  readonly #clock: Clock;
  #getReader: () => DirectReader | undefined;

  /** @param getReader - Returns the reader of the node, if that runs in this process. */
  constructor(
    sendRequest: (request: BatchRequest, timeoutMs: number) => Promise<BatchResponse>,
    options: CallerOptions,
    dependencies: BatcherDependencies,
    getReader: () => DirectReader | undefined = noReader,
  ) {
    this.#getReader = getReader;
    this.#clock = dependencies.clock;
    this.#requestTimeoutMs = options.requestTimeoutMs ?? defaultRequestTimeoutMs;
    this.#maxInputBytes = options.maxEntryBytes ?? defaultMaxEntryBytes;
    this.#tracing = options.tracing;
    const caller = toHex(dependencies.random.bytes(8));
    const idPrefix = toHex(dependencies.random.bytes(12));
    const frameBytes = this.#maxInputBytes + safeBatchBytes;
    const create = (kind: CallKind, fields: Partial<BatchRequest>, prefix?: string): Batcher => {
      const send: SendBatch = (batch, timeoutMs) =>
        sendRequest({ ...batch, caller, ...fields }, timeoutMs);
      return new Batcher(send, kind, frameBytes, dependencies, prefix);
    };
    // The leader queues each caller ID separately. With an ID of their own, background commands
    // never queue ahead of this caller's other commands.
    const inBackground = { caller: `${caller}/background` };
    this.#batchers = {
      command: create("commands", {}, idPrefix),
      job: create("ownCommands", {}),
      // The leader delays its response to an idle worker's poll while there are no jobs. A batch
      // has only one response, so polls must not share one with other commands.
      poll: create("ownCommands", {}),
      reserved: create("ownCommands", { isReserved: true }),
      linearizable: create("queries", { consistency: "linearizable" }),
      lease: create("queries", { consistency: "lease" }),
      stale: create("queries", { consistency: "stale" }),
      background: create("background", inBackground, `b-${idPrefix}`),
      backgroundJob: create("background", inBackground, `j-${idPrefix}`),
    };
  }

  command(
    name: string,
    input: unknown,
    options?: CommandOptions,
    lease?: CallLease,
    session?: SessionPosition,
  ): Promise<unknown> {
    const add = (traceContext?: string): Promise<unknown> => {
      if (options?.signal?.aborted) throw toAbortError(options.signal.reason);
      const packed = this.#pack(name, input);
      const call: Call = [name, packed, options?.idempotencyKey, lease, traceContext];
      const batcher = this.#batchers[chooseQueue(call, options)];
      return batcher.add(call, this.#getTimeoutMs(options), options?.signal, session?.confirm);
    };
    try {
      if (options !== undefined) checkOptions(`commands.${name}()`, options, commandRules);
      const spanName = this.#tracing && getSpanName("commands", name);
      return spanName ? this.#tracing.trace({ name: spanName, kind: "call" }, add) : add();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** @param session - Decides the consistency, which must then not be in `options`. */
  query(
    name: string,
    input: unknown,
    options?: QueryOptions,
    session?: SessionPosition,
  ): Promise<unknown> {
    try {
      if (options !== undefined)
        checkOptions(`queries.${name}()`, options, session ? (callRules as never) : queryRules);
      const spanName = this.#tracing && getSpanName("queries", name);
      if (!spanName) return this.#query(name, input, options, session);
      return this.#tracing.trace({ name: spanName, kind: "call" }, () =>
        this.#query(name, input, options, session),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  bind(): Calls {
    return { command: this.command.bind(this), query: this.query.bind(this) };
  }

  /** Rejects later calls, and resolves when the pending ones, except polls, have settled. */
  async drain(): Promise<void> {
    this.#getReader = noReader;
    const { poll, ...awaited } = this.#batchers;
    await Promise.all(Object.values(awaited).map((batcher) => batcher.drain()));
  }

  close(): void {
    this.#getReader = noReader;
    for (const batcher of Object.values(this.#batchers)) batcher.close();
  }

  #query(
    name: string,
    input: unknown,
    options: QueryOptions | undefined,
    session: SessionPosition | undefined,
  ): Promise<unknown> {
    const signal = options?.signal;
    signal?.throwIfAborted();
    let consistency = session?.isKnown ? "stale" : (options?.consistency ?? "linearizable");
    const timeoutMs = this.#getTimeoutMs(options);
    const reader = timeoutMs > 0 ? this.#getReader() : undefined;
    const position = reader?.getPosition(consistency);
    if (reader && position) {
      if (consistency !== "stale") session?.confirm(position);
      const isBehind = session?.accept(position) === false;
      const result = isBehind ? notRun : this.#queryDirectly(reader, name, input);
      if (isBehind) consistency = "linearizable";
      // As with a batch, an abort in the same tick rejects the call.
      if (result !== notRun)
        return signal ? orAborted(Promise.resolve(result), signal) : Promise.resolve(result);
    }
    const call: Call = [name, this.#pack(name, input)];
    if (session && consistency === "stale") return this.#queryIfCurrent(call, options, session);
    return this.#batchers[consistency].add(call, timeoutMs, signal, session?.confirm);
  }

  #queryDirectly(reader: DirectReader, name: string, input: unknown): unknown {
    const copy = copyPlain(input, this.#maxInputBytes / 2);
    const own = copy === notPlain ? unpack(this.#pack(name, input)) : copy;
    try {
      return reader.query(name, own);
    } catch (error) {
      throw isRejection(error) ? error : toStoreError(error, "failed");
    }
  }

  /**
   * Makes a stale read, and repeats it as a linearizable one if the node was behind the session.
   *
   * The session's position comes from a token, which a browser may have forged. Waiting for the
   * node to reach it could therefore take forever. A linearizable read sees every committed write,
   * so it satisfies any genuine token.
   */
  async #queryIfCurrent(
    call: Call,
    options: CallOptions | undefined,
    session: SessionPosition,
  ): Promise<unknown> {
    const { stale, linearizable } = this.#batchers;
    const timeoutMs = this.#getTimeoutMs(options);
    const startedAt = this.#clock.now();
    let isBehind = false;
    try {
      const result = await stale.add(call, timeoutMs, options?.signal, (position) => {
        isBehind = !session.accept(position);
      });
      if (!isBehind) return result;
    } catch (error) {
      if (!isBehind) throw error;
    }
    options?.signal?.throwIfAborted();
    // Only calls with the same timeout share a batch, so count the elapsed time in steps.
    const elapsedMs = 100 * Math.floor((this.#clock.now() - startedAt) / 100);
    const leftMs = Math.max(0, timeoutMs - elapsedMs);
    return linearizable.add(call, leftMs, options?.signal, session.confirm);
  }

  #pack(name: string, input: unknown): Packed {
    const packed = packInput(input);
    if (getSize(packed) <= this.#maxInputBytes) return packed;
    throw createInputTooLargeError([name, packed], this.#maxInputBytes);
  }

  #getTimeoutMs(options: CallOptions | undefined): number {
    return Math.min(options?.timeoutMs ?? this.#requestTimeoutMs, maxTimerMs);
  }
}

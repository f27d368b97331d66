import {
  aSignal,
  between,
  boolean,
  checkOptions,
  defaultMaxEntryBytes,
  maxTimerMs,
  oneOf,
  type Rules,
  rule,
} from "@octopii/common";
import type { Consistency } from "@octopii/core/client";
import { StoreError } from "../../definition/errors.js";
import type { CommandOptions, QueryOptions } from "../../definition/store.js";
import type { Tracing } from "../../definition/tracing.js";
import {
  type BatchResponse,
  type Call,
  type CallLease,
  getSize,
  maxIdempotencyKeyChars,
  pack,
  safeBatchBytes,
} from "../../execution/requests/batch.js";
import type { BatchRequest } from "../rpc/protocol.js";
import { Batcher, type BatcherDependencies } from "./batcher.js";

/** The options that a node and a client share. */
export interface CallerOptions {
  readonly requestTimeoutMs?: number | undefined;
  readonly maxEntryBytes?: number | undefined;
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
  idempotencyKey: rule(
    `a well-formed string of 1 to ${maxIdempotencyKeyChars} characters`,
    (key) =>
      typeof key === "string" &&
      key !== "" &&
      key.length <= maxIdempotencyKeyChars &&
      !/\p{Surrogate}/u.test(key),
  ),
};

export function createInputTooLargeError([name, input]: Call, maxBytes: number): StoreError {
  const message = `The input of ${name} is ${getSize(input)} bytes, which exceeds maxEntryBytes (${maxBytes}). Split it across several calls.`;
  return new StoreError("OCTOPII_TOO_LARGE", message);
}

/**
 * Returns null for most built-in calls. A worker's own calls would otherwise join the trace of
 * whichever request woke it.
 */
function getSpanName(kind: "commands" | "queries", name: string): string | null {
  if (name[0] !== "$") return `${kind}.${name}`;
  return name === "$jobs.enqueue" || name === "$jobs.complete" ? name.slice(1) : null;
}

/** Validates and encodes the calls of one node or client, and batches those of each kind. */
export class Caller {
  readonly #batchers: Readonly<Record<Consistency | "command" | "reserved", Batcher>>;
  readonly #requestTimeoutMs: number;
  readonly #maxInputBytes: number;
  readonly #tracing: Tracing | undefined;

  constructor(
    send: (request: BatchRequest, timeoutMs: number) => Promise<BatchResponse>,
    options: CallerOptions,
    dependencies: BatcherDependencies,
  ) {
    this.#requestTimeoutMs = options.requestTimeoutMs ?? defaultRequestTimeoutMs;
    this.#maxInputBytes = options.maxEntryBytes ?? defaultMaxEntryBytes;
    this.#tracing = options.tracing;
    const frameBytes = this.#maxInputBytes + safeBatchBytes;
    const forQueries = (consistency: Consistency) =>
      new Batcher(
        (batch, timeoutMs) => send({ ...batch, consistency }, timeoutMs),
        true,
        frameBytes,
        dependencies,
      );
    this.#batchers = {
      command: new Batcher(send, false, frameBytes, dependencies),
      reserved: new Batcher(
        (batch, timeoutMs) => send({ ...batch, isReserved: true }, timeoutMs),
        false,
        frameBytes,
        dependencies,
      ),
      linearizable: forQueries("linearizable"),
      lease: forQueries("lease"),
      stale: forQueries("stale"),
    };
  }

  command(
    name: string,
    input: unknown,
    options?: CommandOptions,
    lease?: CallLease,
  ): Promise<unknown> {
    try {
      if (options !== undefined) checkOptions(`commands.${name}()`, options, commandRules);
      const batcher = this.#batchers[options?.reserved ? "reserved" : "command"];
      const spanName = this.#tracing && getSpanName("commands", name);
      if (!spanName) return this.#add(batcher, name, input, options, lease);
      return this.#tracing.trace({ name: spanName, kind: "call" }, (context) =>
        this.#add(batcher, name, input, options, lease, context),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  query(name: string, input: unknown, options?: QueryOptions): Promise<unknown> {
    try {
      if (options !== undefined) checkOptions(`queries.${name}()`, options, queryRules);
      const batcher = this.#batchers[options?.consistency ?? "linearizable"];
      const spanName = this.#tracing && getSpanName("queries", name);
      if (!spanName) return this.#add(batcher, name, input, options);
      return this.#tracing.trace({ name: spanName, kind: "call" }, () =>
        this.#add(batcher, name, input, options),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Rejects later calls, and resolves when the pending ones have settled. */
  async drain(): Promise<void> {
    await Promise.all(Object.values(this.#batchers).map((batcher) => batcher.drain()));
  }

  close(): void {
    for (const batcher of Object.values(this.#batchers)) batcher.close();
  }

  #add(
    batcher: Batcher,
    name: string,
    input: unknown,
    options?: CommandOptions,
    lease?: CallLease,
    traceContext?: string,
  ): Promise<unknown> {
    options?.signal?.throwIfAborted();
    const packed = pack(input, "The input");
    if (getSize(packed) > this.#maxInputBytes)
      throw createInputTooLargeError([name, packed], this.#maxInputBytes);
    const timeoutMs = Math.min(options?.timeoutMs ?? this.#requestTimeoutMs, maxTimerMs);
    const call: Call = [name, packed, options?.idempotencyKey, lease, traceContext];
    return batcher.add(call, timeoutMs, options?.signal);
  }
}

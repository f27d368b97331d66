import { getBackoffMs, linkSignals, toAbortError } from "@octopii/common";
import { isRpcError } from "@octopii/rpc";
import type { Channel } from "@octopii/rpc/channel";
import { getOutcome, isRetryable } from "../protocol/error-mapping.ts";
import { type PutRequest, putFileMethod, splitBytes } from "../protocol/file-methods.ts";
import { uploadName } from "../protocol/file-ref.ts";
import type { PutSource } from "../protocol/put-source.ts";
import { deadlineError, withOutcome } from "../protocol/retry.ts";
import { watchProgress } from "../protocol/watch-progress.ts";
import { CoreError } from "../types/errors.ts";
import type { FileInfo, PutOptions } from "../types/files.ts";
import type { ClientContext } from "./client-context.ts";

/** Each node gives a put a new timeout, so nodes that keep failing could prolong it forever. */
const maxAcceptedAttempts = 4;
const maxBackoffMs = 1_000;
/** The node shows this often in each timeout that it is still running the put. */
const pulsesPerTimeout = 3;

interface Put {
  readonly request: PutRequest & { readonly timeoutMs: number };
  readonly source: PutSource;
  readonly onProgress: PutOptions["onProgress"];
  /** Aborts with the caller's signal, or at the put's deadline. */
  readonly signal: AbortSignal;
  attempt: Attempt | null;
  acceptedAttempts: number;
}

interface Attempt {
  readonly stop: AbortController;
  readonly startedAt: number;
  /** The member that has received the request. Null while it waits in the channel. */
  address: string | null;
  /** Whether the node has been sent the end of a named file, and so may publish it at any time. */
  mayTakeEffect: boolean;
}

/**
 * Sends a client's puts, each to one node. That node fails a put for which the cluster makes no
 * progress, so the client only has to notice a node that is silent.
 *
 * A second node would take a resent put for a new call, and a frozen node may still wake up and
 * publish its own over a later write. A put is therefore resent only if its node has reported that
 * it failed, or has not been sent its end. An upload can replace only equal content, and has no
 * effect until a command stores its reference, so it is resent in any case.
 */
export class ClientPutter {
  readonly #channel: Channel;
  readonly #context: ClientContext;
  /** The replies of each member. While it answers other puts, a silent one is waiting its turn. */
  readonly #replies = new Map<string, number>();

  constructor(channel: Channel, context: ClientContext) {
    this.#channel = channel;
    this.#context = context;
  }

  async put(name: string, source: PutSource, options: PutOptions): Promise<FileInfo> {
    const { onProgress, replace, timeoutMs = this.#context.requestTimeoutMs } = options;
    const stop = new AbortController();
    const unlink = linkSignals(stop, options.signal);
    try {
      const isInline = (await source.readInline(stop.signal)) !== null;
      const request = {
        name,
        replace,
        timeoutMs,
        pulseMs: timeoutMs / pulsesPerTimeout,
        wantsProgress: !isInline || onProgress !== undefined,
        isQuiet: onProgress === undefined,
      };
      const { signal } = stop;
      const put = { request, source, onProgress, signal, attempt: null, acceptedAttempts: 0 };
      return await this.#run(put, stop);
    } catch (error) {
      throw options.signal?.aborted ? toAbortError(options.signal.reason) : error;
    } finally {
      unlink();
    }
  }

  async #run(put: Put, stop: AbortController): Promise<FileInfo> {
    const { clock, scheduler, retryTimers } = this.#context;
    const { source, signal } = put;
    const { timeoutMs } = put.request;
    let lastError: unknown;
    const onIdle = (part: number): void => {
      if (part < 1) return this.#leaveSilentNode(put, part);
      const outcome = put.attempt?.mayTakeEffect ? "unknown" : "failed";
      const message = `The node did not respond to the put for ${timeoutMs} ms. Check the cluster, or raise timeoutMs.`;
      const isUnsent = lastError !== undefined && put.attempt?.address == null;
      const silence = new CoreError("OCTOPII_TIMEOUT", message, { outcome });
      stop.abort(isUnsent ? deadlineError(lastError) : silence);
    };
    const stopWatching = watchProgress(scheduler, timeoutMs, this.#trackProgress(put), onIdle);
    try {
      for (let failures = 0; ; failures++) {
        const startedAt = clock.now();
        const attempt = {
          stop: new AbortController(),
          startedAt,
          address: null,
          mayTakeEffect: false,
        };
        try {
          return await this.#send(put, attempt);
        } catch (cause) {
          // RPC wraps the source's error, and cannot know that a put without its end has no effect.
          if (source.failure !== undefined) throw source.failure.error;
          signal.throwIfAborted();
          lastError = attempt.mayTakeEffect ? cause : withOutcome(cause, "failed");
          if (!this.#mayResend(put, attempt, lastError)) throw lastError;
        }
        await retryTimers.sleep(getBackoffMs(failures, 1, maxBackoffMs), signal);
      }
    } finally {
      stopWatching();
    }
  }

  /** Returns a function whose result changes whenever the put's current node has replied. */
  #trackProgress(put: Put): () => number {
    let progress = 0;
    let seen = new Map(this.#replies);
    return () => {
      if (put.source.isWaiting) return Number.NaN;
      const address = put.attempt?.address ?? this.#channel.preferredAddress;
      if (this.#replies.get(address) !== seen.get(address)) progress++;
      seen = new Map(this.#replies);
      return progress;
    };
  }

  /** Ends an attempt that can move, once the client has found that another member leads. */
  #leaveSilentNode({ attempt, source }: Put, idlePart: number): void {
    if (idlePart < 0.5 || attempt?.address == null || attempt.mayTakeEffect) return;
    if (!source.isRepeatable || attempt.address === this.#channel.preferredAddress) return;
    const message = `The node at ${attempt.address} does not respond.`;
    attempt.stop.abort(new CoreError("OCTOPII_UNAVAILABLE", message));
  }

  #mayResend(put: Put, { startedAt }: Attempt, error: unknown): boolean {
    if (!put.source.isRepeatable || put.acceptedAttempts >= maxAcceptedAttempts) return false;
    if (getOutcome(error) !== "failed" || !isRetryable(error, true)) return false;
    // A node that has itself waited for the cluster has used up the put's time.
    const hasWaited = this.#context.clock.now() - startedAt >= put.request.timeoutMs / 2;
    return !(hasWaited && isNodesTimeout(error));
  }

  async #send(put: Put, attempt: Attempt): Promise<FileInfo> {
    const { signal } = attempt.stop;
    const unlink = linkSignals(attempt.stop, put.signal);
    const accepted = Promise.withResolvers<void>();
    const requests = this.#createRequests(put, attempt, accepted.promise);
    let isAccepted = false;
    put.attempt = attempt;
    try {
      for await (const reply of this.#channel.stream(putFileMethod, requests, { signal })) {
        const address = attempt.address ?? this.#channel.preferredAddress;
        this.#replies.set(address, (this.#replies.get(address) ?? 0) + 1);
        if ("name" in reply) return reply as FileInfo;
        if (!isAccepted) put.acceptedAttempts++;
        isAccepted = true;
        accepted.resolve();
        if ("member" in reply) put.onProgress?.(reply);
      }
    } catch (error) {
      attempt.stop.abort(error);
      throw signal.reason;
    } finally {
      put.attempt = null;
      unlink();
    }
    const message = "The node ended the put without a result. Check the file with stat().";
    throw new CoreError("OCTOPII_INTERNAL", message, { outcome: "unknown" });
  }

  /** A closing node refuses a put, so a stream is used up only after a node has accepted it. */
  async *#createRequests(
    { request, source }: Put,
    attempt: Attempt,
    accepted: Promise<void>,
  ): AsyncGenerator<PutRequest | Uint8Array, void, void> {
    const { signal } = attempt.stop;
    yield request;
    attempt.address = this.#channel.preferredAddress;
    for await (const part of source.read(signal, accepted)) yield* splitBytes(part);
    signal.throwIfAborted();
    attempt.mayTakeEffect = request.name !== uploadName;
  }
}

/** Whether a node has given this error, and neither because it is closing nor halted. */
function isNodesTimeout(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const code = isRpcError(error) ? error.details?.code : undefined;
  if (code === undefined) return isNodesTimeout(error.cause);
  return code === "OCTOPII_UNAVAILABLE" || code === "OCTOPII_TIMEOUT";
}

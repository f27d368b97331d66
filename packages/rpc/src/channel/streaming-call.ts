import { onAbort } from "@octopii/common";
import type { CallOptions } from "../connection/client.js";
import type { StreamMethod } from "../method.js";
import { Attempts, type ChannelState } from "./attempts.js";
import type { Link } from "./connection-pool.js";
import type { ChannelCallOptions } from "./types.js";

type Messages<Message> = Iterable<Message> | AsyncIterable<Message>;

const done: IteratorReturnResult<undefined> = Object.freeze({ done: true, value: undefined });

/**
 * One streaming call on a channel. The first `next()` starts it. It is retried only before its
 * first response, and only while all of its requests can be read again.
 */
export class StreamingCall<Request, Response>
  extends Attempts
  implements AsyncIterableIterator<Response>
{
  readonly #method: StreamMethod<Request, Response>;
  readonly #requests: Messages<Request>;
  /** Ends the wait for a connection or a retry. */
  readonly #opening = new AbortController();
  #first: Promise<IteratorResult<Response>> | null = null;
  #responses: AsyncIterator<Response> | null = null;
  /** Handles an error after the first response. Null until then. */
  #onError: ((error: unknown) => Promise<never>) | null = null;
  #isConsumed = false;
  #isEnded = false;

  constructor(
    channel: ChannelState,
    method: StreamMethod<Request, Response>,
    requests: Messages<Request>,
    options: ChannelCallOptions,
  ) {
    // The deadline 0 is a placeholder. `#open` sets the real one at the first `next()`.
    super(channel, method.name, options, 0);
    this.#method = method;
    this.#requests = Array.isArray(requests)
      ? requests
      : observe(requests, () => {
          this.#isConsumed = true;
        });
    this.signal = this.#opening.signal;
  }

  next(): Promise<IteratorResult<Response>> {
    if (this.#isEnded) return Promise.resolve(done);
    if (this.#onError !== null)
      return (this.#responses as AsyncIterator<Response>).next().catch(this.#onError);
    if (this.#first !== null)
      return this.#first.then(
        () => this.next(),
        () => done,
      );
    this.#first = this.#open();
    return this.#first;
  }

  async return(): Promise<IteratorResult<Response>> {
    this.#isEnded = true;
    if (this.#onError === null) this.#opening.abort();
    await this.#responses?.return?.();
    return done;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #open(): Promise<IteratorResult<Response>> {
    const { signal, timeoutMs = this.channel.defaultTimeoutMs } = this.options;
    this.restartDeadline(timeoutMs);
    if (signal?.aborted) this.#opening.abort(signal.reason);
    const unlink = onAbort(signal, (reason) => this.#opening.abort(reason));
    try {
      for (;;) {
        const first = await this.#attempt(await this.connect());
        if (first !== null) return first;
      }
    } catch (error) {
      if (this.#isEnded) return done;
      this.#isEnded = true;
      throw this.toFinalError(error);
    } finally {
      unlink();
    }
  }

  /** Returns the first result, or null when the next attempt is due. */
  async #attempt(link: Link): Promise<IteratorResult<Response> | null> {
    if (this.#isEnded) return done;
    const { clock, policy, connectTimeoutMs, defaultTimeoutMs } = this.channel;
    const { signal, metadata, address } = this.options;
    const timeoutMs = this.options.timeoutMs === undefined ? undefined : this.getRemainingMs();
    const sentAt = clock.now();
    const options = { timeoutMs, signal, metadata } as CallOptions;
    this.#responses = link.client
      .stream(this.#method, this.#requests, options)
      [Symbol.asyncIterator]();
    if (address === undefined) this.channel.slowCalls.watch();
    try {
      const first = await this.#responses.next();
      if (this.#isEnded) return done;
      link.usedAt = sentAt;
      this.#onError = (error) => this.#fail(error, link, sentAt);
      if (address === undefined) policy.onResponse?.(link.address, this.method);
      return first;
    } catch (error) {
      // A stream without a deadline still has one for connecting. If it fails after waiting hours
      // for its first response, that deadline has long passed and would prevent a reconnection, so
      // it restarts. After a quick failure it does not, or the retries would never end.
      if (timeoutMs === undefined && clock.now() - sentAt >= connectTimeoutMs)
        this.restartDeadline(defaultTimeoutMs);
      await this.recover(error, link, sentAt, !this.#isConsumed);
      return null;
    }
  }

  async #fail(error: unknown, link: Link, sentAt: number): Promise<never> {
    // The caller has seen responses, so the stream must not restart. With `canResend` false,
    // `recover` always rejects, but still moves later calls away from a failed server.
    const last = await this.recover(error, link, sentAt, false).catch((thrown: unknown) => thrown);
    throw this.toFinalError(last);
  }
}

/** Returns an equivalent iterable that calls `onIterate` when an iteration starts. */
function observe<Message>(source: Messages<Message>, onIterate: () => void): Messages<Message> {
  const key = Symbol.asyncIterator in source ? Symbol.asyncIterator : Symbol.iterator;
  const iterate = (): unknown => {
    onIterate();
    return (source as unknown as Record<symbol, () => unknown>)[key]?.();
  };
  return { [key]: iterate } as unknown as Messages<Message>;
}

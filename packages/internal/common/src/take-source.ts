import { EventEmitter } from "node:events";
import { Duplex, PassThrough, pipeline, Readable, Transform } from "node:stream";
import { createArgumentError } from "./arguments.ts";
import { describeCause } from "./errors.ts";
import { isObject } from "./is-object.ts";
import { type Rule, rule } from "./options.ts";
import { shareAcrossCopies } from "./share-across-copies.ts";

/** Accepts an async iterable, which includes Node.js and web streams. */
export const anAsyncIterable: Rule = /* @__PURE__ */ rule(
  "an async iterable, such as a readable stream",
  (value) => isObject(value) && typeof value[Symbol.asyncIterator] === "function",
);

/** Registered globally, because each package bundles its own copy of this module. */
const takenKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.taken-source.v1");

/**
 * The argument of a source's `return()` when its call has succeeded without reading it to the end.
 * Registered globally, like `takenKey`.
 */
export const callSucceeded: unique symbol = /* @__PURE__ */ Symbol.for("octopii.succeeded.v1");

const ignore = (): void => undefined;
const finished = { done: true, value: undefined } as const;

/**
 * A source that belongs to one call. `next()` never reports the end of a source that was closed
 * before it had ended, because the reader would take the items so far for the whole content.
 */
export class TakenSource<Item> implements AsyncIterableIterator<Item> {
  readonly #iterator: AsyncIterator<Item>;
  /** The first read, until `next()` returns it. */
  #first: Promise<IteratorResult<Item>> | null;
  #state: "open" | "ended" | "closed" = "open";

  constructor(iterator: AsyncIterator<Item>) {
    Object.defineProperty(this, takenKey, { value: true });
    this.#iterator = iterator;
    // A generator that wraps a stream attaches to it only in its first step, so that step cannot
    // wait for the call's connection. It waits for a microtask, in which no I/O is delivered, so
    // that the generator can refer to the value that the call returns.
    this.#first = Promise.resolve().then(() => this.#read());
    this.#first.catch(ignore);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns the next item. Call it again only after the previous promise has settled. */
  next(): Promise<IteratorResult<Item>> {
    const first = this.#first;
    this.#first = null;
    return first ?? this.#read();
  }

  /**
   * Closes a source that has not ended. A stream is destroyed at once, also during a pending read.
   * A generator runs its `finally` blocks only after its pending step, so this may never settle.
   */
  async return(reason?: unknown): Promise<IteratorResult<Item>> {
    this.#first = null;
    if (this.#state !== "open") return finished;
    this.#state = "closed";
    await this.#iterator.return?.(reason);
    return finished;
  }

  /** Like `return()`, for a caller that has its own result: it neither waits nor throws. */
  close(): void {
    this.return().catch(ignore);
  }

  async #read(): Promise<IteratorResult<Item>> {
    if (this.#state === "ended") return finished;
    this.#assertNotClosed();
    const result = await this.#iterator.next();
    this.#assertNotClosed();
    if (result.done === true) this.#state = "ended";
    return result;
  }

  #assertNotClosed(): void {
    if (this.#state === "closed") throw new Error("The source was closed before its end.");
  }
}

/**
 * Takes hold of `source`, so that none of its items or errors is lost while a call connects or
 * waits. Call this before the first `await`, and close the result when the call ends. A source that
 * this function has returned is returned as it is, so each layer of a call can use it.
 *
 * @param call - The function as the caller knows it, such as `sendStream()`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if the source was consumed, destroyed, cancelled
 *   or taken by another call. Such a source would otherwise read as empty, or as its remainder.
 */
export function takeSource<Item>(call: string, source: AsyncIterable<Item>): TakenSource<Item> {
  if (takenKey in source) return source as unknown as TakenSource<Item>;
  return new TakenSource(openSource(call, source));
}

/**
 * Returns an iterator of `source` whose `return()` closes a stream also during a pending read.
 * @throws as {@link takeSource} does.
 */
export function openSource<Item>(call: string, source: AsyncIterable<Item>): AsyncIterator<Item> {
  if (source instanceof ReadableStream) return openWebStream(call, source);
  if (isNodeStream(source)) return openNodeStream(call, source);
  if (source instanceof EventEmitter) {
    // A closed readline interface has discarded its lines, and its iterator would never end.
    if ("closed" in source && source.closed === true) throw createUsedError(call, "is closed");
    source.on("error", ignore);
  }
  const iterator = source[Symbol.asyncIterator]();
  claimOnce(call, iterator);
  return iterator;
}

/** Runs `use` with the result of {@link takeSource}, and then closes the source. */
export async function withSource<Item, Value>(
  call: string,
  source: AsyncIterable<Item>,
  use: (source: TakenSource<Item>) => Promise<Value>,
): Promise<Value> {
  const taken = takeSource(call, source);
  try {
    return await use(taken);
  } finally {
    taken.close();
  }
}

/**
 * Records that a call reads a stream or an iterator. An iterable that can be read again, such as an
 * array, has a new iterator for each call.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if another call has claimed it.
 */
export function claimOnce(call: string, streamOrIterator: object): void {
  const claimed = shareAcrossCopies("claimed-sources.v1", () => new WeakSet<object>());
  if (claimed.has(streamOrIterator)) throw createUsedError(call, "was passed to an earlier call");
  claimed.add(streamOrIterator);
}

function createUsedError(call: string, state: string): TypeError {
  const remedy = "Create a new one for each attempt, and pass it to the call before any await";
  return createArgumentError(call, `the source ${state}, so it cannot be read. ${remedy}`);
}

function openWebStream<Item>(call: string, stream: ReadableStream<Item>): AsyncIterator<Item> {
  claimOnce(call, stream);
  if (stream.locked) throw createUsedError(call, "is locked by another reader");
  // These two functions accept web streams, which their type declarations omit.
  const isSpent = Readable.isDisturbed(stream as never) && !Readable.isReadable(stream as never);
  if (isSpent) throw createUsedError(call, "was cancelled or read to its end");
  // Unlike the stream's own iterator, a reader can cancel it during a pending read.
  const reader = stream.getReader();
  return {
    next: () => reader.read() as Promise<IteratorResult<Item>>,
    return: () => reader.cancel().then(() => finished),
  };
}

/** Also accepts the streams of libraries such as readable-stream, streamx and minipass. */
function isNodeStream(source: object): source is Readable {
  const { on, pipe, destroy } = source as Partial<Readable>;
  return [on, pipe, destroy].every((method) => typeof method === "function");
}

function openNodeStream<Item>(call: string, stream: Readable): AsyncIterator<Item> {
  // Without a listener, an error would end the process. The first read reports it.
  stream.on("error", ignore);
  claimOnce(call, stream);
  assertUnread(call, stream);
  const readable = stream instanceof Readable ? stream : pipeLibraryStream(stream);
  // Without a `readable` listener, a `data` listener or the exit of a child process would make the
  // stream flow, and discard its data.
  readable.on("readable", ignore);
  // By default, the iterator destroys a socket at the end of its input, before it can respond.
  const iterator: AsyncIterator<Item> = readable.iterator({ destroyOnReturn: false });
  const close = async (reason?: unknown): Promise<IteratorResult<Item>> => {
    if (isServerRequest(stream)) discardRest(stream);
    else if (reason === callSucceeded && isWritableToPeer(stream)) destroyOnInput(stream);
    else for (const one of new Set([stream, readable])) one.destroy();
    // Not awaited, because the iterator handles `return()` only after its pending read.
    iterator.return?.().catch(ignore);
    return finished;
  };
  return { next: () => iterator.next(), return: close };
}

/**
 * The iterators of streamx and minipass skip the chunks that go to a `data` listener or a pipe, or
 * miss an error between two reads, and then report a normal end. `pipeline()` loses neither.
 */
function pipeLibraryStream(stream: Readable): Readable {
  const output = new PassThrough({ objectMode: true, highWaterMark: 1 });
  pipeline(stream, output, ignore);
  return output;
}

function assertUnread(call: string, stream: Readable): void {
  if (stream.errored) {
    const error = createUsedError(call, `has failed (${describeCause(stream.errored)})`);
    throw Object.assign(error, { cause: stream.errored });
  }
  // A stream that ended without any data is destroyed too, but nothing of it was lost.
  if (stream.readableEnded && stream.readableDidRead === false) return;
  // minipass has `emittedEnd` instead, and does not record whether any data came before.
  const hasEnded = stream.readableEnded || ("emittedEnd" in stream && stream.emittedEnd === true);
  if (hasEnded) throw createUsedError(call, "was read to its end");
  if (stream.destroyed) throw createUsedError(call, "was destroyed");
}

/** Whether writes to `stream` go to a peer, as in a socket, a WebSocket or an HTTP/2 stream. */
function isWritableToPeer(stream: Readable): boolean {
  if (!(stream instanceof Duplex) || stream instanceof Transform || !stream.writable) return false;
  if (!("remoteAddress" in stream)) return true;
  // The stdout of a child process is a socket too, but has neither a server nor an address.
  return (
    typeof stream.remoteAddress === "string" || ("server" in stream && isObject(stream.server))
  );
}

/**
 * In a tunnel, such as `pipeline(client.forward(socket), socket)`, the caller still writes buffered
 * responses to the socket after the call has succeeded. Destroying the socket would discard them,
 * so it stays open unless it receives more data, which the call can no longer deliver.
 */
function destroyOnInput(socket: Readable): void {
  socket.once("data", () => socket.destroy());
  socket.off("readable", ignore);
}

/** A client's response is an `IncomingMessage` too, but has no method. */
function isServerRequest(stream: object): boolean {
  return "httpVersion" in stream && "method" in stream && typeof stream.method === "string";
}

/**
 * Destroying an HTTP server's request would close the socket that its response needs, and leaving
 * it paused would block a client that reads only after its upload. Node.js also discards the body
 * of a request that the application does not read.
 */
function discardRest(request: Readable): void {
  request.on("data", ignore);
  request.off("readable", ignore);
}

import { onAbort, orAborted } from "@octopii/common";
import { keepAliveMs, type Line } from "../../protocol.ts";
import { onShutdown } from "./shutdown.ts";

const encoder = new TextEncoder();
/** Bounds what an ended stream still holds for a browser that does not read. */
const maxChunkBytes = 32 * 1024;
const headers = {
  "content-type": "text/event-stream",
  // `no-transform` disables compression middleware, and the next header the buffering of nginx.
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};

/** A response with server-sent events. It ends at a shutdown, a disconnect or its time limit. */
export class EventStream {
  readonly response: Response;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  readonly #ended = new AbortController();
  /** Each write waits for the previous one, so that events do not interleave. */
  #written: Promise<void> = Promise.resolve();

  constructor(request: Request, maxDurationMs: number) {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    this.response = new Response(readable, { headers });
    // An HTTP/1.1 connection that outlived its stream would delay the shutdown of the server.
    // HTTP/2 forbids this header, so a request that has it is known to use HTTP/1.1.
    if (request.headers.has("connection")) this.response.headers.set("connection", "close");
    this.#writer = writable.getWriter();
    const end = (): void => this.end();
    this.#writer.closed.catch(end);
    request.signal.addEventListener("abort", end);
    this.onEnd(() => request.signal.removeEventListener("abort", end));
    const timer = setTimeout(end, maxDurationMs).unref();
    this.onEnd(() => clearTimeout(timer));
    this.onEnd(onShutdown(end));
    void this.#keepAlive();
    if (request.signal.aborted) end();
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get hasEnded(): boolean {
    return this.signal.aborted;
  }

  /** Calls `cleanup` when the stream ends, or at once if it has ended. */
  onEnd(cleanup: () => void): void {
    if (this.hasEnded) cleanup();
    else onAbort(this.signal, cleanup);
  }

  /** Returns a signal that aborts with `reason` after `delayMs`, unless the stream has ended. */
  createTimeout(delayMs: number, reason: Error): AbortSignal {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(reason), delayMs).unref();
    this.onEnd(() => clearTimeout(timer));
    return timeout.signal;
  }

  /** Sends one event. Resolves when it has been read, so that a slow browser skips revisions. */
  send(lines: Iterable<Line>): Promise<void> {
    return this.#enqueue(formatEvent(lines));
  }

  /** Ends the stream after the events that have been sent. */
  async finish(): Promise<void> {
    await this.#written;
    this.end();
  }

  /** Ends the stream, even within an event. A browser ignores an incomplete event. */
  end(): void {
    this.#ended.abort();
    this.#writer.close().catch(() => undefined);
  }

  #enqueue(texts: Iterable<string>): Promise<void> {
    this.#written = this.#written.then(() => this.#write(texts)).catch(() => this.end());
    return this.#written;
  }

  async #write(texts: Iterable<string>): Promise<void> {
    this.signal.throwIfAborted();
    for (const text of texts) {
      const bytes = encoder.encode(text);
      for (let at = 0; at < bytes.length; at += maxChunkBytes)
        await orAborted(this.#writer.write(bytes.slice(at, at + maxChunkBytes)), this.signal);
    }
  }

  async #keepAlive(): Promise<void> {
    await this.#enqueue([":\n"]);
    if (!this.hasEnded) setTimeout(() => void this.#keepAlive(), keepAliveMs).unref();
  }
}

/** Joins short lines, so that a small event is one write. */
function* formatEvent(lines: Iterable<Line>): Generator<string> {
  let text = "";
  for (const line of lines) {
    text += `data: ${JSON.stringify(line)}\n`;
    if (text.length < maxChunkBytes) continue;
    yield text;
    text = "";
  }
  yield `${text}\n`;
}

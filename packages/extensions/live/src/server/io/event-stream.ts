import { keepAliveMs, type LiveEvent } from "../../protocol.js";
import { onShutdown } from "./shutdown.js";

const encoder = new TextEncoder();
const headers = {
  "content-type": "text/event-stream",
  // `no-transform` disables compression middleware, and the next header the buffering of nginx.
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
  // A connection that outlived its stream would delay the shutdown of the server.
  connection: "close",
};

/** A response with server-sent events. It ends at a shutdown, a disconnect or its time limit. */
export class EventStream {
  readonly response: Response;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  readonly #cleanups: (() => void)[] = [];
  #hasEnded = false;

  constructor(request: Request, maxDurationMs: number) {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    this.response = new Response(readable, { headers });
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

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Calls `cleanup` when the stream ends, or at once if it has ended. */
  onEnd(cleanup: () => void): void {
    if (this.#hasEnded) cleanup();
    else this.#cleanups.push(cleanup);
  }

  /** Resolves when the event has been read, so that a slow browser skips results. */
  send(event: LiveEvent): Promise<void> {
    return this.#write(`data: ${JSON.stringify(event)}\n\n`);
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    for (const cleanup of this.#cleanups) cleanup();
    this.#writer.close().catch(() => undefined);
  }

  async #write(text: string): Promise<void> {
    if (!this.#hasEnded) await this.#writer.write(encoder.encode(text)).catch(() => this.end());
  }

  async #keepAlive(): Promise<void> {
    await this.#write(":\n\n");
    if (!this.#hasEnded) setTimeout(() => void this.#keepAlive(), keepAliveMs).unref();
  }
}

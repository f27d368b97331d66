import type { Worker } from "node:worker_threads";
import { trackFileCallback } from "@octopii/common";
import { threadBufferedFiles } from "./buffered-files.ts";
import { createSystemError } from "./callbacks.ts";
import { startFileWorker, supportsFileThreads } from "./file-thread.ts";
import type { LogFiles, LogStep } from "./log-files.ts";
import type { LogReply, LogRequest, SharedWrite } from "./serve-log.ts";

/** A larger write gets its own copy. Only the pages that a write has used take memory. */
const maxSharedBytes = 4 * 1024 * 1024;

type Done = (error?: Error) => void;

/**
 * Starts a thread for the files of one log. Resolves with null where file threads are unsupported,
 * and rejects if the thread fails to start.
 */
export async function startLogThread(): Promise<LogFiles | null> {
  if (!supportsFileThreads()) return null;
  const thread = new LogThread();
  await thread.started;
  return thread;
}

/**
 * A file thread that serves one log, so that neither libuv's pool nor a `FileJob` delays the log.
 * It keeps the process alive only while it has a job.
 *
 * If the thread dies, Node.js closes its files, and the result of its last fsync is lost. All later
 * calls therefore fail, as after a failed fsync.
 */
class LogThread implements LogFiles {
  readonly started: Promise<void>;
  readonly #worker: Worker;
  readonly #range = new Float64Array(new SharedArrayBuffer(16));
  readonly #bytes = Buffer.from(new SharedArrayBuffer(maxSharedBytes));
  readonly #requestCount = new Int32Array(new SharedArrayBuffer(4));
  readonly #isWriteDue = new Int32Array(new SharedArrayBuffer(4));
  /** The handle of the last shared write, which the thread remembers too. */
  #sharedHandle: string | null = null;
  readonly #pending: Done[] = [];
  #failure: Error | null = null;

  constructor() {
    const workerData: SharedWrite = {
      range: this.#range,
      bytes: this.#bytes,
      requestCount: this.#requestCount,
      isWriteDue: this.#isWriteDue,
    };
    // The thread's objects are short-lived, so a larger young generation would only take memory.
    this.#worker = startFileWorker({ workerData, resourceLimits: { maxYoungGenerationSizeMb: 1 } });
    this.started = new Promise((resolve, reject) => {
      this.#pending.push((failure) => (failure ? reject(failure) : resolve()));
    });
    const error = createSystemError("EIO", "the log's thread has stopped");
    this.#worker.on("message", (reply: LogReply) => this.#receive(reply));
    this.#worker.on("error", (cause) => {
      error.cause = cause;
    });
    this.#worker.on("exit", () => {
      this.#failure = error;
      this.#setBuffered([]);
      for (const done of this.#pending.splice(0)) done(error);
    });
  }

  run(steps: readonly LogStep[]): Promise<void> {
    if (this.#failure !== null && steps.every(([name]) => name === "close"))
      return Promise.resolve();
    return trackFileCallback((done) => {
      const copies: ArrayBuffer[] = [];
      const request = steps.map((step): LogStep => {
        if (step[0] !== "write") return step;
        // A structured clone of a view would copy the whole underlying buffer.
        const copy = Buffer.allocUnsafeSlow(countBytes(step[2]));
        gather(step[2], copy);
        copies.push(copy.buffer);
        return ["write", step[1], [copy], step[3]];
      });
      this.#send(request, done, copies);
    });
  }

  write(handle: string, buffers: readonly Uint8Array[], position: number): Promise<void> {
    const length = countBytes(buffers);
    // A pending write may still be using the shared memory.
    if (this.#pending.length > 0 || length > maxSharedBytes)
      return this.run([["write", handle, buffers, position]]);
    return trackFileCallback((done) => {
      this.#range[0] = position;
      this.#range[1] = length;
      gather(buffers, this.#bytes);
      this.#send(handle === this.#sharedHandle ? null : handle, done);
      this.#sharedHandle = handle;
    });
  }

  async stop(): Promise<void> {
    if (this.#failure === null) await this.#worker.terminate();
  }

  /** @param request - Null for a shared write to `#sharedHandle`, while nothing is pending. */
  #send(request: LogRequest | null, done: Done, transfer?: ArrayBuffer[]): void {
    if (this.#failure !== null) throw this.#failure;
    if (request === null) Atomics.store(this.#isWriteDue, 0, 1);
    else this.#worker.postMessage(request, transfer);
    Atomics.add(this.#requestCount, 0, 1);
    Atomics.notify(this.#requestCount, 0);
    if (this.#pending.length === 0) this.#worker.ref();
    this.#pending.push(done);
  }

  #receive(reply: LogReply): void {
    const done = this.#pending.shift();
    if (this.#pending.length === 0) this.#worker.unref();
    if (reply !== null) this.#setBuffered(reply.buffered);
    done?.(reply?.error && Object.assign(new Error(), reply.error));
  }

  /** An exiting process cannot wait for the thread, so it fsyncs these descriptors itself. */
  #setBuffered(descriptors: readonly number[]): void {
    if (descriptors.length === 0) threadBufferedFiles.delete(this);
    else threadBufferedFiles.set(this, descriptors);
  }
}

function countBytes(buffers: readonly Uint8Array[]): number {
  let length = 0;
  for (const buffer of buffers) length += buffer.length;
  return length;
}

/** `set()` copies unaligned data into shared memory byte by byte, whereas `fill()` uses memcpy. */
function gather(buffers: readonly Uint8Array[], target: Buffer): void {
  let at = 0;
  for (const buffer of buffers) {
    if (buffer.length > 0) target.fill(buffer, at, at + buffer.length);
    at += buffer.length;
  }
}

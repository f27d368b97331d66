import type { Worker, WorkerOptions } from "node:worker_threads";
import { onAbort } from "@octopii/common";
import { createSystemError } from "./callbacks.ts";
import type { FileJob, StepResult } from "./file-steps.ts";
import type { ThreadReply, ThreadRequest } from "./file-thread-main.ts";
import { fileThreadSource } from "./file-thread-source.ts";

/** After this long without a message, an idle thread stops and a busy one counts as hung. */
const quietMs = 1_000;

interface PendingJob {
  readonly job: FileJob;
  readonly resolve: (results: StepResult[]) => void;
}

/** The threads are untested on Windows, and would not inherit Node's permission model. */
export function supportsFileThreads(): boolean {
  return process.platform !== "win32" && process.permission === undefined;
}

/** Starts `file-thread-main.ts`, which sends a message once it runs. */
export function startFileWorker(options?: WorkerOptions): Worker {
  // Bundlers try to resolve the argument of an imported `Worker` as a file.
  const threads = process.getBuiltinModule("node:worker_threads");
  // The application's preloaded modules must not run again, so the thread inherits no options.
  return new threads.Worker(fileThreadSource, { ...options, eval: true, execArgv: [], env: {} });
}

/** A worker thread that runs file jobs. It keeps the process alive only while it has one. */
export class FileThread {
  /** Resolves once the thread runs, or has failed to start. */
  readonly started: Promise<unknown>;
  readonly #worker: Worker;
  readonly #pending = new Map<number, PendingJob>();
  #quietTimer: NodeJS.Timeout | undefined;
  #nextId = 0;
  #isStopped = false;
  #isHung = false;
  #isSlow = false;

  /** @throws if the process cannot start a thread. */
  constructor(onExit: () => void) {
    this.#worker = startFileWorker();
    this.started = new Promise((resolve) => {
      this.#worker.once("message", resolve).once("exit", resolve);
    });
    const error = createSystemError("EIO", "the file thread has stopped. Repeat the operation.");
    this.#worker.on("message", (reply: ThreadReply | null) => this.#receive(reply));
    this.#worker.on("error", (cause) => {
      error.cause = cause;
    });
    this.#worker.on("exit", () => {
      this.#isStopped = true;
      onExit();
      for (const { job, resolve } of this.#pending.values())
        resolve(job.sequences.map(() => ({ error })));
    });
  }

  /**
   * False if a call hangs, or if calls are slow, as on a network mount. The thread runs one call at
   * a time, so libuv's pool is faster then.
   */
  get isResponsive(): boolean {
    return !this.#isStopped && !this.#isHung && !this.#isSlow;
  }

  /** Requires {@link isResponsive}. */
  run(job: FileJob): Promise<StepResult[]> {
    if (this.#pending.size === 0) this.#quietTimer?.refresh();
    this.#nextId += 1;
    const id = this.#nextId;
    const content = new Uint8Array(job.content ?? []);
    const sequences = JSON.stringify(job.sequences);
    const abortFlag = new Int32Array(new SharedArrayBuffer(4));
    const unsubscribe = onAbort(job.signal, () => void Atomics.store(abortFlag, 0, 1));
    const request: ThreadRequest = { id, sequences, content, abortFlag };
    this.#worker.postMessage(request, [content.buffer]);
    this.#worker.ref();
    const done = new Promise<StepResult[]>((resolve) => this.#pending.set(id, { job, resolve }));
    return done.finally(unsubscribe);
  }

  /** @param reply - Null if the thread only reports progress. */
  #receive(reply: ThreadReply | null): void {
    this.#isHung = false;
    this.#quietTimer ??= setTimeout(() => this.#onQuiet(), quietMs).unref();
    this.#quietTimer.refresh();
    for (const { job } of this.#pending.values()) job.onWork();
    if (reply !== null) {
      const { job, resolve } = this.#pending.get(reply.id) as PendingJob;
      this.#pending.delete(reply.id);
      this.#isSlow = reply.isSlow;
      job.content?.set(reply.content);
      resolve(JSON.parse(reply.results));
    }
    if (this.#pending.size === 0) this.#worker.unref();
  }

  #onQuiet(): void {
    this.#isHung = this.#pending.size > 0;
    if (this.#isHung) return;
    this.#isStopped = true;
    void this.#worker.terminate();
  }
}

import { Semaphore } from "@octopii/common";
import { RuntimeError } from "./errors.js";
import type { WorkerTask } from "./worker-task.js";

/** Options of `run`. */
export interface RunOptions {
  /**
   * Buffers and `MessagePort`s in the input to transfer instead of copying. They become unusable on
   * this thread.
   */
  readonly transfer?: readonly object[];
  /**
   * Rejects the call with the signal's reason. A queued call never starts; a running one has its
   * thread terminated.
   */
  readonly signal?: AbortSignal;
}

/** Queues and limits a runtime's worker calls. Creates the pool on the first call. */
export class WorkerRuns {
  readonly #workers: number;
  readonly #maxQueued: number;
  readonly #createPool: CreateWorkerPool;
  readonly #onFailure: (error: unknown) => void;
  #pool: Promise<WorkerPool> | null = null;
  #pending = 0;
  readonly #slots: Semaphore;

  constructor(
    limits: { readonly workers: number; readonly maxQueuedRuns: number },
    createPool: CreateWorkerPool,
    onFailure: (error: unknown) => void,
  ) {
    this.#workers = limits.workers;
    this.#maxQueued = limits.maxQueuedRuns;
    this.#createPool = createPool;
    this.#onFailure = onFailure;
    this.#slots = new Semaphore(limits.workers);
  }

  /** The number of running and queued calls. */
  get pending(): number {
    return this.#pending;
  }

  async run(
    task: WorkerTask<unknown, unknown>,
    input: unknown,
    options: RunOptions,
    closing: AbortSignal,
  ): Promise<unknown> {
    options.signal?.throwIfAborted();
    this.#admit(task);
    this.#pending += 1;
    const call = new AbortController();
    const onAbort = (): void => call.abort(options.signal?.reason);
    const onClose = (): void => call.abort(closing.reason);
    options.signal?.addEventListener("abort", onAbort, { once: true });
    closing.addEventListener("abort", onClose, { once: true });
    try {
      await this.#slots.acquire(call.signal);
      try {
        const pool = await this.#open();
        call.signal.throwIfAborted();
        const { module, name } = task;
        return await pool.run({
          module,
          name,
          input,
          transfer: options.transfer ?? [],
          signal: call.signal,
        });
      } finally {
        this.#slots.release();
      }
    } catch (error) {
      if (call.signal.aborted) throw call.signal.reason;
      throw error instanceof WorkerLostError ? workerLostError(task, error) : error;
    } finally {
      this.#pending -= 1;
      options.signal?.removeEventListener("abort", onAbort);
      closing.removeEventListener("abort", onClose);
    }
  }

  /** Terminates the threads. No call may be pending. */
  async close(): Promise<void> {
    const pool = await this.#pool?.catch(() => null);
    await pool?.close();
  }

  #admit(task: WorkerTask<unknown, unknown>): void {
    if (this.#workers === 0) {
      const message = "The runtime has no worker threads. Set the workers option above 0.";
      throw new RuntimeError("OCTOPII_RUNTIME_INVALID_CONFIGURATION", message);
    }
    if (this.#pending < this.#workers + this.#maxQueued) return;
    const message = `Cannot run "${task.name}": ${this.#maxQueued} calls are already waiting for a worker. Submit fewer calls, or add workers.`;
    throw new RuntimeError("OCTOPII_RUNTIME_BUSY", message);
  }

  #open(): Promise<WorkerPool> {
    this.#pool ??= this.#createPool(this.#workers, this.#onFailure).catch((error: unknown) => {
      // Try again on the next call: the missing package may have been installed by then.
      this.#pool = null;
      throw error;
    });
    return this.#pool;
  }
}

function workerLostError(task: WorkerTask<unknown, unknown>, cause: Error): RuntimeError {
  const message = `The worker thread running "${task.name}" exited before returning a result. Check that the function does not call process.exit() or run out of memory.`;
  return new RuntimeError("OCTOPII_RUNTIME_WORKER_LOST", message, { outcome: "unknown", cause });
}

/** One call for a worker thread. */
export interface WorkerCall {
  readonly module: string;
  readonly name: string;
  readonly input: unknown;
  /** Objects to transfer instead of copying. */
  readonly transfer: readonly object[];
  /** Aborts the call. A queued call is dropped; a running one has its thread terminated. */
  readonly signal: AbortSignal;
}

/** A pool of worker threads. The default implementation uses piscina. */
export interface WorkerPool {
  /**
   * @throws the function's error; {@link WorkerLostError} if the thread exits first; any error once
   *   `signal` has aborted.
   */
  run(call: WorkerCall): Promise<unknown>;
  /** Terminates all threads and resolves when they have exited. */
  close(): Promise<void>;
}

/**
 * Creates a pool of `workers` threads. Called on the first `run`.
 * @param onFailure - Called when an idle thread crashes.
 */
export type CreateWorkerPool = (
  workers: number,
  onFailure: (error: unknown) => void,
) => Promise<WorkerPool>;

/** A worker thread exited before returning its result. */
export class WorkerLostError extends Error {}

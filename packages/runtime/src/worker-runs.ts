import { onAbort, Semaphore } from "@octopii/common";
import { RuntimeError } from "./errors.js";
import { createPiscinaPool, type WorkerPool } from "./piscina-pool.js";
import type { WorkerTask } from "./worker-task.js";

/** Options of `run`. */
export interface RunOptions {
  /**
   * Buffers and `MessagePort`s in the input to transfer instead of copying. They become unusable on
   * this thread at the call, even if it is aborted later.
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
  readonly #onFailure: (error: unknown) => void;
  #pool: Promise<WorkerPool> | null = null;
  #pending = 0;
  readonly #slots: Semaphore;

  constructor(
    limits: { readonly workers: number; readonly maxQueuedRuns: number },
    onFailure: (error: unknown) => void,
  ) {
    this.#workers = limits.workers;
    this.#maxQueued = limits.maxQueuedRuns;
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
    const captured = captureInput(input, options.transfer ?? []);
    this.#pending += 1;
    const call = new AbortController();
    const abort = (reason: unknown): void => call.abort(reason);
    const stopListening = [onAbort(options.signal, abort), onAbort(closing, abort)];
    try {
      await this.#slots.acquire(call.signal);
      try {
        const pool = await this.#open();
        call.signal.throwIfAborted();
        const { module, name } = task;
        return await pool.run({ module, name, ...captured, signal: call.signal });
      } finally {
        this.#slots.release();
      }
    } catch (error) {
      throw call.signal.aborted ? call.signal.reason : error;
    } finally {
      this.#pending -= 1;
      for (const stop of stopListening) stop();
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
    this.#pool ??= createPiscinaPool(this.#workers, this.#onFailure).catch((error: unknown) => {
      // Try again on the next call: the missing package may have been installed by then.
      this.#pool = null;
      throw error;
    });
    return this.#pool;
  }
}

/**
 * A call may wait for a thread while its caller reuses the input. This function therefore clones
 * the input at once, and moves the transferred objects into the clone.
 */
function captureInput(
  input: unknown,
  list: readonly object[],
): { input: unknown; transfer: object[] } {
  const transfer = [...list];
  if (typeof input !== "object" && transfer.length === 0) return { input, transfer };
  const clone = structuredClone({ input, transfer }, { transfer: transfer as never });
  // Only this call has the clone, so binary input can move to the thread without a second copy.
  const buffer = ArrayBuffer.isView(clone.input) ? clone.input.buffer : clone.input;
  if (buffer instanceof ArrayBuffer && !clone.transfer.includes(buffer))
    clone.transfer.push(buffer);
  return clone;
}

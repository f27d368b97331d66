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

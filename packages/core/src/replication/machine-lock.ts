/**
 * The most queries that run at once. The RPC memory budget counts a response only when it is
 * complete, so this limit bounds the memory of those that are still being built.
 */
const maxReaders = 64;

type Task<Result> = () => Result | Promise<Result>;

/**
 * A readers-writer lock that keeps queries apart from changes of the state. Tasks start in order of
 * arrival, so neither kind starves. A synchronous task that need not wait allocates no promise.
 *
 * A query that has timed out may keep running, and would block every command if it kept the lock.
 * `cancel` therefore frees its slot, and the caller discards its result. `drain` still waits for
 * such a query, so that the state is not replaced or closed while the query reads it.
 */
export class MachineLock {
  readonly #waiting = new Map<Task<unknown>, { weight: number; start(): void }>();
  /** Frees the slot of a running asynchronous task early. */
  readonly #running = new Map<Task<unknown>, () => void>();
  /** Cancelled readers that are still running, without a slot. */
  readonly #abandoned = new Set<Promise<unknown>>();
  /** A reader takes one of these slots, and a writer takes all of them. */
  #freeSlots = maxReaders;
  #isWriting = false;
  #isAdmitting = false;

  /** Whether the state may be half modified. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Whether {@link read} would start its task immediately. */
  get canRead(): boolean {
    return this.#waiting.size === 0 && this.#freeSlots > 0;
  }

  /** Whether so many cancelled readers are still running that no more should start. */
  get isCongested(): boolean {
    return this.#abandoned.size >= maxReaders;
  }

  /** @param task - Identifies the call to {@link cancel}, so pass a new function each time. */
  read<Result>(task: Task<Result>): Result | Promise<Result> {
    return this.#acquire(task, 1);
  }

  write<Result>(task: Task<Result>): Result | Promise<Result> {
    return this.#acquire(task, maxReaders);
  }

  /** Resolves when all earlier tasks have ended, including cancelled ones. */
  async drain(): Promise<void> {
    await this.write(() => undefined);
    if (this.#abandoned.size > 0) await Promise.allSettled(this.#abandoned);
  }

  /** Drops a waiting reader, whose promise never settles, or lets writers pass a running one. */
  cancel(task: Task<unknown>): void {
    this.#waiting.delete(task);
    this.#running.get(task)?.();
  }

  #acquire<Result>(task: Task<Result>, weight: number): Result | Promise<Result> {
    if (this.#waiting.size === 0 && weight <= this.#freeSlots) return this.#run(task, weight);
    const run = async (): Promise<Result> => this.#run(task, weight);
    return new Promise((resolve) => {
      this.#waiting.set(task, { weight, start: () => resolve(run()) });
    });
  }

  #run<Result>(task: Task<Result>, weight: number): Result | Promise<Result> {
    this.#freeSlots -= weight;
    this.#isWriting = weight === maxReaders;
    let result: Result | Promise<Result> | undefined;
    try {
      result = task();
      return result instanceof Promise
        ? (this.#hold(task, result, weight) as Promise<Result>)
        : result;
    } finally {
      if (!(result instanceof Promise)) this.#release(weight);
    }
  }

  #hold(task: Task<unknown>, result: Promise<unknown>, weight: number): Promise<unknown> {
    const held: Promise<unknown> = result.finally(() => {
      this.#running.delete(task);
      if (!this.#abandoned.delete(held)) this.#release(weight);
    });
    this.#running.set(task, () => {
      this.#running.delete(task);
      this.#abandoned.add(held);
      this.#release(weight);
    });
    return held;
  }

  #release(weight: number): void {
    this.#freeSlots += weight;
    this.#isWriting = false;
    // A synchronous task releases inside the loop below. Recursion could overflow the stack.
    if (this.#isAdmitting || this.#waiting.size === 0) return;
    this.#isAdmitting = true;
    for (const [task, waiter] of this.#waiting) {
      if (waiter.weight > this.#freeSlots) break;
      this.#waiting.delete(task);
      waiter.start();
    }
    this.#isAdmitting = false;
  }
}

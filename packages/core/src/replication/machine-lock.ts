/** Bounds the responses that are being built before the memory budget can count them. */
const maxReaders = 64;

type Task<Result> = () => Result | Promise<Result>;

/**
 * A readers-writer lock that keeps queries apart from changes of the state. Tasks start in order of
 * arrival, so neither kind starves. A synchronous task that need not wait allocates no promise.
 */
export class MachineLock {
  readonly #waiting = new Map<Task<unknown>, { weight: number; start(): void }>();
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

  /** @param task - Identifies the call to {@link cancel}, so pass a new function each time. */
  read<Result>(task: Task<Result>): Result | Promise<Result> {
    return this.#acquire(task, 1);
  }

  write<Result>(task: Task<Result>): Result | Promise<Result> {
    return this.#acquire(task, maxReaders);
  }

  /** Resolves when all earlier tasks have ended. */
  async drain(): Promise<void> {
    await this.write(() => undefined);
  }

  /** Drops a reader unless it has started. Its promise then never settles. */
  cancel(task: Task<unknown>): void {
    this.#waiting.delete(task);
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
      return result instanceof Promise ? result.finally(() => this.#release(weight)) : result;
    } finally {
      if (!(result instanceof Promise)) this.#release(weight);
    }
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

import type { File } from "@octopii/interfaces";
import { createSystemError } from "./callbacks.ts";

/** New work is rejected at this many pending operations, so that retries use bounded memory. */
const maxPending = 4_096;

/**
 * Limits the threads of libuv's pool that operations with `mayHang` can occupy. A system call on an
 * unresponsive mount cannot be cancelled, and a full pool would stop all file I/O of the process.
 */
export class ThreadQuota {
  readonly #threads: number;
  /** The paths with a running operation. A path gets one thread, however often it is retried. */
  readonly #running = new Set<string>();
  readonly #waiting = new Set<{ readonly path: string; readonly start: () => void }>();

  constructor(threads: number) {
    this.#threads = threads;
  }

  /** Runs an operation on `path` once a thread is free. Rejects with `EAGAIN` if too many wait. */
  run<Value>(path: string, operation: () => Promise<Value>): Promise<Value> {
    if (this.#waiting.size < maxPending) return this.#enqueue(path, operation);
    const message = `${maxPending} file operations are waiting. Check the mounts of ${[...this.#running].join(", ")}.`;
    return Promise.reject(createSystemError("EAGAIN", message));
  }

  /** Returns a file whose operations count against the quota. */
  wrap(path: string, file: File): File {
    return {
      write: (buffers, position) => this.run(path, () => file.write(buffers, position)),
      read: (buffer, position) => this.run(path, () => file.read(buffer, position)),
      sync: () => this.run(path, () => file.sync()),
      truncate: (size) => this.run(path, () => file.truncate(size)),
      size: () => this.run(path, () => file.size()),
      stat: () => this.run(path, () => file.stat()),
      setAttributes: (attributes) => this.run(path, () => file.setAttributes(attributes)),
      // Rejecting a close would leak the descriptor.
      close: () => this.#enqueue(path, () => file.close()),
    };
  }

  async #enqueue<Value>(path: string, operation: () => Promise<Value>): Promise<Value> {
    await new Promise<void>((start) => {
      this.#waiting.add({ path, start });
      this.#startWaiting();
    });
    try {
      return await operation();
    } finally {
      this.#running.delete(path);
      this.#startWaiting();
    }
  }

  #startWaiting(): void {
    for (const waiter of this.#waiting) {
      if (this.#running.size >= this.#threads) return;
      if (this.#running.has(waiter.path)) continue;
      this.#waiting.delete(waiter);
      this.#running.add(waiter.path);
      waiter.start();
    }
  }
}

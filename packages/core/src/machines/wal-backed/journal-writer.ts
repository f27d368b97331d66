import { isWalrusError, type Walrus } from "@octopii/walrus";

/** The backlog at which back-pressure starts. A batch of small commands fits without pausing. */
const maxBacklogBytes = 256 * 1024;

const isBusy = (error: unknown): boolean => isWalrusError(error, "OCTOPII_WALRUS_BUSY");

interface Waiting {
  readonly record: Uint8Array;
  readonly resolve: (appended: Promise<number>) => void;
}

/**
 * Appends records to a topic in order and without gaps. Records wait while the WAL's queue is full.
 * After any other failure, nothing more is appended.
 */
export class JournalWriter {
  readonly #wal: Walrus;
  readonly #topic: string;
  readonly #backlog: Waiting[] = [];
  #backlogBytes = 0;
  #draining: Promise<void> | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #failure: unknown = null;

  constructor(wal: Walrus, topic: string) {
    this.#wal = wal;
    this.#topic = topic;
  }

  /** The error of the first failed append, or null. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Returns null if there is capacity, or a promise that resolves when there is. Never rejects. */
  backPressure(): Promise<void> | null {
    return this.#backlogBytes > maxBacklogBytes ? this.#draining : null;
  }

  /**
   * Returns the record's index in the topic. The promise may be ignored, because {@link failure}
   * keeps any error.
   */
  append(record: Uint8Array): Promise<number> {
    const appended = new Promise<number>((resolve) => this.#backlog.push({ record, resolve }));
    this.#backlogBytes += record.length;
    this.#last = appended.catch((error: unknown) => {
      this.#failure ??= error;
    });
    this.#draining ??= this.#drain();
    return appended;
  }

  /** Removes the records before `index`, retrying while the WAL's queue is full. */
  async truncateFront(index: number): Promise<void> {
    for (;;) {
      try {
        await this.#wal.truncateFront(this.#topic, index);
        return;
      } catch (error) {
        if (!isBusy(error)) throw error;
      }
      await this.#wal.sync();
    }
  }

  /**
   * Resolves when all records so far are in the WAL.
   * @throws {@link failure}, if set.
   */
  async settled(): Promise<void> {
    await this.#last;
    if (this.#failure !== null) throw this.#failure;
  }

  async #drain(): Promise<void> {
    while (this.#backlog.length > 0) {
      for (const waiting of this.#backlog.splice(0)) {
        await this.#enqueue(waiting);
        this.#backlogBytes -= waiting.record.length;
      }
    }
    this.#draining = null;
  }

  /**
   * Resolves when the WAL has queued the record, not when it is written, so that records share
   * fsyncs.
   */
  async #enqueue({ record, resolve }: Waiting): Promise<void> {
    while (this.#failure === null) {
      const appended = this.#wal.append(this.#topic, record);
      try {
        // A rejected append is an already rejected promise and wins the race. Detect it before a
        // smaller record can take this one's place.
        await Promise.race([appended, Promise.resolve()]);
        // At `maxDiskBytes`, a record waits for space and may be rejected later, while a smaller
        // one behind it succeeds.
        if (this.#wal.status().waitingBytes > 0) await appended;
        return resolve(appended);
      } catch (error) {
        if (!isBusy(error)) this.#failure ??= error;
      }
      // Wait for the whole WAL, because other writers may have filled its queue.
      await this.#wal.sync().catch((error: unknown) => {
        this.#failure ??= error;
      });
    }
    resolve(Promise.reject(this.#failure));
  }
}

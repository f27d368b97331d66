import { isWalrusError, type Walrus } from "@octopii/walrus";

/** So much may wait here before commands are held up: enough that a batch of small ones is applied without a pause. */
const maxBacklogBytes = 256 * 1024;

const isBusy = (error: unknown): boolean => isWalrusError(error, "OCTOPII_WALRUS_BUSY");

interface Waiting {
  readonly record: Uint8Array;
  readonly resolve: (appended: Promise<number>) => void;
}

/** Appends records to a topic, in order and without gaps. Where the log's queue is full they wait; after any other failure none is appended. */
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

  /** What the first append that failed was rejected with; null if none was. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Null while there is room for more; otherwise it resolves when there is. Never rejects. */
  backPressure(): Promise<void> | null {
    return this.#backlogBytes > maxBacklogBytes ? this.#draining : null;
  }

  /** @returns the record's index in the topic. Nobody has to wait for it: a failure is kept. */
  append(record: Uint8Array): Promise<number> {
    const appended = new Promise<number>((resolve) => this.#backlog.push({ record, resolve }));
    this.#backlogBytes += record.length;
    this.#last = appended.catch((error: unknown) => {
      this.#failure ??= error;
    });
    this.#draining ??= this.#drain();
    return appended;
  }

  /** Drops the records before `index`. That takes room in the log's queue, too. */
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

  /** Resolves when all records so far are in the log. @throws the failure */
  async settled(): Promise<void> {
    await this.#last;
    if (this.#failure !== null) throw this.#failure;
  }

  async #drain(): Promise<void> {
    while (this.#backlog.length > 0) {
      for (const waiting of this.#backlog.splice(0)) {
        await this.#handOver(waiting);
        this.#backlogBytes -= waiting.record.length;
      }
    }
    this.#draining = null;
  }

  /** Resolves when the log has taken the record, not when it has written it: records go on sharing their flushes. */
  async #handOver({ record, resolve }: Waiting): Promise<void> {
    while (this.#failure === null) {
      const appended = this.#wal.append(this.#topic, record);
      try {
        // A refusal is a promise that is rejected already, and so wins. It must be known before a shorter record takes this one's place.
        await Promise.race([appended, Promise.resolve()]);
        // At `maxDiskBytes` a record waits for room and may be refused later, when a shorter one behind it would still be taken.
        if (this.#wal.status().waitingBytes > 0) await appended;
        return resolve(appended);
      } catch (error) {
        if (!isBusy(error)) this.#failure ??= error;
      }
      // Not our own last append: others may have filled the queue.
      await this.#wal.sync().catch((error: unknown) => {
        this.#failure ??= error;
      });
    }
    resolve(Promise.reject(this.#failure));
  }
}

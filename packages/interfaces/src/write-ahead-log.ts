/** The indexes `[first, next)`. */
export interface IndexRange {
  readonly first: number;
  readonly next: number;
}

/**
 * The bytes of one entry of a batch: an array, or parts that the log joins, such as a header and a
 * body. The log copies the bytes before the call returns.
 */
export type Payload = Uint8Array | readonly Uint8Array[];

/** One operation of a batch. Operations are executed in order. */
export type BatchOperation =
  /** Appends the payloads, in order. */
  | { readonly topic: string; readonly append: readonly Payload[] }
  /** Drops the entries at this index and above. */
  | { readonly topic: string; readonly truncateBack: number }
  /** Drops the entries below this index, which becomes `next` if it is past the end. */
  | { readonly topic: string; readonly truncateFront: number };

/**
 * The write-ahead log that Raft needs: named topics of entries that are numbered from 1.
 * `@octopii/walrus` implements it, and a node's dependency `openLog` supplies another one.
 */
export interface WriteAheadLog {
  /**
   * Walrus's options, so that a node can refuse those that lose acknowledged writes. Another
   * implementation omits this.
   */
  readonly config?: {
    readonly sync: string;
    readonly retention: string;
    readonly maxDiskBytes: number | null;
    readonly maxRecordBytes: number;
    readonly maxQueuedBytes: number;
  };
  /**
   * Executes the operations atomically, and resolves once they are on stable storage. Several calls
   * may be pending; they become durable, and resolve, in order. After a rejection, no later call
   * may become durable.
   */
  appendBatch(operations: readonly BatchOperation[]): Promise<unknown>;
  /**
   * Reads consecutive entries starting at `from`: at least one if it exists, even above `maxBytes`.
   * If `from` was dropped, the call may reject or return nothing.
   * @throws an error with the code `OCTOPII_WALRUS_CORRUPT` if an entry is damaged.
   */
  read(
    topic: string,
    from: number,
    options?: { readonly maxEntries?: number; readonly maxBytes?: number },
  ): Promise<{ readonly index: number; readonly payload: Uint8Array }[]>;
  /**
   * Returns the indexes of a topic, including the effect of calls that are not written yet. For an
   * unknown topic, `first` and `next` are 1.
   */
  bounds(topic: string): IndexRange;
  status(): {
    /**
     * A random ID that is stored when the log is created, and that changes when a repair loses
     * data. A node uses it to detect a log that was deleted or replaced.
     */
    readonly logId: string;
    /** The approximate size of the entries that have not been dropped. */
    readonly liveBytes: number;
  };
  /** Waits for pending writes and releases the directory. */
  close(): Promise<void>;
}

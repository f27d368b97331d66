/** The indexes `[first, next)`. */
export interface IndexRange {
  readonly first: number;
  readonly next: number;
}

/**
 * The bytes of one entry of a batch: an array, or parts that the log joins, such as a header and a
 * body. Parts are copied before the call returns.
 */
export type Payload = Uint8Array | readonly Uint8Array[];

/** One operation of a batch. Operations are executed in order. */
export type BatchOperation =
  /** Appends the payloads, in order. */
  | { readonly topic: string; readonly append: readonly Payload[] }
  /** Drops the entries at this index and above. */
  | { readonly topic: string; readonly truncateBack: number }
  /** Drops the entries below this index, which may be past the end. */
  | { readonly topic: string; readonly truncateFront: number };

/** The part of `@octopii/walrus` that Raft needs: topics of entries that are numbered from 1. */
export interface WriteAheadLog {
  /** The options that the log was opened with, as `WalrusOptions` describes them. */
  readonly config: {
    readonly directory: string;
    readonly sync: string;
    readonly retention: string;
    readonly maxDiskBytes: number | null;
    readonly maxRecordBytes: number;
    readonly maxQueuedBytes: number;
  };
  /** Executes the operations atomically. Calls become durable, and resolve, in order. */
  appendBatch(operations: readonly BatchOperation[]): Promise<unknown>;
  /**
   * Reads entries starting at `from`: at least one, if any exists.
   * @throws `OCTOPII_WALRUS_TRUNCATED` if `from` was dropped, or `OCTOPII_WALRUS_CORRUPT`.
   */
  read(
    topic: string,
    from: number,
    options?: { readonly maxEntries?: number; readonly maxBytes?: number },
  ): Promise<{ readonly index: number; readonly payload: Uint8Array }[]>;
  /** Returns the indexes of a topic, including those of calls that are not written yet. */
  bounds(topic: string): IndexRange;
  /** `logId` is unique to the log, and changes when a repair loses data. */
  status(): { readonly logId: string };
  /** Waits for pending writes and releases the directory. */
  close(): Promise<void>;
}

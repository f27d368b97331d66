import type { TableDefinition } from "./define-table.js";
import type { Key, KeyPrefix } from "./table.js";

/** One row that a command wrote. */
export interface Change<Value = unknown, K extends Key = Key> {
  /** The revision of the command. Its changes arrive together, in key order. */
  readonly revision: number;
  readonly key: K;
  /** Undefined if the row was deleted, or has expired. */
  readonly value: Value | undefined;
}

/** Reports that a watch has yielded all of its changes up to `revision`. It has no key. */
export interface WatchProgress {
  readonly revision: number;
  readonly key?: undefined;
  readonly value?: undefined;
}

/** Options of `watch`. */
export interface WatchOptions<K extends Key = Key, Progress extends boolean = false> {
  /** Default: the whole table. A prefix that is present but undefined is an error. */
  readonly prefix?: KeyPrefix<K>;
  /** Starts after this revision. Default: the revision that the serving node has applied. */
  readonly afterRevision?: number | undefined;
  /**
   * Resumes in the middle of a command's changes: also yields the changes of `afterRevision` itself
   * that follow this key. Pass the key of the last change that was processed.
   */
  readonly afterKey?: K | undefined;
  /**
   * Also yields a {@link WatchProgress} about once a second while only other rows change, so that a
   * saved position stays within the history. Default: false.
   */
  readonly progress?: Progress | undefined;
  /** Ends the iteration by throwing the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

type KeyOf<T> = T extends TableDefinition<unknown, infer K> ? K : never;
type ValueOf<T> = T extends TableDefinition<infer Value> ? Value : never;

/** The `watch` method of a store with the tables `T`. */
export type Watch<T> = <Name extends keyof T & string, Progress extends boolean = false>(
  table: Name,
  options?: WatchOptions<KeyOf<T[Name]>, Progress>,
) => AsyncIterableIterator<
  Change<ValueOf<T[Name]>, KeyOf<T[Name]>> | (true extends Progress ? WatchProgress : never)
>;

import type { TableDefinition } from "./define-table.ts";
import type { Key, KeyPrefix } from "./table.ts";

/** One row that a command wrote. */
export interface Change<Value = unknown, K extends Key = Key> {
  /** Pass it as `after` to resume after this change. It is safe in a URL, and encodes the key. */
  readonly position: string;
  /**
   * The revision of the command. Its changes arrive together, in key order. Others of them may
   * follow, so resume from `position`, not from this number.
   */
  readonly modRevision: number;
  readonly key: K;
  /**
   * Undefined if the row was deleted, or has expired. An expiry is reported when the leader deletes
   * the row, about 100 ms later, and so not at all if a command overwrites the row first.
   */
  readonly value: Value | undefined;
}

/** Reports that a watch has yielded all of its changes up to `revision`. It has no key. */
export interface WatchProgress {
  /** Pass it as `after` to resume here. */
  readonly position: string;
  readonly revision: number;
  readonly key?: undefined;
  readonly value?: undefined;
}

/** Options of `watch`. */
export interface WatchOptions<K extends Key = Key, Progress extends boolean = false> {
  /** Default: the whole table. A prefix that is present but undefined is an error. */
  readonly prefix?: KeyPrefix<K>;
  /**
   * Starts after all changes of this revision, such as the one that a query has read. Present but
   * undefined, it is an error. Default: the revision that the serving node has applied.
   */
  readonly afterRevision?: number;
  /** Resumes after the `position` of a change. If it is defined, `afterRevision` is not used. */
  readonly after?: string | undefined;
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
> &
  AsyncDisposable;

import type { LiveCursor } from "../state/topic-index.js";
import type { Entry, IndexRange, TailOptions } from "../types.js";
import { onAbort } from "./on-abort.js";

/** What following a topic needs of its log. */
export interface Followed {
  /** As `Walrus.read`. */
  readonly read: (from: number, options: TailOptions) => Promise<Entry[]>;
  /** Resolves once `isDue`, which is asked now and whenever something was written, or the log closed or failed. */
  readonly until: (isDue: () => boolean, signal: AbortSignal) => Promise<void>;
  readonly isClosed: () => boolean;
  /** Reading gives an error from now on. */
  readonly hasFailed: () => boolean;
  /** Where the topic begins, and which index it gives next. */
  readonly bounds: () => IndexRange;
  /** How often the topic's end was cut. */
  readonly cuts: () => number;
  /** The entry that comes next for who waits for this one. */
  readonly following: (index: number) => number;
  /** Truncations of the topic move the place from now on. */
  readonly watch: (place: LiveCursor) => void;
  readonly unwatch: (place: LiveCursor) => void;
}

/** Entries from one on, and then those that come, until the signal, `return`, or the end of the log. What replaces others is given in its turn. */
export class Follower implements AsyncIterableIterator<Entry>, LiveCursor {
  /** Behind all that was given or read ahead. It goes down when the topic's end is cut: what lies below it still stands. */
  #place: number;
  readonly #log: Followed;
  readonly #from: number;
  readonly #options: TailOptions;
  /** Aborted by the caller's signal, for its reason, and at the end. */
  readonly #stop = new AbortController();
  readonly #forgetSignal: (() => void) | null;
  /** What comes next. */
  #next: number;
  #batch: readonly Entry[] = [];
  #given = 0;
  #cuts: number;
  #isOver = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(log: Followed, from: number, options: TailOptions) {
    this.#log = log;
    this.#from = from;
    this.#options = options;
    this.#forgetSignal =
      options.signal === undefined
        ? null
        : onAbort(options.signal, (reason) => this.#stop.abort(reason));
    this.#next = from;
    this.#place = from;
    this.#cuts = log.cuts();
  }

  get position(): number {
    return this.#place;
  }

  /** Truncation sets it. At the front it does not move this up: who misses entries by that is to hear of it. */
  set position(position: number) {
    this.#place = Math.min(this.#place, position);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Entry, undefined>> {
    const result = this.#last.then(() => this.#step());
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Ends also a `next` that waits. */
  return(): Promise<IteratorResult<Entry, undefined>> {
    this.#end();
    return Promise.resolve({ done: true, value: undefined });
  }

  async #step(): Promise<IteratorResult<Entry, undefined>> {
    try {
      const entry = this.#isOver ? null : await this.#await();
      if (entry !== null && !this.#isOver) return { done: false, value: entry };
    } catch (error) {
      if (!this.#isOver) {
        this.#end();
        throw error;
      }
    }
    this.#end();
    return { done: true, value: undefined };
  }

  /** The next entry, as soon as there is one; null once there can be none. */
  async #await(): Promise<Entry | null> {
    for (;;) {
      this.#stop.signal.throwIfAborted();
      this.#follow();
      const entry = this.#take();
      if (entry !== undefined) return entry;
      if (this.#log.isClosed()) return null;
      this.#place = Math.max(this.#next, this.#log.bounds().next);
      this.#batch = await this.#log.read(this.#next, this.#options);
      this.#given = 0;
      if (this.#batch.length > 0) continue;
      if (this.#log.isClosed()) return null;
      await this.#log.until(this.#isDue, this.#stop.signal);
    }
  }

  /** There is something to give, to go back or on for, or to hear of. Each of these ends the next turn of {@link #await}, or changes what this looks at. */
  readonly #isDue = (): boolean => {
    const log = this.#log;
    if (log.isClosed() || log.hasFailed() || log.cuts() !== this.#cuts) return true;
    const { first, next } = log.bounds();
    return this.#next < next || this.#next < first;
  };

  #take(): Entry | undefined {
    const entry = this.#batch[this.#given];
    if (entry === undefined) return undefined;
    this.#given++;
    this.#next = entry.index + 1;
    return entry;
  }

  /**
   * Goes back to where the topic's end was cut, if it was: what was read ahead may have been replaced, and what was given, too. And on to where
   * the topic begins, if that was moved past its end: nothing was missed by that.
   */
  #follow(): void {
    this.#log.watch(this);
    const cuts = this.#log.cuts();
    if (cuts !== this.#cuts) {
      this.#cuts = cuts;
      this.#batch = this.#batch.slice(this.#given).filter(({ index }) => index < this.#place);
      this.#given = 0;
      this.#next = Math.max(this.#from, Math.min(this.#next, this.#place));
    }
    const following = this.#log.following(this.#next);
    if (following === this.#next) return;
    this.#next = following;
    this.#place = following;
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#batch = [];
    this.#log.unwatch(this);
    this.#forgetSignal?.();
    this.#stop.abort();
  }
}

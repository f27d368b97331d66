import { checkOptions, formatValue } from "@octopii/common";
import { readRules } from "../options.js";
import type { LiveCursor } from "../state/topic-index.js";
import type { Cursor, CursorOptions, ReadOptions, WalrusEntry } from "../types.js";

type CursorMode = NonNullable<CursorOptions["mode"]>;

/** Called with entries as soon as they are read, before a truncation can replace them. */
export type OnEntries = (entries: readonly WalrusEntry[]) => Promise<void>;

/** The log operations that a cursor uses. */
export interface CursorOwner {
  /**
   * Reads from the cursor's position like `Walrus.read`, omitting entries replaced during the read.
   */
  readonly read: (
    cursor: LogCursor,
    options: ReadOptions,
    onEntries?: OnEntries,
  ) => Promise<WalrusEntry[]>;
  /**
   * Stores the cursor's position durably. Like `read`, rejects if the cursor was dropped.
   * @param getPosition - called again until no back truncation below the position is pending. A
   *   stale position would skip the entries that replace the truncated ones.
   */
  readonly store: (cursor: LogCursor, getPosition: () => number) => Promise<void>;
  /** Registers a position so that truncations of the topic adjust it. */
  readonly watch: (topic: string, location: LiveCursor) => void;
  readonly unwatch: (topic: string, location: LiveCursor) => void;
  /** Returns the nearest index within the acknowledged bounds of the topic. */
  readonly clamp: (topic: string, position: number) => number;
}

/** A cursor of an open log. */
export class LogCursor implements Cursor, LiveCursor {
  readonly topic: string;
  readonly name: string;
  /** Also updated by the topic when it is truncated. */
  position: number;
  readonly #owner: CursorOwner;
  readonly mode: CursorMode;
  /**
   * The end of the batch that the last `consume()` returned, which `checkpoint()` makes the
   * position. Truncations adjust it like `position`.
   */
  readonly delivered: LiveCursor;
  #last: Promise<unknown> = Promise.resolve();

  constructor(owner: CursorOwner, topic: string, name: string, position: number, mode: CursorMode) {
    this.#owner = owner;
    this.topic = topic;
    this.name = name;
    this.position = position;
    this.delivered = { position };
    this.mode = mode;
  }

  peek(options: ReadOptions = {}): Promise<WalrusEntry[]> {
    return this.#enqueue(() => {
      checkOptions("peek()", options, readRules);
      return this.#owner.read(this, options);
    });
  }

  consume(options: ReadOptions = {}): Promise<WalrusEntry[]> {
    return this.#enqueue(async () => {
      // A `checkpoint()` after a failed or empty read must not acknowledge an earlier batch.
      this.delivered.position = this.position;
      checkOptions("consume()", options, readRules);
      return this.#owner.read(this, options, (entries) => this.#advance(entries));
    });
  }

  checkpoint(): Promise<void> {
    return this.#enqueue(() => this.#store(this.delivered));
  }

  async seek(index: number): Promise<void> {
    if (!Number.isSafeInteger(index))
      throw new RangeError(`A cursor position must be an integer, not ${formatValue(index)}.`);
    // The cursor stays put until the new position is stored. Meanwhile truncations adjust both.
    const location: LiveCursor = { position: index };
    this.#owner.watch(this.topic, location);
    try {
      await this.#enqueue(() => {
        location.position = this.#owner.clamp(this.topic, location.position);
        return this.#store(location);
      });
    } finally {
      this.#owner.unwatch(this.topic, location);
    }
  }

  /** Records the end of a batch immediately, so that later truncations adjust it. */
  async #advance(entries: readonly WalrusEntry[]): Promise<void> {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.delivered.position = this.#owner.clamp(this.topic, last.index + 1);
    if (this.mode === "at-least-once") return;
    try {
      // The caller receives the whole batch, even if a truncation replaces it meanwhile.
      await this.#owner.store(this, () => last.index + 1);
      this.position = this.delivered.position;
    } catch (error) {
      this.delivered.position = this.position;
      throw error;
    }
  }

  async #store(location: LiveCursor): Promise<void> {
    await this.#owner.store(this, () => location.position);
    this.position = location.position;
    this.delivered.position = location.position;
  }

  #enqueue<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

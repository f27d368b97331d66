import { checkOptions, formatValue } from "@octopii/common";
import { readRules } from "../options.js";
import type { LiveCursor } from "../state/topic-index.js";
import type { Cursor, ReadOptions, WalrusEntry } from "../types.js";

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
  /** Whether an append lacks space that dropping consumed entries would free. */
  readonly isSpaceNeeded: () => boolean;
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
  /**
   * How many entries may be delivered before the position is stored. 0 stores it before delivery.
   */
  readonly persistEvery: number;
  /**
   * The position before the last delivered batch, which the consumer may still be processing.
   * Truncations adjust it like `position`.
   */
  readonly handled: LiveCursor;
  #unstored = 0;
  /** How many of the `#unstored` entries are in the last delivered batch. */
  #unhandled = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    owner: CursorOwner,
    topic: string,
    name: string,
    position: number,
    persistEvery: number,
  ) {
    this.#owner = owner;
    this.topic = topic;
    this.name = name;
    this.position = position;
    this.handled = { position };
    this.persistEvery = persistEvery;
  }

  /** Whether entries have been processed since the position was last stored. */
  get isAhead(): boolean {
    return this.#unstored > this.#unhandled;
  }

  peek(options: ReadOptions = {}): Promise<WalrusEntry[]> {
    return this.#enqueue(() => {
      checkOptions("peek()", options, readRules);
      return this.#owner.read(this, options);
    });
  }

  consume(options: ReadOptions = {}): Promise<WalrusEntry[]> {
    return this.#enqueue(async () => {
      checkOptions("consume()", options, readRules);
      // Calling `consume()` again acknowledges the previous batch, but not the one returned now.
      this.handled.position = this.position;
      this.#unhandled = 0;
      if (this.isAhead && (this.#unstored >= this.persistEvery || this.#owner.isSpaceNeeded()))
        await this.#store();
      return this.#owner.read(this, options, (entries) => this.#advance(entries));
    });
  }

  checkpoint(): Promise<void> {
    return this.#enqueue(() => this.#store());
  }

  /** Stores the position before the last delivered batch, if it is ahead of the stored one. */
  storeHandled(): Promise<void> {
    return this.#enqueue(async () => {
      if (!this.isAhead) return;
      await this.#owner.store(this, () => this.handled.position);
      this.#unstored = this.#unhandled;
    });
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

  /**
   * Advances the position immediately, so that later truncations adjust it. Moves it back if it
   * cannot be stored.
   */
  async #advance(entries: readonly WalrusEntry[]): Promise<void> {
    const last = entries.at(-1);
    if (last === undefined) return;
    const next = last.index + 1;
    const before = this.position;
    this.position = this.#owner.clamp(this.topic, next);
    if (this.persistEvery > 0) {
      this.#unstored += entries.length;
      this.#unhandled = entries.length;
      return;
    }
    try {
      await this.#owner.store(this, () => next);
    } catch (error) {
      this.position = Math.min(this.position, before);
      throw error;
    }
  }

  async #store(location: LiveCursor = this): Promise<void> {
    await this.#owner.store(this, () => location.position);
    this.position = location.position;
    this.handled.position = location.position;
    this.#unstored = 0;
    this.#unhandled = 0;
  }

  #enqueue<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

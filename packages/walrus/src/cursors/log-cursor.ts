import type { LiveCursor } from "../state/topic-index.js";
import type { Cursor, Entry, ReadOptions } from "../types.js";

/** Called with entries as soon as they are read, before anybody can replace them. */
export type Take = (entries: readonly Entry[]) => Promise<void>;

/** What a cursor needs of its log. */
export interface CursorHost {
  /** Entries from the cursor's position on, as `Walrus.read` gives them, but none that were replaced while they were read. */
  readonly read: (cursor: LogCursor, options: ReadOptions, take?: Take) => Promise<Entry[]>;
  /** Whether an append was refused that waits for what cursors have passed. */
  readonly isWaitedFor: () => boolean;
  /**
   * Puts a cursor's place on stable storage. Rejects if the cursor was dropped, as `read` does. @param placeNow - asked until no cut below it is
   * under way: a place of before would stand behind what takes the place of the old end.
   */
  readonly store: (cursor: LogCursor, placeNow: () => number) => Promise<void>;
  /** Truncations of the topic move the place from now on. */
  readonly watch: (topic: string, place: LiveCursor) => void;
  readonly unwatch: (topic: string, place: LiveCursor) => void;
  /** The nearest index within the bounds of what was acknowledged. */
  readonly clamp: (topic: string, position: number) => number;
}

/** A cursor of an open log. */
export class LogCursor implements Cursor, LiveCursor {
  readonly topic: string;
  readonly name: string;
  /** Changed from outside, too, when the topic is truncated. */
  position: number;
  readonly #host: CursorHost;
  /** How many entries may be given before the place behind them is stored; 0 if it is stored before they are given. */
  readonly #persistEvery: number;
  /** The place before what was given last: whoever has it may not have dealt with it yet. Moved by truncations like `position`. */
  readonly handled: LiveCursor;
  #unstored = 0;
  /** Those of them that were given last. */
  #unhandled = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    host: CursorHost,
    topic: string,
    name: string,
    position: number,
    persistEvery: number,
  ) {
    this.#host = host;
    this.topic = topic;
    this.name = name;
    this.position = position;
    this.handled = { position };
    this.#persistEvery = persistEvery;
  }

  /** Whether entries were dealt with since the place was stored. */
  get isAhead(): boolean {
    return this.#unstored > this.#unhandled;
  }

  peek(options: ReadOptions = {}): Promise<Entry[]> {
    return this.#inTurn(() => this.#host.read(this, options));
  }

  consume(options: ReadOptions = {}): Promise<Entry[]> {
    return this.#inTurn(async () => {
      // Whoever asks for more has dealt with what was given before, and not with what comes now.
      this.handled.position = this.position;
      this.#unhandled = 0;
      if (this.isAhead && (this.#unstored >= this.#persistEvery || this.#host.isWaitedFor()))
        await this.#store();
      return this.#host.read(this, options, (entries) => this.#pass(entries));
    });
  }

  checkpoint(): Promise<void> {
    return this.#inTurn(() => this.#store());
  }

  /** Stores the place before what was given last, if that is ahead of what is stored. */
  storeHandled(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.isAhead) return;
      await this.#host.store(this, () => this.handled.position);
      this.#unstored = this.#unhandled;
    });
  }

  async seek(index: number): Promise<void> {
    if (!Number.isSafeInteger(index))
      throw new RangeError(`A cursor's place must be a whole number, not ${String(index)}.`);
    // The cursor stays where it is until the new place is stored. Truncations move both, from the call on.
    const place: LiveCursor = { position: index };
    this.#host.watch(this.topic, place);
    try {
      await this.#inTurn(() => {
        place.position = this.#host.clamp(this.topic, place.position);
        return this.#store(place);
      });
    } finally {
      this.#host.unwatch(this.topic, place);
    }
  }

  /** Moves the place at once, so that a truncation that is taken from here on moves it again; and back, if it cannot be stored. */
  async #pass(entries: readonly Entry[]): Promise<void> {
    const last = entries.at(-1);
    if (last === undefined) return;
    const next = last.index + 1;
    const before = this.position;
    this.position = this.#host.clamp(this.topic, next);
    if (this.#persistEvery > 0) {
      this.#unstored += entries.length;
      this.#unhandled = entries.length;
      return;
    }
    try {
      await this.#host.store(this, () => next);
    } catch (error) {
      this.position = Math.min(this.position, before);
      throw error;
    }
  }

  async #store(place: LiveCursor = this): Promise<void> {
    await this.#host.store(this, () => place.position);
    this.position = place.position;
    this.handled.position = place.position;
    this.#unstored = 0;
    this.#unhandled = 0;
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

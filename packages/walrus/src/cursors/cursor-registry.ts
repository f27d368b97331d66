import { WalrusError } from "../errors.js";
import { maxCursorNameBytes } from "../format/format.js";
import type { WalrusConfig } from "../options.js";
import type { LogReader } from "../read/log-reader.js";
import type { LogState } from "../state/log-state.js";
import type { TopicIndex } from "../state/topic-index.js";
import type { CursorOptions, Entry, ReadOptions } from "../types.js";
import type { AppendAdmission } from "../write/append-admission.js";
import { checkTopicName } from "../write/batch-plan.js";
import type { DiskBudget } from "../write/disk-budget.js";
import { type CursorHost, LogCursor, type Take } from "./log-cursor.js";

const defaultPersistEvery = 1000;

/** What the cursors of a log work with. */
export interface CursorRegistryParts {
  readonly config: WalrusConfig;
  readonly state: LogState;
  readonly admission: AppendAdmission;
  readonly budget: DiskBudget;
  readonly reader: LogReader;
  readonly checkOpen: () => void;
  readonly kick: () => void;
}

/** The cursors of a log. */
export class CursorRegistry {
  readonly #parts: CursorRegistryParts;
  readonly #open = new Map<string, LogCursor>();
  readonly #host: CursorHost;
  /** The keys of all there are, stored or open. */
  readonly #known = new Set<string>();
  /** The last drop of each key that is on its way to the disk: until it is there, the log still shows the place that it takes away. */
  readonly #dropping = new Map<string, Promise<unknown>>();
  #releases = 0;

  constructor(parts: CursorRegistryParts) {
    this.#parts = parts;
    const { state, budget } = parts;
    for (const { name: topic, cursors } of state.topics()) {
      for (const name of cursors.keys()) this.#known.add(keyOf(topic, name));
    }
    const clamp = (topic: string, position: number): number =>
      state.topic(topic)?.clamp(position) ?? 1;
    this.#host = {
      read: (cursor, options, take) => this.#read(cursor, options, take),
      isWaitedFor: () => parts.config.retention === "consumed" && budget.lacksRoom,
      store: (cursor, placeNow) => this.#store(cursor, placeNow),
      watch: (topic, place) => state.watch(topic, place),
      unwatch: (topic, place) => state.unwatch(topic, place),
      clamp,
    };
  }

  open(
    topic: string,
    name: string,
    { mode = "at-most-once", persistEvery = defaultPersistEvery }: CursorOptions,
  ): LogCursor {
    checkName(name);
    if (mode !== "at-most-once" && mode !== "at-least-once")
      throw new TypeError(`mode must be at-most-once or at-least-once.`);
    if (!Number.isSafeInteger(persistEvery) || persistEvery < 1 || persistEvery > 1e9)
      throw new RangeError(
        `persistEvery must be a whole number from 1 to 1000000000, not ${String(persistEvery)}.`,
      );
    const key = keyOf(topic, name);
    const known = this.#open.get(key);
    if (known !== undefined) return known;
    const index = this.#parts.state.topic(topic);
    if (index === undefined) checkTopicName(topic);
    this.#admit(key);
    const stored = this.#dropping.has(key) ? undefined : index?.cursors.get(name);
    const position = stored ?? index?.first ?? 1;
    const cursor = new LogCursor(
      this.#host,
      topic,
      name,
      position,
      mode === "at-most-once" ? 0 : persistEvery,
    );
    this.#open.set(key, cursor);
    for (const place of [cursor, cursor.handled]) this.#parts.state.watch(topic, place);
    return cursor;
  }

  #admit(key: string): void {
    const { maxCursors } = this.#parts.config;
    const known = this.#known;
    if (!known.has(key) && known.size >= maxCursors) {
      const message = `The log has ${known.size} cursors and maxCursors is ${maxCursors}; drop some, or raise it.`;
      throw new WalrusError("OCTOPII_WALRUS_TOO_MANY_CURSORS", message, { outcome: "failed" });
    }
    known.add(key);
  }

  /** Resolves when all that was taken so far has been written. */
  async #applied(): Promise<void> {
    const { admission, kick, checkOpen } = this.#parts;
    const barrier = admission.barrier(false);
    kick();
    await barrier;
    checkOpen();
  }

  async drop(topic: string, name: string): Promise<void> {
    checkName(name);
    const key = keyOf(topic, name);
    const cursor = this.#open.get(key);
    if (cursor !== undefined)
      for (const place of [cursor, cursor.handled]) this.#parts.state.unwatch(topic, place);
    this.#open.delete(key);
    this.#known.delete(key);
    const dropped = this.#parts.admission.dropCursor(topic, name, true);
    this.#dropping.set(key, dropped);
    this.#parts.kick();
    try {
      await dropped;
    } finally {
      if (this.#dropping.get(key) === dropped) this.#dropping.delete(key);
    }
    // It may have been the one that the others' entries were kept for.
    this.#dropConsumed(topic);
  }

  /**
   * Takes the places up to which consumers have dealt with what they were given, where those are ahead of what is stored. Needs all that was taken
   * before to be applied.
   */
  checkpointAll(): Promise<unknown> {
    const { admission } = this.#parts;
    const ahead = [...this.#open.values()].filter((cursor) => cursor.isAhead);
    return Promise.allSettled(
      ahead.map(({ topic, name, handled }) =>
        admission.cursor(topic, name, handled.position, true),
      ),
    );
  }

  /** Drops what has been consumed, without waiting for consumers to ask for more: they may be waiting for the very append that needs the room. */
  releaseConsumed(): void {
    const { config, state } = this.#parts;
    if (config.retention !== "consumed") return;
    for (const { name } of state.topics()) this.#dropConsumed(name);
    for (const cursor of this.#open.values()) {
      // If that fails, its next `consume` tries again, and tells why not.
      if (cursor.isAhead) this.#release(cursor.storeHandled());
    }
  }

  /** Whether a drop of what was consumed, or a place that is stored for the sake of one, is on its way to the disk. */
  get isReleasing(): boolean {
    return this.#releases > 0;
  }

  /** Has appends that find no room wait for a step that may make some, however it ends. */
  #release(step: Promise<void>): void {
    const end = (): void => {
      this.#releases--;
      this.#parts.budget.serve();
    };
    this.#releases++;
    step.then(end, end);
  }

  /** A place that was stored behind the drop would bring the cursor back, with nobody to move it on. */
  #checkKnown(cursor: LogCursor): void {
    this.#parts.checkOpen();
    const { topic, name } = cursor;
    if (this.#open.get(keyOf(topic, name)) === cursor) return;
    const message = `Cursor ${name} of topic ${topic} was dropped, and its place with it; call cursor() to begin anew.`;
    throw new WalrusError("OCTOPII_WALRUS_CURSOR_DROPPED", message, { outcome: "failed" });
  }

  async #read(cursor: LogCursor, options: ReadOptions, take?: Take): Promise<Entry[]> {
    const { budget, admission, reader } = this.#parts;
    const { topic } = cursor;
    for (let isRepeated = false; ; isRepeated = true) {
      this.#checkKnown(cursor);
      // What could not be dropped when the log got full may still be there.
      if (budget.lacksRoom) this.#dropConsumed(topic);
      // What would be read is about to be replaced.
      if (Number.isFinite(admission.cuts.lowest(topic))) await this.#applied();
      const cut = admission.cuts.watch(topic);
      try {
        const read = await reader.read(topic, this.#host.clamp(topic, cursor.position), options);
        const isCut = Number.isFinite(cut.lowest);
        const entries = isCut ? read.filter(({ index }) => index < cut.lowest) : read;
        // Once: a writer may replace these entries without a pause, and every other call on the cursor waits for this one.
        if (isCut && entries.length === 0 && !isRepeated) continue;
        await take?.(entries);
        return entries;
      } finally {
        cut.end();
      }
    }
  }

  async #store(cursor: LogCursor, placeNow: () => number): Promise<void> {
    const { admission, kick } = this.#parts;
    const { topic, name } = cursor;
    this.#checkKnown(cursor);
    while (placeNow() > admission.cuts.lowest(topic)) {
      await this.#applied();
      this.#checkKnown(cursor);
    }
    const stored = admission.cursor(topic, name, placeNow(), false);
    kick();
    await stored;
    this.#dropConsumed(topic);
  }

  /** Whether somebody reads the topic who, as far as the log knows, has passed nothing yet. */
  #hasUnstored({ name: topic, cursors }: TopicIndex): boolean {
    for (const cursor of this.#open.values()) {
      if (cursor.topic === topic && !cursors.has(cursor.name)) return true;
    }
    return false;
  }

  /** Drops what all cursors of the topic have passed, if the log is told so, where that empties a run: for less it is not worth a record. */
  #dropConsumed(name: string): void {
    const { config, state, admission, kick } = this.#parts;
    const topic = state.topic(name);
    const run = topic?.runs[0];
    if (
      config.retention !== "consumed" ||
      topic === undefined ||
      run === undefined ||
      topic.cursors.size === 0
    )
      return;
    // Nobody has passed what takes the place of the old end.
    let passed = admission.cuts.lowest(name);
    for (const position of topic.cursors.values()) passed = Math.min(passed, position);
    if (
      passed < run.next ||
      passed <= (admission.bounds(name)?.first ?? 0) ||
      this.#hasUnstored(topic)
    )
      return;
    // The place is stored, whatever becomes of this.
    this.#release(admission.dropFront([{ topic: name, index: passed }], false));
    kick();
  }
}

function keyOf(topic: string, name: string): string {
  return JSON.stringify([topic, name]);
}

function checkName(name: string): void {
  if (typeof name !== "string" || name === "" || /\p{Surrogate}/u.test(name))
    throw new TypeError("A cursor's name must be a well-formed string of at least one character.");
  const bytes = new TextEncoder().encode(name).length;
  if (bytes <= maxCursorNameBytes) return;
  const message = `A cursor's name of ${bytes} bytes is too long; ${maxCursorNameBytes} are allowed.`;
  throw new WalrusError("OCTOPII_WALRUS_TOO_LARGE", message, { outcome: "failed" });
}

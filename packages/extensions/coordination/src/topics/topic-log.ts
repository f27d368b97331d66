import {
  type CommandContext,
  type QueryContext,
  StoreError,
  type Table,
  type Tables,
  table,
} from "@octopii/store";
import type {
  TopicCommit,
  TopicOffsets,
  TopicOptions,
  TopicPage,
  TopicRange,
  TopicSeek,
  TopicStart,
} from "./types.ts";

interface MessageHeader {
  readonly offset: number;
  /** A running total: the estimated size of this message and of those before it. */
  readonly totalBytes: number;
  /** The store time of the append. */
  readonly time: number;
}

/**
 * The stored form of a {@link MessageHeader}, which is the key of the message's row. An append
 * derives the next header from the last key, so it need not write a separate counter.
 */
type MessageKey = [offset: number, totalBytes: number, time: number];

function decodeHeader([offset, totalBytes, time]: MessageKey): MessageHeader {
  return { offset, totalBytes, time };
}

/**
 * The keys of a topic's state table:
 * - `first`: the offset after the last message that has been trimmed.
 * - `resetAt`: the time to which an operator last set the store time back.
 * - `resetEnd`: the end offset at that moment. Earlier messages may be dated in the future, so
 *   retention treats them as appended no later than `resetAt`.
 */
type StateKey = "first" | "resetEnd" | "resetAt";

/** The limits of a topic in one member's definition. Infinity stands for no limit. */
interface Retention {
  readonly maxAgeMs: number;
  readonly maxBytes: number;
}

const keepAll: Retention = { maxAgeMs: Infinity, maxBytes: Infinity };

/** A page, and the start of the page after it. */
export interface FollowedPage<Value> extends TopicPage<Value> {
  readonly rest: TopicStart;
  readonly recoveryRevision: number;
}

/** What a reader waits for: more messages, or a restore or a forced recovery. */
export interface TopicTail {
  readonly end: number;
  readonly recoveryRevision: number;
}

// The most that one transaction trims. A timer continues with the rest.
const maxTrimmedMessages = 2_000;
const maxTrimmedBytes = 4 * 1024 * 1024;
const maxTrimStepBytes = 64 * 1024;
const minTrimIntervalMs = 1_000;

/**
 * Limits a message's size and nesting so that every page is a valid query result. A message that
 * could be stored but not returned would block its readers forever.
 */
const maxMessageBytes = 1024 * 1024;
const maxDepth = 64;
/** The estimated size of each value within a message, not counting its text or bytes. */
const partBytes = 8;
/** The estimated overhead of a message: its key, and the store's fixed charge for each row. */
const rowBytes = 64;

/** Implements the commands and queries of one topic. The callers have validated the inputs. */
export class TopicLog {
  /** The name of the table of messages, and the prefix of all other names. */
  readonly id: string;
  readonly tables: Tables;
  readonly retention: Retention;
  readonly #topic: string;
  /** An append trims only when the total size crosses a multiple of this, to trim in batches. */
  readonly #trimStepBytes: number;

  constructor(topic: string, { schema, maxAgeMs, maxBytes }: TopicOptions<unknown>) {
    this.id = `topic.${topic}`;
    this.tables = {
      [this.id]: schema === undefined ? table() : table(schema),
      [`${this.id}.consumers`]: table(),
      [`${this.id}.state`]: table(),
    };
    this.#topic = topic;
    this.retention = { maxAgeMs: maxAgeMs ?? Infinity, maxBytes: maxBytes ?? Infinity };
    this.#trimStepBytes =
      maxBytes === undefined ? Infinity : Math.min(maxBytes / 16, maxTrimStepBytes);
  }

  append(context: CommandContext, value: unknown): number {
    return this.appendAll(context, [value])[0] as number;
  }

  /** Looks up the end of the topic once for all values. Returns their offsets. */
  appendAll(context: CommandContext, values: readonly unknown[]): number[] {
    const messages = this.#messages(context);
    const last = this.#getLast(context);
    // Skip the offsets of messages that a restore has lost, because readers may still hold them.
    const end = Math.max(this.#getEnd(context, last), context.getRecoveryRevision());
    const before = last?.totalBytes ?? 0;
    let after = before;
    const offsets = values.map((value, index) => {
      after += measureMessage(this.#topic, value);
      messages.set([end + index, after, context.now], value);
      return end + index;
    });
    const step = this.#trimStepBytes;
    if (Math.floor(after / step) > Math.floor(before / step)) this.trim(context);
    else if (last === undefined) this.#scheduleTrim(context, this.retention.maxAgeMs);
    return offsets;
  }

  page(context: QueryContext, range: TopicRange = {}): TopicPage<unknown> {
    const { first, end, position } = this.getOffsets(context, range.consumer);
    const { after } = range;
    // Verify that the message at this offset is the one that the reader saw.
    if (after && after.offset >= first && this.#getTime(context, after.offset) !== after.time)
      throw context.reject("OFFSET_LOST", { topic: this.#topic, offset: after.offset });
    const from = after ? after.offset + 1 : (range.from ?? position ?? first);
    if (from < first) throw context.reject("OFFSET_TRIMMED", { topic: this.#topic, first });
    this.#checkPosition(context, from, end);
    const { limit } = range;
    const { entries } = this.#messages(context).page({ prefix: [], gte: [from], limit });
    const rows = entries.map(({ key, value }) => ({ header: decodeHeader(key), value }));
    const maxTotalBytes = (rows[0]?.header.totalBytes ?? 0) + maxMessageBytes;
    const start = rows[0]?.header.offset ?? from;
    // A page ends before skipped offsets, so that its length is a valid `count` for a commit.
    const messages = rows
      .filter(
        ({ header }, at) => header.totalBytes <= maxTotalBytes && header.offset === start + at,
      )
      .map(({ header, value }) => ({ offset: header.offset, time: header.time, value }));
    return { messages, next: start + messages.length };
  }

  follow(context: QueryContext, range?: TopicRange): FollowedPage<unknown> {
    const page = this.page(context, range);
    const offset = page.next - 1;
    const time = page.messages.at(-1)?.time ?? this.#getTime(context, offset);
    return {
      ...page,
      rest: time === undefined ? { from: page.next } : { after: { offset, time } },
      recoveryRevision: context.getRecoveryRevision(),
    };
  }

  getTail(context: QueryContext): TopicTail {
    const end = this.#getEnd(context, this.#getLast(context));
    return { end, recoveryRevision: context.getRecoveryRevision() };
  }

  getOffsets(context: QueryContext, consumer: string | undefined): TopicOffsets {
    const end = this.#getEnd(context, this.#getLast(context));
    const first = this.#getFirst(context);
    const position = consumer === undefined ? undefined : this.#consumers(context).get(consumer);
    return { first, end, position };
  }

  commit(context: CommandContext, { consumer, offset, count = 1 }: TopicCommit): void {
    const position = this.#consumers(context).get(consumer) ?? this.#getStart(context, offset);
    if (count > 0) for (const one of [offset, offset + count - 1]) this.#checkNotLost(context, one);
    if (position !== offset && !this.#isNext(context, position, offset))
      throw context.reject("OFFSET_CONFLICT", { topic: this.#topic, position });
    this.seek(context, { consumer, offset: offset + count });
  }

  seek(context: CommandContext, { consumer, offset }: TopicSeek): void {
    if (offset === null) return void this.#consumers(context).delete(consumer);
    this.#checkPosition(context, offset, this.#getEnd(context, this.#getLast(context)));
    this.#consumers(context).set(consumer, offset);
  }

  /**
   * Deletes a batch of the messages that exceed `maxAgeMs` or `maxBytes` in every member's
   * definition, and schedules the next trim. It never grows the data, so it also works when the
   * store is at its size quota.
   */
  trim(context: CommandContext): void {
    const last = this.#getLast(context);
    if (last === undefined) return;
    const [messages, state] = [this.#messages(context), this.#state(context)];
    const [resetEnd, resetAt] = [state.get("resetEnd") ?? 0, state.get("resetAt") ?? 0];
    const first = this.#getFirst(context);
    const declared = context.getSettings(this.id).map((one = keepAll) => one as Retention);
    let next = first;
    let trimmed = 0;
    let startBytes: number | undefined;
    let afterMs = Infinity;
    for (const key of iterateKeys(messages, first)) {
      const { offset, totalBytes, time } = decodeHeader(key);
      const ageMs = context.now - (offset < resetEnd ? Math.min(time, resetAt) : time);
      const keeps = ({ maxAgeMs, maxBytes }: Retention): boolean =>
        ageMs < maxAgeMs && last.totalBytes - totalBytes < maxBytes;
      // If only other members keep the message, check again soon, because a deploy is under way.
      const keptMs = keeps(this.retention) ? this.retention.maxAgeMs - ageMs : 0;
      const isKept = keptMs > 0 || declared.some(keeps);
      startBytes ??= totalBytes;
      if (isKept || trimmed >= maxTrimmedMessages || totalBytes - startBytes >= maxTrimmedBytes) {
        afterMs = isKept ? Math.max(keptMs, minTrimIntervalMs) : 0;
        break;
      }
      messages.delete(key);
      next = offset + 1;
      trimmed++;
    }
    if (next > first) state.set("first", next);
    this.#scheduleTrim(context, afterMs);
  }

  /**
   * Runs after an election or a reset of the store time. Records a reset if the last message is
   * dated in the future. Then schedules a trim, because the retention options may have changed.
   */
  resume(context: CommandContext): void {
    const last = this.#getLast(context);
    if (last === undefined) return;
    if (last.time > context.now) {
      this.#state(context).set("resetEnd", last.offset + 1);
      this.#state(context).set("resetAt", context.now);
    }
    if (Math.min(this.retention.maxAgeMs, this.retention.maxBytes) < Infinity)
      this.#scheduleTrim(context, 0);
  }

  /**
   * Returns where a consumer without a position starts if it commits `offset`. A restore may have
   * lost its position and its work, so it must not pass a message from before the restore.
   */
  #getStart(context: QueryContext, offset: number): number {
    const first = this.#getFirst(context);
    return first < Math.min(offset, context.getRecoveryRevision()) ? first : offset;
  }

  /** Rejects a position that is beyond the end, or that follows a lost message. */
  #checkPosition(context: QueryContext, position: number, end: number): void {
    if (this.#isLost(context, position)) this.#checkNotLost(context, position - 1);
    if (position > end) throw context.reject("OFFSET_AHEAD", { topic: this.#topic, end });
  }

  #checkNotLost(context: QueryContext, offset: number): void {
    if (this.#isLost(context, offset))
      throw context.reject("OFFSET_LOST", { topic: this.#topic, offset });
  }

  /** Whether an offset is among those that the topic skips after a restore or a forced recovery. */
  #isLost(context: QueryContext, offset: number): boolean {
    if (offset >= context.getRecoveryRevision() || offset < this.#getFirst(context)) return false;
    return this.#getTime(context, offset) === undefined;
  }

  /** Whether only skipped offsets lie between a position and the message at `offset`. */
  #isNext(context: QueryContext, position: number, offset: number): boolean {
    const [key] = this.#messages(context).keys({ prefix: [], gte: [position], limit: 1 });
    return position >= this.#getFirst(context) && key?.[0] === offset;
  }

  #scheduleTrim(context: CommandContext, afterMs: number): void {
    if (afterMs === Infinity) return;
    const timer = { key: `coordination/${this.id}`, afterMs, reserved: true };
    context.schedule(timer, `${this.id}.trim`);
  }

  #getFirst(context: QueryContext): number {
    return this.#state(context).get("first") ?? 0;
  }

  #getTime(context: QueryContext, offset: number): number | undefined {
    const [key] = this.#messages(context).keys({ prefix: [offset], limit: 1 });
    return key && decodeHeader(key).time;
  }

  #getLast(context: QueryContext): MessageHeader | undefined {
    const [key] = this.#messages(context).keys({ reverse: true, limit: 1 });
    return key && decodeHeader(key);
  }

  #getEnd(context: QueryContext, last: MessageHeader | undefined): number {
    return last === undefined ? this.#getFirst(context) : last.offset + 1;
  }

  #messages({ db }: QueryContext): Table<unknown, MessageKey> {
    return db[this.id] as Table<unknown, MessageKey>;
  }

  #consumers({ db }: QueryContext): Table<number> {
    return db[`${this.id}.consumers`] as Table<number>;
  }

  #state({ db }: QueryContext): Table<number, StateKey> {
    return db[`${this.id}.state`] as Table<number, StateKey>;
  }
}

/**
 * Yields the keys from offset `from`. The pages are small because the caller usually stops early,
 * and each fetched row counts toward the handler's read limit, even if only its key is used.
 */
function* iterateKeys(messages: Table<unknown, MessageKey>, from: number): Generator<MessageKey> {
  let cursor: MessageKey | undefined;
  do {
    const page = messages.keyPage({ prefix: [], gte: [from], cursor, limit: 32 });
    yield* page.keys;
    cursor = page.cursor;
  } while (cursor !== undefined);
}

/**
 * Estimates the stored size of a message, which is cheaper than encoding it a second time.
 * @throws {StoreError} `TOO_LARGE`.
 */
function measureMessage(topic: string, message: unknown): number {
  let bytes = rowBytes;
  const add = (value: unknown, depth: number): void => {
    bytes += partBytes;
    if (typeof value === "string") bytes += Buffer.byteLength(value);
    else if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) bytes += value.byteLength;
    else if (typeof value === "object" && value !== null && depth <= maxDepth) {
      if (Symbol.iterator in value) for (const part of value as unknown[]) add(part, depth + 1);
      else
        for (const key of Object.keys(value)) {
          bytes += key.length;
          add((value as Record<string, unknown>)[key], depth + 1);
        }
    }
    if (bytes <= maxMessageBytes && depth <= maxDepth) return;
    const problem = `A message of topic ${topic} exceeds ${maxMessageBytes} bytes or ${maxDepth} levels. Store the data in a table, and append its key.`;
    throw new StoreError("OCTOPII_TOO_LARGE", problem);
  };
  add(message, 0);
  return bytes;
}

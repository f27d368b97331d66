import { WalrusError } from "../errors.js";
import { maxTopicRecordBytes, RecordType, recordHeaderBytes } from "../format/format.js";
import { encodeCursorName } from "../format/record-codec.js";
import type { WalrusConfig } from "../options.js";
import type { LogState } from "../state/log-state.js";
import type { BatchOperation, IndexRange } from "../types.js";
import { checkPayload, checkRoom, checkTopicName, planBatch } from "./batch-plan.js";
import type { CommitQueue } from "./commit-queue.js";
import type { DiskBudget } from "./disk-budget.js";
import { vectoredFromBytes } from "./frame-builder.js";
import type { Group, Settle } from "./group.js";
import { PendingTruncations } from "./pending-truncations.js";

/** Where a topic will stand once everything that was taken is written. */
interface TakenTopic {
  readonly id: number;
  first: number;
  next: number;
}

/** An entry that is to be written once more, further on. */
export interface MovedEntry {
  readonly index: number;
  readonly payload: Uint8Array;
}

/** A payload as a call that waits for room keeps it: the caller may use a short one again at once, as always. Throws if it was transferred. */
function keep(payload: Uint8Array): Uint8Array {
  return payload.length < vectoredFromBytes ? new Uint8Array(payload) : payload;
}

function keepAll(operations: readonly BatchOperation[]): BatchOperation[] {
  return operations.map((operation) =>
    "append" in operation ? { ...operation, append: operation.append.map(keep) } : { ...operation },
  );
}

/**
 * Takes calls: gives them their indexes, and puts their records into the queue. Synchronous, unless an append has to wait for room on the disk;
 * either all of a call is taken or nothing.
 */
export class AppendAdmission {
  readonly cuts: PendingTruncations;
  readonly #topics = new Map<string, TakenTopic>();
  readonly #queue: CommitQueue;
  readonly #config: WalrusConfig;
  readonly #budget: DiskBudget;

  constructor(state: LogState, queue: CommitQueue, config: WalrusConfig, budget: DiskBudget) {
    for (const { id, name, first, next } of state.topics())
      this.#topics.set(name, { id, first, next });
    this.cuts = new PendingTruncations(state);
    this.#queue = queue;
    this.#config = config;
    this.#budget = budget;
  }

  bounds(name: string): IndexRange | undefined {
    return this.#topics.get(name);
  }

  names(): string[] {
    return [...this.#topics.keys()];
  }

  /** @param signal - ends a wait for room. @param settle - of the promise that a call which has waited was given. */
  append(
    name: string,
    payload: Uint8Array,
    durable: boolean,
    signal?: AbortSignal,
    settle?: Settle,
  ): Promise<number> {
    checkPayload(payload, this.#config);
    const known = this.#topics.get(name);
    if (known === undefined) checkTopicName(name);
    else checkRoom(name, known.next, 1);
    const bytes =
      recordHeaderBytes + payload.length + (known === undefined ? maxTopicRecordBytes : 0);
    this.#checkLimits(bytes, known === undefined ? 1 : 0);
    if (settle === undefined && !this.#budget.admits(bytes))
      return this.#appendLater(bytes, name, payload, durable, signal);
    const group = this.#queue.gather(bytes, durable);
    const topic = known ?? this.#declare(name, group);
    const index = topic.next;
    group.frame.add(RecordType.append, topic.id, index, payload);
    topic.next = index + 1;
    return group.wait(index, settle);
  }

  /** As {@link append}. */
  batch(
    operations: readonly BatchOperation[],
    durable: boolean,
    signal?: AbortSignal,
    settle?: Settle,
  ): Promise<readonly IndexRange[]> {
    if (!Array.isArray(operations)) throw new TypeError("A batch must be an array of operations.");
    const plan = planBatch(operations, (name) => this.#topics.get(name), this.#config);
    if (plan.bytes > this.#config.maxQueuedBytes) {
      const message = `A batch of ${plan.bytes} bytes is over maxQueuedBytes, ${this.#config.maxQueuedBytes}; split it.`;
      throw new WalrusError("OCTOPII_WALRUS_TOO_LARGE", message, { outcome: "failed" });
    }
    this.#checkLimits(plan.bytes, plan.newTopics);
    // Whoever gives room back must not need room for it.
    const needsRoom = settle === undefined && operations.some((operation) => "append" in operation);
    if (needsRoom && !this.#budget.admits(plan.bytes))
      return this.#batchLater(plan.bytes, operations, durable, signal);
    // Before anything counts: if there is no memory for all of it, nothing was taken.
    this.#queue.gather(0, false).frame.reserve(plan.bytes - plan.outsideBytes);
    const group = this.#queue.gather(plan.bytes, durable);
    for (const operation of operations) this.#execute(operation, group);
    return group.wait(plan.ranges, settle);
  }

  /** Takes a truncation by itself, which never waits for room. */
  truncate(operation: BatchOperation, durable: boolean): Promise<void> {
    const { bytes, newTopics } = planBatch(
      [operation],
      (name) => this.#topics.get(name),
      this.#config,
    );
    this.#checkLimits(bytes, newTopics);
    const group = this.#queue.gather(bytes, durable);
    this.#execute(operation, group);
    return group.wait(undefined);
  }

  /** Apart from {@link append}, so that one that need not wait makes no closure. */
  #appendLater(
    bytes: number,
    name: string,
    payload: Uint8Array,
    durable: boolean,
    signal?: AbortSignal,
  ): Promise<number> {
    const kept = keep(payload);
    // Looked at once more: a long payload that was transferred meanwhile must not pass for an empty one.
    return this.#budget.wait(bytes, signal, (settle) =>
      this.append(name, keep(kept), durable, signal, settle),
    );
  }

  #batchLater(
    bytes: number,
    operations: readonly BatchOperation[],
    durable: boolean,
    signal?: AbortSignal,
  ): Promise<readonly IndexRange[]> {
    const kept = keepAll(operations);
    return this.#budget.wait(bytes, signal, (settle) =>
      this.batch(keepAll(kept), durable, signal, settle),
    );
  }

  /** Notes where a cursor stands, durably. @param isLast - taken however much waits: the log is closing, and nobody can try again. */
  cursor(name: string, cursor: string, position: number, isLast: boolean): Promise<void> {
    const known = this.#topics.get(name);
    if (known === undefined) checkTopicName(name);
    const bytes =
      recordHeaderBytes +
      encodeCursorName(cursor).length +
      (known === undefined ? maxTopicRecordBytes : 0);
    if (!isLast) this.#checkLimits(bytes, known === undefined ? 1 : 0);
    const group = this.#queue.gather(bytes, true);
    group.frame.addCursor((known ?? this.#declare(name, group)).id, cursor, position);
    return group.wait(undefined);
  }

  /** Forgets a cursor. */
  dropCursor(name: string, cursor: string, durable: boolean): Promise<void> {
    const known = this.#topics.get(name);
    if (known === undefined) return Promise.resolve();
    const group = this.#queue.gather(recordHeaderBytes + encodeCursorName(cursor).length, durable);
    group.frame.add(RecordType.dropCursor, known.id, 1, encodeCursorName(cursor));
    return group.wait(undefined);
  }

  /** Has entries written once more, those that still exist; null if none are given. None may have been cut since it was read. */
  move(name: string, entries: readonly MovedEntry[]): Promise<void> | null {
    const topic = this.#topics.get(name);
    if (topic === undefined || entries.length === 0) return null;
    let bytes = 0;
    for (const { payload } of entries) bytes += recordHeaderBytes + payload.length;
    // Their old places go only when the new ones are durable.
    const group = this.#queue.gather(bytes, true, true);
    for (const { index, payload } of entries) {
      if (index >= topic.first && index < topic.next)
        group.frame.add(RecordType.move, topic.id, index, payload);
    }
    return group.wait(undefined);
  }

  /** Drops the entries below `index` of each topic, however much waits: it gives room back. */
  dropFront(
    places: readonly { readonly topic: string; readonly index: number }[],
    durable: boolean,
  ): Promise<void> {
    const group = this.#queue.gather(places.length * recordHeaderBytes, durable, true);
    for (const { topic, index } of places) this.#execute({ topic, truncateFront: index }, group);
    return group.wait(undefined);
  }

  /** A promise that resolves after everything that was taken before, and once it is on stable storage if `durable`. */
  barrier(durable: boolean): Promise<void> {
    return this.#queue.gather(0, durable).wait(undefined);
  }

  /** Has the segment that is written to ended, however short it is. */
  beginSegment(): Promise<void> {
    const group = this.#queue.gather(0, true);
    group.beginsSegment = true;
    return group.wait(undefined);
  }

  #execute(operation: BatchOperation, group: Group): void {
    const known = this.#topics.get(operation.topic);
    if ("append" in operation) {
      if (operation.append.length === 0) return;
      const topic = known ?? this.#declare(operation.topic, group);
      for (const payload of operation.append)
        group.frame.add(RecordType.append, topic.id, topic.next++, payload);
    } else if ("truncateBack" in operation) {
      const index = operation.truncateBack;
      if (known === undefined || index >= known.next) return;
      group.frame.add(RecordType.truncateBack, known.id, index, null);
      known.next = index;
      this.cuts.add(operation.topic, index);
    } else {
      const index = operation.truncateFront;
      if (index <= (known?.first ?? 1)) return;
      const topic = known ?? this.#declare(operation.topic, group);
      group.frame.add(RecordType.truncateFront, topic.id, index, null);
      topic.first = index;
      topic.next = Math.max(topic.next, index);
    }
  }

  #checkLimits(bytes: number, newTopics: number): void {
    const { maxQueuedBytes, maxTopics } = this.#config;
    const queued = this.#queue.callersBytes;
    if (newTopics > 0 && this.#topics.size + newTopics > maxTopics) {
      const message = `The log has ${this.#topics.size} topics and maxTopics is ${maxTopics}; raise it, or use fewer topics.`;
      throw new WalrusError("OCTOPII_WALRUS_TOO_MANY_TOPICS", message, { outcome: "failed" });
    }
    if (queued + bytes <= maxQueuedBytes) return;
    const message = `${queued} bytes already wait for the disk and maxQueuedBytes is ${maxQueuedBytes}; wait for some appends and try again.`;
    throw new WalrusError("OCTOPII_WALRUS_BUSY", message, {
      outcome: "failed",
      details: { queuedBytes: queued },
    });
  }

  #declare(name: string, group: Group): TakenTopic {
    const topic: TakenTopic = { id: this.#topics.size + 1, first: 1, next: 1 };
    group.frame.addTopic(topic.id, name, 1, 1);
    this.#topics.set(name, topic);
    return topic;
  }
}

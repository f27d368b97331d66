import { types } from "node:util";
import { createArgumentError, limitError, WalrusError } from "../errors.ts";
import { maxNameBytes, maxTopicRecordBytes, recordHeaderBytes } from "../format/format.ts";
import type { BatchOperation, IndexRange } from "../types.ts";

export interface BatchLimits {
  readonly maxRecordBytes: number;
}

/**
 * Throws if a front truncation must not drop these entries.
 * @param rewoundTo - the lowest back truncation of the topic earlier in the batch, or Infinity.
 */
export type CheckDrop = (topic: string, dropped: IndexRange, rewoundTo: number) => void;

/** The predicted effect of a batch. */
export interface BatchPlan {
  readonly ranges: readonly IndexRange[];
  /** Payloads and record headers. */
  readonly bytes: number;
  readonly newTopics: number;
  /** Whether any operation is an append. */
  readonly appends: boolean;
}

interface PlannedTopic {
  first: number;
  next: number;
  exists: boolean;
  rewoundTo: number;
}

const nothing = new Uint8Array(0);
const loneSurrogate = /\p{Surrogate}/u;

/** Validates the name of a new topic or cursor. */
export function checkName(kind: "topic" | "cursor", name: string): void {
  if (typeof name !== "string")
    throw createArgumentError(TypeError, `A ${kind} name must be a string, not ${typeof name}.`);
  if (name === "" || loneSurrogate.test(name))
    throw createArgumentError(TypeError, `A ${kind} name must be a non-empty, well-formed string.`);
  const bytes = Buffer.byteLength(name);
  if (bytes > maxNameBytes)
    throw limitError(`A ${kind} name of ${bytes} bytes is too long; the limit is ${maxNameBytes}.`);
}

/** Validates the type and size of a payload. */
export function checkPayload(payload: Uint8Array, limits: BatchLimits): void {
  // `instanceof` is faster; `isUint8Array` also accepts arrays from another realm.
  if (!(payload instanceof Uint8Array || types.isUint8Array(payload)))
    throw createArgumentError(
      TypeError,
      "A payload must be a Uint8Array. Encode other values first, as with Buffer.from(text).",
    );
  if (payload.length === 0 && isDetached(payload))
    throw createArgumentError(
      TypeError,
      "The payload's buffer was transferred. Append it before transferring, or append a copy.",
    );
  if (payload.length > limits.maxRecordBytes) throw tooLongError(payload.length, limits);
}

function tooLongError(length: number, limits: BatchLimits): WalrusError {
  return limitError(
    `A payload of ${length} bytes exceeds maxRecordBytes (${limits.maxRecordBytes}). Split it, log a reference to it, or raise the limit.`,
  );
}

/** Whether an apparently empty array has a detached buffer. Only reading it reveals that. */
function isDetached(payload: Uint8Array): boolean {
  try {
    nothing.set(payload);
    return false;
  } catch {
    return true;
  }
}

/** Validates an index passed by the caller. */
export function checkIndex(index: number): void {
  if (typeof index !== "number")
    throw createArgumentError(TypeError, `An index must be a number, not ${typeof index}.`);
  if (!Number.isSafeInteger(index) || index < 1)
    throw createArgumentError(
      RangeError,
      `An index must be an integer of at least 1, not ${String(index)}.`,
    );
}

/** Checks that `count` more entries, and the next index after them, are safe integers. */
export function checkIndexesLeft(name: string, next: number, count: number): void {
  if (count <= Number.MAX_SAFE_INTEGER - next) return;
  throw limitError(`Topic "${name}" has run out of indexes. Start a new topic.`);
}

function belowFirstError(name: string, index: number, first: number): WalrusError {
  const message = `Topic "${name}" cannot be truncated back to ${index}: it begins at ${first}. Truncate it at ${first} or above.`;
  return new WalrusError("OCTOPII_INVALID_ARGUMENT", message, {
    outcome: "failed",
    details: { first },
  });
}

/** Requires exactly one action per operation, because a second would be silently ignored. */
function checkOperation(operation: BatchOperation): void {
  const given = typeof operation === "object" && operation !== null ? operation : {};
  if (+("append" in given) + +("truncateBack" in given) + +("truncateFront" in given) === 1) {
    if ("append" in operation && !Array.isArray(operation.append))
      throw createArgumentError(
        TypeError,
        "An operation's append must be an array of payloads, even for a single payload.",
      );
    return;
  }
  const kinds = ["append", "truncateBack", "truncateFront"].filter((kind) => kind in given);
  const found = kinds.length === 0 ? "none" : kinds.join(" and ");
  throw createArgumentError(
    TypeError,
    `A batch operation must be an object with a topic and exactly one of append, truncateBack and truncateFront, not ${found}. Use one operation for each.`,
  );
}

/** Computes the effect of a batch without changing anything. Throws if any operation is invalid. */
export function planBatch(
  operations: readonly BatchOperation[],
  admitted: ReadonlyMap<string, IndexRange>,
  limits: BatchLimits,
  checkDrop: CheckDrop,
): BatchPlan {
  const topics = new Map<string, PlannedTopic>();
  const ranges: IndexRange[] = [];
  const plan = { ranges, bytes: 0, newTopics: 0, appends: false };
  for (const operation of operations) {
    checkOperation(operation);
    const name = operation.topic;
    let topic = topics.get(name);
    if (topic === undefined) {
      const bounds = admitted.get(name);
      if (bounds === undefined) checkName("topic", name);
      topic = {
        first: bounds?.first ?? 1,
        next: bounds?.next ?? 1,
        exists: bounds !== undefined,
        rewoundTo: Number.POSITIVE_INFINITY,
      };
      topics.set(name, topic);
    }
    const { first, next } = topic;
    const added = planOperation(operation, topic, plan, limits);
    if (topic.first > first)
      checkDrop(name, { first, next: Math.min(topic.first, next) }, topic.rewoundTo);
    if (added > 0 && !topic.exists) {
      topic.exists = true;
      plan.newTopics++;
      plan.bytes += maxTopicRecordBytes;
    }
    plan.bytes += added;
  }
  return plan;
}

/** Advances `topic` and returns the size of the operation's records, or 0 for a no-op. */
function planOperation(
  operation: BatchOperation,
  topic: PlannedTopic,
  plan: { readonly ranges: IndexRange[]; appends: boolean },
  limits: BatchLimits,
): number {
  let bytes = 0;
  const before = topic.next;
  if ("append" in operation) {
    checkIndexesLeft(operation.topic, topic.next, operation.append.length);
    for (const payload of operation.append) {
      let length = 0;
      if (Array.isArray(payload)) {
        for (const part of payload) {
          checkPayload(part, limits);
          length += part.length;
        }
        if (length > limits.maxRecordBytes) throw tooLongError(length, limits);
      } else {
        checkPayload(payload as Uint8Array, limits);
        length = payload.length;
      }
      bytes += recordHeaderBytes + length;
    }
    plan.appends = true;
    topic.next += operation.append.length;
    plan.ranges.push({ first: before, next: topic.next });
    return bytes;
  }
  if ("truncateBack" in operation) {
    checkIndex(operation.truncateBack);
    if (operation.truncateBack < topic.first)
      throw belowFirstError(operation.topic, operation.truncateBack, topic.first);
    if (operation.truncateBack < topic.next) {
      bytes = recordHeaderBytes;
      topic.next = operation.truncateBack;
      topic.rewoundTo = Math.min(topic.rewoundTo, topic.next);
    }
  } else {
    checkIndex(operation.truncateFront);
    if (operation.truncateFront > topic.first) {
      bytes = recordHeaderBytes;
      topic.first = operation.truncateFront;
      topic.next = Math.max(topic.next, topic.first);
    }
  }
  plan.ranges.push({ first: topic.next, next: topic.next });
  return bytes;
}

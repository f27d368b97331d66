import type { Walrus } from "../../src/index.ts";
import type { BatchOperation, Payload } from "../../src/types.ts";

interface ModelTopic {
  first: number;
  entries: Uint8Array[];
  cursors: Map<string, number>;
}

/** A stored cursor position. */
export interface CursorMove {
  readonly topic: string;
  readonly cursor: string;
  readonly position: number;
}

/** One call that writes: a batch, or the deletion of a topic. */
export type Call = readonly BatchOperation[] | { readonly deleteTopic: string };

export function execute(log: Walrus, call: Call): Promise<unknown> {
  return "deleteTopic" in call ? log.deleteTopic(call.deleteTopic) : log.appendBatch(call);
}

export function joinParts(payload: Payload): Uint8Array {
  return ArrayBuffer.isView(payload) ? payload : new Uint8Array(Buffer.concat(payload));
}

/** The reference model of a log's contents. */
export class Model {
  readonly topics: Map<string, ModelTopic> = new Map();

  apply(call: Call): void {
    if ("deleteTopic" in call) this.topics.delete(call.deleteTopic);
    else for (const operation of call) this.#step(operation);
    for (const topic of this.topics.values()) {
      const end = topic.first + topic.entries.length;
      for (const [name, position] of topic.cursors)
        topic.cursors.set(name, Math.min(Math.max(position, topic.first), end));
    }
  }

  move({ topic, cursor, position }: CursorMove): void {
    this.topics.get(topic)?.cursors.set(cursor, position);
  }

  #step(operation: BatchOperation): void {
    const known = this.topics.get(operation.topic);
    const topic = known ?? { first: 1, entries: [], cursors: new Map<string, number>() };
    const next = topic.first + topic.entries.length;
    if ("append" in operation) {
      if (operation.append.length === 0) return;
      topic.entries.push(...operation.append.map(joinParts));
    } else if ("truncateBack" in operation) {
      if (operation.truncateBack >= next) return;
      topic.entries.length = operation.truncateBack - topic.first;
    } else {
      if (operation.truncateFront <= topic.first) return;
      topic.entries.splice(0, operation.truncateFront - topic.first);
      topic.first = operation.truncateFront;
    }
    this.topics.set(operation.topic, topic);
  }

  /** Serialises the contents like {@link describeLog}. */
  describe(): string {
    return [...this.topics]
      .map(([name, { first, entries, cursors }]) => describeTopic(name, first, entries, cursors))
      .join("\n");
  }
}

/** Serialises one topic like {@link describeLog}. */
export function describeTopic(
  name: string,
  first: number,
  entries: readonly Uint8Array[],
  cursors: ReadonlyMap<string, number>,
): string {
  const positions = [...cursors].map(([cursor, position]) => ` ${cursor}@${position}`).join("");
  return `${name} ${first}: ${entries.map((entry) => Buffer.from(entry).toString("hex")).join(" ")}${positions}`;
}

/** Serialises a log's contents, for comparison with {@link Model.describe}. */
export async function describeLog(log: Walrus): Promise<string> {
  const lines: string[] = [];
  for (const name of log.topics()) {
    const { first, next } = log.bounds(name);
    const entries: Uint8Array[] = [];
    for await (const { index, payload } of log.entries(name, first, { maxBytes: 16_384 })) {
      if (index !== first + entries.length)
        throw new Error(`got entry ${index} of ${name} instead of ${first + entries.length}`);
      entries.push(payload);
    }
    if (first + entries.length !== next)
      throw new Error(`${name} ends at ${first + entries.length}, not at ${next}`);
    lines.push(describeTopic(name, first, entries, log.cursors(name)));
  }
  return lines.join("\n");
}

/** Returns a payload that contains `name`, padded to at least `length` bytes. */
export function payload(name: string, length = 0): Uint8Array {
  return Buffer.from(`<${name}>`.padEnd(length, "."));
}

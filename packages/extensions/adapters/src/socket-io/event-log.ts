import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { runDetached } from "@octopii/common";
import { isRejection, isStoreError, StoreError } from "@octopii/store";
import { type Batch, type Envelope, events } from "../events.js";
import type { AdapterBackend } from "../types.js";

/** Receives the messages of the namespace `name`. */
export interface Subscriber {
  readonly name: string;
  receive(envelope: Envelope, position: Position): void;
  /** Called when messages were trimmed or lost before this server read them. */
  onGap(): void;
}

interface Outgoing {
  readonly envelope: Envelope;
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

const maxBatchBytes = 256 * 1024;
const maxPendingBytes = 64 * 1024 * 1024;
const envelopeOverheadBytes = 256;
const retryDelayMs = 1_000;
const pollIntervalMs = 50;

/** The offset of a batch in the topic, and the index of a message in that batch. */
export type Position = readonly [offset: number, index: number];

export const isBefore = (a: Position, b: Position): boolean => (a[0] - b[0] || a[1] - b[1]) < 0;

export function parsePosition(text: string): Position | null {
  const match = /^(\d{1,16})-(\d{1,6})$/.exec(text);
  return match && [Number(match[1]), Number(match[2])];
}

/** Appends to the topic and follows it, for all namespaces of a server. */
export class EventLog {
  readonly subscribers: Set<Subscriber> = new Set();
  readonly #backend: AdapterBackend;
  readonly #onError: (error: unknown) => void;
  readonly #stopping = new AbortController();
  readonly #queue: Outgoing[] = [];
  /** The batches that were sent and have not been read back, by ID. */
  readonly #sent = new Map<string, Outgoing[]>();
  #next: Position = [0, 0];
  #pendingBytes = 0;
  #sending: Promise<void> | undefined;
  #starting: Promise<void> | undefined;
  #lastPublished: Promise<void> | undefined;

  constructor(backend: AdapterBackend, onError: (error: unknown) => void) {
    this.#backend = backend;
    this.#onError = onError;
    void runDetached(() => this.#follow());
  }

  /** Resolves once the log has a position, so that it delivers every later message. */
  start(): Promise<void> {
    this.#starting ??= events.getOffsets(this.#backend).then(
      ({ end }) => {
        this.#next = [end, 0];
      },
      (error: unknown) => {
        this.#starting = undefined;
        throw error;
      },
    );
    return this.#starting;
  }

  /** Resolves when this server has read the message back. */
  publish(envelope: Envelope): Promise<void> {
    const [namespace, , json, , attachments = []] = envelope;
    let bytes = envelopeOverheadBytes + Buffer.byteLength(namespace) + Buffer.byteLength(json);
    for (const { length } of attachments) bytes += length + 8;
    const published = new Promise<void>((resolve, reject) => {
      const outgoing = { envelope, bytes, resolve, reject };
      this.#pendingBytes += bytes;
      if (this.#pendingBytes > maxPendingBytes) {
        const message = `More than ${maxPendingBytes} bytes of Socket.IO messages wait for the store. Emit less, or check the cluster.`;
        return this.#fail([outgoing], new StoreError("OCTOPII_BUSY", message));
      }
      this.#queue.push(outgoing);
      this.#sending ??= runDetached(() => this.#send());
    });
    this.#lastPublished = published;
    return published;
  }

  /** The position of the next message to deliver. */
  get position(): Position {
    return this.#next;
  }

  hasDelivered(position: Position): boolean {
    return isBefore(position, this.#next);
  }

  /**
   * Yields the messages after a position that were delivered before the iteration began.
   * @throws {StoreRejection} if the topic no longer has that position.
   */
  async *replay(after: Position): AsyncGenerator<[Envelope, Position], void> {
    const end = this.#next;
    for (let [from] = after; isBefore([from, 0], end); ) {
      const { messages, next } = await events.page(this.#backend, { from, limit: 1_000 });
      for (const { offset, value } of messages)
        for (const [index, envelope] of value[1].entries())
          if (isBefore(after, [offset, index]) && isBefore([offset, index], end))
            yield [envelope, [offset, index]];
      from = messages.length === 0 ? Infinity : next;
    }
  }

  /** Waits until the queued messages have been appended or have failed. */
  async flush(): Promise<void> {
    await this.#sending;
  }

  /** Waits until the last message has been read back or has failed, but at most `timeoutMs`. */
  async drain(timeoutMs: number): Promise<void> {
    const timeout = sleep(timeoutMs, undefined, { ref: false });
    // `onError` has already received a failure.
    await Promise.race([this.#lastPublished, timeout]).catch(() => undefined);
  }

  close(): void {
    this.#stopping.abort();
  }

  /** Keeps one append in flight, because concurrent calls may commit in any order. */
  async #send(): Promise<void> {
    while (this.#queue.length > 0) {
      const id = randomUUID();
      try {
        await this.start();
        const batch = this.#takeBatch();
        this.#sent.set(id, batch);
        await events.append(this.#backend, [id, batch.map(({ envelope }) => envelope)]);
      } catch (error) {
        // The queued messages would each wait for the same outage.
        const isOutage = !isStoreError(error, "OCTOPII_TOO_LARGE");
        this.#fail([...this.#takeSent(id), ...(isOutage ? this.#queue.splice(0) : [])], error);
      }
    }
    this.#sending = undefined;
  }

  #takeBatch(): Outgoing[] {
    let total = 0;
    const end = this.#queue.findIndex(({ bytes }, index) => {
      total += bytes;
      return index > 0 && total > maxBatchBytes;
    });
    return this.#queue.splice(0, end === -1 ? Infinity : end);
  }

  #takeSent(id: string): Outgoing[] {
    const batch = this.#sent.get(id) ?? [];
    this.#sent.delete(id);
    return batch;
  }

  #fail(messages: Outgoing[], error: unknown): void {
    for (const { bytes, reject } of messages) {
      this.#pendingBytes -= bytes;
      reject(error);
    }
    this.#onError(error);
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        await this.start();
        for await (const { offset, value } of this.#read(signal)) {
          await this.#deliver(offset, value).catch(this.#onError);
          this.#next = [offset + 1, 0];
        }
      } catch (error) {
        if (signal.aborted || isStoreError(error, "OCTOPII_CLOSED")) return;
        if (isRejection(error)) this.#skipGap(error);
        else {
          this.#onError(error);
          await sleep(retryDelayMs, undefined, { ref: false });
        }
      }
    }
  }

  /**
   * Polls once live queries have ended. On a signal, `openStore` ends them while the server still
   * has clients. If the store has closed entirely, the query rejects too.
   */
  async *#read(signal: AbortSignal): AsyncGenerator<{ offset: number; value: Batch }, void> {
    try {
      yield* events.follow(this.#backend, { from: this.#next[0], signal });
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_CLOSED")) throw error;
    }
    while (!signal.aborted) {
      const { messages } = await events.page(this.#backend, { from: this.#next[0], limit: 1_000 });
      yield* messages;
      if (messages.length === 0) await sleep(pollIntervalMs, undefined, { ref: false });
    }
  }

  /** Continues at the end of the topic, because the next message no longer exists. */
  #skipGap(cause: unknown): void {
    this.#starting = undefined;
    const unread = [...this.#sent.keys()].flatMap((id) => this.#takeSent(id));
    const message =
      "Socket.IO messages were trimmed or lost before this server read them, so its clients must reconnect. If no backup was restored, raise maxEventBytes or maxEventAgeMs.";
    this.#fail(unread, new StoreError("OCTOPII_STORE_REVISION_UNAVAILABLE", message, { cause }));
    for (const subscriber of this.subscribers) subscriber.onGap();
  }

  async #deliver(offset: number, [id, envelopes]: Batch): Promise<void> {
    const own = this.#takeSent(id);
    for (const [index, envelope] of envelopes.entries()) {
      this.#next = [offset, index + 1];
      for (const subscriber of this.subscribers) {
        try {
          if (subscriber.name === envelope[0]) subscriber.receive(envelope, [offset, index]);
        } catch (error) {
          this.#onError(error);
        }
      }
      const outgoing = own[index];
      if (outgoing === undefined) continue;
      this.#pendingBytes -= outgoing.bytes;
      outgoing.resolve();
    }
  }
}

import { Semaphore } from "@octopii/common";
import type { KeyEvent, KeyValue } from "../module/types.js";
import type { StreamCall } from "./service.js";

const maxPendingBytes = 8 * 1024 * 1024;
/** Roughly the memory that a queued response takes beyond its events. */
const responseOverheadBytes = 512;

const measureKeyValue = (kv: KeyValue | undefined): number =>
  kv === undefined ? 0 : kv.key.length + kv.value.length + 32;

/** Estimates the encoded size of an event. */
export const measureEvent = ({ kv, prevKv }: KeyEvent): number =>
  measureKeyValue(kv) + measureKeyValue(prevKv);

/** Sends the responses of a stream, and tracks how many bytes are waiting for a slow client. */
export class Outbox {
  /**
   * Held while a watcher of this stream reads past events. Only one reads at a time, so a stream
   * with many unsynced watchers still holds only one page in memory.
   */
  readonly readLock: Semaphore = new Semaphore(1);
  /** Resolves when the stream has room again after the most recent `send`. */
  drained: Promise<void> = Promise.resolve();
  readonly #call: Pick<StreamCall, "send">;
  #pendingBytes = 0;

  constructor(call: Pick<StreamCall, "send">) {
    this.#call = call;
  }

  get isFull(): boolean {
    return this.#pendingBytes >= maxPendingBytes;
  }

  /** Queues a response, even if the outbox is full. */
  send(response: object, events: readonly KeyEvent[] = []): void {
    const bytes = events.reduce((sum, event) => sum + measureEvent(event), responseOverheadBytes);
    this.#pendingBytes += bytes;
    this.drained = this.#call.send(response).then(() => {
      this.#pendingBytes -= bytes;
    });
  }
}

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

/** Counts the responses that the client of a stream has not taken yet. */
export class Outbox {
  /** Lets one of the stream's watchers read the history at a time, which bounds their memory. */
  readonly readLock: Semaphore = new Semaphore(1);
  /** Resolves when the client can take more than the responses so far. */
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

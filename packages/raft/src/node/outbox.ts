import type { NodeId } from "@octopii/interfaces";
import { appendItem } from "../append-item.js";
import type { Message } from "../messages.js";

interface Batch {
  readonly peer: NodeId;
  messages: Message[];
}

/** The messages of a turn, by peer. */
export class Outbox {
  /**
   * One batch per peer ever addressed. Groups are small, so scanning a list is faster than a map.
   */
  readonly #batches: Batch[] = [];
  #isEmpty = true;

  add(message: Message): void {
    this.#isEmpty = false;
    const { to } = message;
    for (const batch of this.#batches) {
      if (batch.peer !== to) continue;
      batch.messages = appendItem(batch.messages, message);
      return;
    }
    this.#batches.push({ peer: to, messages: [message] });
  }

  /**
   * Passes each peer's messages to `send` in insertion order. `send` takes ownership of the arrays.
   */
  sendAll(send: (peer: NodeId, messages: readonly Message[]) => void): void {
    if (this.#isEmpty) return;
    this.#isEmpty = true;
    for (const batch of this.#batches) {
      const { messages } = batch;
      if (messages.length === 0) continue;
      batch.messages = [];
      send(batch.peer, messages);
    }
  }
}

import { setImmediate as nextTurn } from "node:timers/promises";
import type { InputQueue, QueuedSocket } from "./queued-socket.ts";

/**
 * Passes on input in slices, from each socket in rotation. Node.js would otherwise parse up to 2
 * MiB from every socket in a single turn of the event loop, which can take seconds.
 */
export class InputPacer implements InputQueue {
  readonly maxBytes: number;
  readonly isHandshake = false;
  /** These two take turns, so that a short request does not wait for every flooding socket. */
  readonly #short = new Set<QueuedSocket>();
  readonly #backlogged = new Set<QueuedSocket>();
  #isRunning = false;

  constructor(sliceBytes: number) {
    this.maxBytes = sliceBytes;
  }

  add(socket: QueuedSocket): void {
    (socket.tcp.readableLength > this.maxBytes ? this.#backlogged : this.#short).add(socket);
    if (!this.#isRunning) void this.#run();
  }

  delete(socket: QueuedSocket): void {
    this.#short.delete(socket);
    this.#backlogged.delete(socket);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#short.size + this.#backlogged.size > 0)
      for (const [socket] of [this.#short, this.#backlogged]) {
        if (socket === undefined) continue;
        await nextTurn();
        this.delete(socket);
        socket.advance();
      }
    this.#isRunning = false;
  }
}

import { setImmediate as nextTurn } from "node:timers/promises";
import type { InputQueue, QueuedSocket } from "./queued-socket.js";

/**
 * Passes on input in slices, from each socket in rotation. Node.js would otherwise parse up to 2
 * MiB from every socket in a single turn of the event loop, which can take seconds.
 */
export class InputPacer implements InputQueue {
  readonly maxBytes: number;
  readonly isHandshake = false;
  readonly #step: () => Promise<void>;
  /** These two take turns, so that a short request does not wait for every flooding socket. */
  readonly #short = new Set<QueuedSocket>();
  readonly #backlogged = new Set<QueuedSocket>();
  #isRunning = false;

  /** @param step - Awaited before each slice. Default: one slice in each turn. */
  constructor(sliceBytes: number, step: () => Promise<void> = nextTurn) {
    this.maxBytes = sliceBytes;
    this.#step = step;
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
        await this.#step();
        this.delete(socket);
        // Parsers defer work to later ticks. Wait for those, so that the next step counts them.
        process.nextTick(() => socket.advance());
        await new Promise((resolve) => process.nextTick(resolve));
      }
    this.#isRunning = false;
  }
}

import { linkSignals, sleep } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { closedNodeError } from "../types/errors.ts";

/** A read whose caller has taken nothing for this long is paused, and does not delay `close()`. */
const pausedMs = 1_000;
const pollMs = 10;

interface Time {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

interface Read {
  /** When it last yielded a message, or Infinity while it gets the next. */
  yieldedAt: number;
  /** Returns whether the read must now continue on another member. */
  readonly mustMove: () => boolean;
}

/** A node's running puts and reads, which `close()` lets end. */
export class RunningTransfers {
  readonly #time: Time;
  readonly #puts = new Set<AbortController>();
  readonly #reads = new Set<Read>();

  constructor(time: Time) {
    this.#time = time;
  }

  /** Runs a put with a controller that follows `signals`, and that the end of a drain aborts. */
  async runPut<Result>(
    signals: readonly (AbortSignal | undefined)[],
    put: (stop: AbortController) => Promise<Result>,
  ): Promise<Result> {
    const stop = new AbortController();
    const unlink = linkSignals(stop, ...signals);
    this.#puts.add(stop);
    try {
      return await put(stop);
    } finally {
      this.#puts.delete(stop);
      unlink();
    }
  }

  async *runRead<Message>(
    messages: AsyncIterable<Message>,
    mustMove: Read["mustMove"],
  ): AsyncGenerator<Message, void, void> {
    const read = { yieldedAt: Infinity, mustMove };
    this.#reads.add(read);
    try {
      for await (const message of messages) {
        read.yieldedAt = this.#time.clock.now();
        yield message;
        read.yieldedAt = Infinity;
        // A caller resumes only after an attempt that has given it bytes.
        if (ArrayBuffer.isView(message) && mustMove()) throw closedNodeError();
      }
    } finally {
      this.#reads.delete(read);
    }
  }

  /** Waits for the puts and the reads that are not paused, and then aborts the remaining puts. */
  async drain(deadline: number, isWorking: () => boolean): Promise<void> {
    const { clock, scheduler } = this.#time;
    const isRunning = ({ yieldedAt, mustMove }: Read): boolean =>
      clock.now() - yieldedAt < pausedMs && !mustMove();
    const isBusy = (): boolean => this.#puts.size > 0 || this.#reads.values().some(isRunning);
    while (isBusy() && isWorking() && clock.now() < deadline) await sleep(scheduler, pollMs);
    for (const stop of this.#puts) stop.abort(closedNodeError());
  }
}

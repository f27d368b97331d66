import { type DeadlineEntry, DeadlineQueue, onAbort } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.js";
import type { PendingCommands } from "./pending-commands.js";
import { maxRetryDelayMs } from "./retry.js";
import type { SessionCall } from "./session-call.js";

export const maxQueuedCommands = 131_072;
const maxQueuedBytes = 256 * 1024 * 1024;
/**
 * A queued command times out this long before its deadline. The calls of a burst have almost the
 * same deadline, so in an outage the window opens just before it. Sending the queued commands then
 * would only change their outcome from `failed` to `unknown`.
 */
const minRemainingMs = 2 * maxRetryDelayMs;

interface QueuedCommand extends DeadlineEntry {
  readonly call: SessionCall;
  start(commands: PendingCommands): void;
  fail(error: unknown): void;
}

/**
 * The commands that wait for their session to open, or for room in its window, oldest first. They
 * have no sequence and have not run, so every error of the queue has the outcome `failed`.
 */
export class SessionQueue {
  readonly #clock: Clock;
  readonly #deadlines: DeadlineQueue;
  readonly #queued = new Set<QueuedCommand>();
  /** Kept between commands, because a new iterator steps over all of the Set's deleted items. */
  #cursor: Iterator<QueuedCommand> | null = null;
  #bytes = 0;

  constructor(clock: Clock, scheduler: Scheduler) {
    this.#clock = clock;
    this.#deadlines = new DeadlineQueue(clock, scheduler);
  }

  /** Whether a command of this size may wait. An empty queue accepts any size. */
  accepts(bytes: number): boolean {
    const { size } = this.#queued;
    return size === 0 || (size < maxQueuedCommands && this.#bytes + bytes <= maxQueuedBytes);
  }

  /** Like {@link wait}, until shortly before the call's deadline. */
  waitForRoom(call: SessionCall): Promise<void> {
    const remainingMs = call.deadline - this.#clock.now();
    return this.wait(call, call.deadline - Math.min(minRemainingMs, remainingMs / 2));
  }

  /**
   * Resolves once the call has a place in the window.
   * @throws the signal's reason, or a `CoreError` with the code `TIMEOUT`.
   */
  wait(call: SessionCall, deadline: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#deadlines.remove(queued);
        this.#deadlines.release();
        stopListening();
        this.#queued.delete(queued);
        this.#bytes -= call.commandBytes;
      };
      const fail = (error: unknown): void => {
        leave();
        // An iterator that does not advance keeps the Set's discarded tables alive.
        this.#cursor = null;
        reject(error);
      };
      const expire = (): void => {
        const message =
          "The command was not sent: it timed out behind earlier calls of its session. Check that the cluster is available, make fewer calls at once, or raise timeoutMs.";
        fail(new CoreError("OCTOPII_TIMEOUT", message));
      };
      const start = (commands: PendingCommands): void => {
        // The timer is late if the event loop is busy.
        if (this.#clock.now() >= deadline) return expire();
        leave();
        call.begin(commands);
        resolve();
      };
      const queued = { call, deadline, heapIndex: -1, start, fail, expire };
      const stopListening = onAbort(call.signal, fail);
      this.#deadlines.add(queued);
      this.#queued.add(queued);
      this.#bytes += call.commandBytes;
    });
  }

  /** Starts commands until the window is full. Call it whenever a command leaves the window. */
  advance(commands: PendingCommands): void {
    while (this.#queued.size > 0 && commands.hasRoom) {
      this.#cursor ??= this.#queued.values();
      this.#cursor.next().value.start(commands);
    }
  }

  rejectAll(getError: (call: SessionCall) => unknown): void {
    for (const queued of this.#queued) queued.fail(getError(queued.call));
  }
}

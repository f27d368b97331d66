import { onAbort } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { CoreError } from "../types/errors.js";
import type { PendingCommands } from "./pending-commands.js";
import { type AttemptLimits, maxRetryDelayMs } from "./retry.js";

const maxQueuedCommands = 16_384;
const maxQueuedBytes = 256 * 1024 * 1024;
/**
 * A queued command times out this long before its deadline. The calls of a burst have almost the
 * same deadline, so in an outage the window opens just before it. Sending the queued commands then
 * would only change their outcome from `failed` to `unknown`.
 */
const minRemainingMs = 2 * maxRetryDelayMs;

interface QueuedCommand {
  start(): void;
  fail(error: unknown): void;
}

/**
 * The new commands that wait for room in a session's window, oldest first. They have no sequence
 * yet and were never sent, so every error of the queue has the outcome `failed`.
 */
export class SessionQueue {
  readonly #commands: PendingCommands;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #queued = new Set<QueuedCommand>();
  #bytes = 0;

  constructor(commands: PendingCommands, clock: Clock, scheduler: Scheduler) {
    this.#commands = commands;
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** Whether a command of this size may wait. An empty queue accepts any size. */
  accepts(bytes: number): boolean {
    const { size } = this.#queued;
    return size === 0 || (size < maxQueuedCommands && this.#bytes + bytes <= maxQueuedBytes);
  }

  /**
   * Resolves with the command's sequence once it has a place in the window.
   * @throws the signal's reason, or a `CoreError` with the code `TIMEOUT`.
   */
  wait(bytes: number, { timeoutMs, signal }: AttemptLimits): Promise<number> {
    const waitMs = Math.ceil(Math.max(timeoutMs - minRemainingMs, timeoutMs / 2));
    const expiresAt = this.#clock.now() + waitMs;
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        timer.cancel();
        stopListening();
        this.#queued.delete(queued);
        this.#bytes -= bytes;
      };
      const fail = (error: unknown): void => {
        leave();
        reject(error);
      };
      const expire = (): void => {
        const message = `The command was not sent: it waited ${waitMs} ms for earlier commands of its session. Check that the cluster is available, or raise timeoutMs.`;
        fail(new CoreError("OCTOPII_TIMEOUT", message));
      };
      const start = (): void => {
        // The timer is late if the event loop is busy.
        if (this.#clock.now() >= expiresAt) return expire();
        leave();
        resolve(this.#commands.begin(bytes));
      };
      const queued = { start, fail };
      const timer = this.#scheduler.setTimer(waitMs, expire);
      const stopListening = onAbort(signal, fail);
      this.#queued.add(queued);
      this.#bytes += bytes;
    });
  }

  /** Starts commands until the window is full. Call it whenever a command leaves the window. */
  advance(): void {
    for (const queued of this.#queued) {
      if (!this.#commands.hasRoom) return;
      queued.start();
    }
  }

  rejectAll(error: CoreError): void {
    for (const queued of this.#queued) queued.fail(error);
  }
}

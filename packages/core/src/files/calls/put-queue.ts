import type { NodeId } from "@octopii/interfaces";
import { maxRetryDelayMs } from "../../protocol/retry.ts";
import { watchProgress } from "../../protocol/watch-progress.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { FileParts, PutLimits } from "./collect-majority.ts";
import { PutWindow, type Turn } from "./put-window.ts";

/** More than the entries of a put need beside the content and the name. */
export const maxOverheadBytes = 384;
/** A put counts with at most this many bytes. Flow control paces the rest, beside other puts. */
const maxTurnBytes = 512 * 1024;
/** Every command waits behind the files that are ahead of it in the log. */
const logQueueMs = 50;
/**
 * Commands overtake the copies that wait for a stream or a disk. Many copies at once also share the
 * fsyncs of their folder, so they may wait longer.
 */
const copyQueueMs = 300;

/**
 * Decides when each of a node's puts may begin, and tracks their common progress. Waiting does not
 * count toward a put's timeout for as long as the cluster advances any other put.
 *
 * Each kind of put takes its own number of round trips, and so has its own window. A small file
 * thus never waits for a large one. The limits on their numbers keep the puts within what
 * `RecentPuts` remembers, and what a member stores at once.
 */
export class PutQueue {
  /** For the files that travel in the log. */
  readonly logged: PutWindow;
  /** For the staged files that wait in memory, and for those that wait on the disk. */
  readonly small: PutWindow;
  readonly large: PutWindow;
  /** Grows whenever the cluster advances any put. */
  progress = 0;
  /** How often each member has advanced a put whose file it fetches. */
  readonly advances: Map<NodeId, number> = new Map();
  /** The content in the requests that each member has yet to answer, in bytes. */
  readonly unansweredBytes: Map<NodeId, number> = new Map();
  readonly #parts: FileParts;
  #progressAt = -Infinity;
  /** The error of the last put that has timed out since the last progress. */
  #outage: CoreError | undefined;

  constructor(parts: FileParts) {
    const { clock, files } = parts;
    this.#parts = parts;
    // A member's report of its backlog cannot stop the entries that are already on their way.
    const getMaxBytes = (): number => files.logRoom.maxUnsavedBytes;
    this.logged = new PutWindow(clock, { maxPuts: 256, minQueueMs: logQueueMs, getMaxBytes });
    this.small = new PutWindow(clock, { maxPuts: 256, minQueueMs: copyQueueMs });
    this.large = new PutWindow(clock, { maxPuts: 64, minQueueMs: copyQueueMs });
  }

  /** The puts that have a turn. */
  get runningCount(): number {
    return this.logged.runningCount + this.small.runningCount + this.large.runningCount;
  }

  recordProgress(): void {
    this.progress++;
    this.#progressAt = this.#parts.clock.now();
    this.#outage = undefined;
  }

  recordFailure(error: unknown): void {
    if (isCoreError(error, "OCTOPII_UNAVAILABLE") || isCoreError(error, "OCTOPII_TIMEOUT"))
      this.#outage = error;
  }

  /** @throws {CoreError} `UNAVAILABLE` or `TIMEOUT` if no put advances for `timeoutMs`. */
  async waitForTurn(window: PutWindow, size: number, limits: PutLimits): Promise<Turn> {
    const bytes = Math.min(size + maxOverheadBytes, maxTurnBytes);
    const free = window.tryAdmit(bytes);
    if (free !== undefined) return free;
    const { clock, scheduler } = this.#parts;
    const { timeoutMs, signal, fail } = limits;
    const queuedAt = clock.now();
    const onIdle = (part: number): void => {
      if (part === 1) fail(this.#createStallError(timeoutMs));
    };
    const stopWatching = watchProgress(scheduler, timeoutMs, () => this.progress, onIdle);
    const turn = await window.wait(bytes, signal).finally(stopWatching);
    // The puts ahead have just timed out, and this one would otherwise get a second timeout.
    const idleMs = clock.now() - Math.max(queuedAt, this.#progressAt);
    if (this.#outage === undefined || idleMs + 2 * maxRetryDelayMs < timeoutMs) return turn;
    turn.end();
    throw this.#createStallError(timeoutMs);
  }

  #createStallError(timeoutMs: number): CoreError {
    const cause = this.#outage;
    if (cause !== undefined) return new CoreError(cause.code, cause.message, { cause });
    const message = `The put was waiting for earlier ones, and the cluster has advanced none of them for ${timeoutMs} ms. Check the cluster, or raise timeoutMs.`;
    return new CoreError("OCTOPII_UNAVAILABLE", message);
  }
}

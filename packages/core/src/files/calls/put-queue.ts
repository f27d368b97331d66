import type { NodeId } from "@octopii/interfaces";
import { maxInlineBytes } from "../../protocol/put-source.ts";
import { maxRetryDelayMs } from "../../protocol/retry.ts";
import { watchProgress } from "../../protocol/watch-progress.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { FileParts, PutLimits } from "./file-parts.ts";
import { PutWindow, type Turn } from "./put-window.ts";

/** More than the entries of a put need beside the content and the name. */
export const maxOverheadBytes = 384;
/** A put counts with at most this many bytes. Flow control paces the rest, beside other puts. */
const maxTurnBytes = 512 * 1024;
/** Every command waits behind the files that are ahead of it in the log. */
const logQueueMs = 50;
/** Commands overtake the requests that carry a file, unless those are already on the link. */
const sendQueueMs = 300;
/**
 * Flow control keeps the link's queue short for any number of fetches, so their delay is mostly
 * that of busy nodes. Fewer puts would then share fewer fsyncs and appends, and be slower still.
 */
const fetchQueueMs = 3_000;
/** Sending a file saves a lone put time. It costs more CPU, as RPC frees only streams' buffers. */
const maxSendingPuts = 4;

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
  /** For the staged files that wait in memory, and that this node sends or the voters fetch. */
  readonly sent: PutWindow;
  readonly fetched: PutWindow;
  /** For those that wait on the disk. */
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
    this.sent = new PutWindow(clock, { maxPuts: 256, minQueueMs: sendQueueMs });
    this.fetched = new PutWindow(clock, { maxPuts: 64, minQueueMs: fetchQueueMs });
    this.large = new PutWindow(clock, { maxPuts: 64, minQueueMs: fetchQueueMs });
  }

  /** The puts that have a turn. */
  get runningCount(): number {
    const { logged, sent, fetched, large } = this;
    return logged.runningCount + sent.runningCount + fetched.runningCount + large.runningCount;
  }

  /** Whether to send a staged file that is in memory to the voters, which otherwise fetch it. */
  shouldSend(size: number, timeoutMs: number): boolean {
    if (size <= maxInlineBytes) return true;
    const { sent, fetched } = this;
    if (sent.count + fetched.count >= maxSendingPuts) return false;
    // A message shows no progress until it has arrived, which takes too long on a slow link.
    const maxSendMs = Math.min(timeoutMs / 4, this.#parts.config.electionTimeoutMs);
    return sent.isFasterThan(size, maxSendMs) || fetched.isFasterThan(size, maxSendMs);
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

import { WalrusError } from "../errors.js";
import type { WalrusConfig } from "../options.js";
import type { LogState } from "../state/log-state.js";
import type { CommitQueue } from "./commit-queue.js";
import type { Settle } from "./group.js";
import { SignalWatch } from "./signal-watch.js";

/** What the budget works with. */
export interface DiskBudgetParts {
  readonly config: WalrusConfig;
  readonly state: LogState;
  readonly queue: CommitQueue;
  /** Throws once the log takes nothing more. */
  readonly checkOpen: () => void;
  /** Wakes the writer. */
  readonly kick: () => void;
  /** Starts to give disk back, if there is something to gain: for the first who waits, too. */
  readonly reclaim: () => void;
  readonly isReclaiming: () => boolean;
  /** Called when an append finds no room, unless the one before found none either. */
  readonly onFull: () => void;
  /** Whether what was consumed is on its way to being dropped. `serve` is called when that is over. */
  readonly isReleasing: () => boolean;
}

/** A call that waits for room. */
interface WaitingCall {
  readonly bytes: number;
  readonly signal: AbortSignal | undefined;
  /** Has it taken now; throws if that cannot be any more. */
  readonly take: () => void;
  readonly reject: (reason: unknown) => void;
}

/** What the log may take on disk, and the calls that wait for room, in their order. */
export class DiskBudget {
  readonly #parts: DiskBudgetParts;
  readonly #waiting = new Set<WaitingCall>();
  readonly #signals = new SignalWatch((signal) => this.#endBy(signal));
  #waitingBytes = 0;
  #lacksRoom = false;

  constructor(parts: DiskBudgetParts) {
    this.#parts = parts;
  }

  /** Whether the last append found no room. Then consumers are to say what they have passed, and not put it off. */
  get lacksRoom(): boolean {
    return this.#lacksRoom;
  }

  /** The bytes of the calls that wait for room. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** How many bytes are to be given back before the first of those who wait can go on; 0 if nobody waits for that. */
  get lackingBytes(): number {
    if (this.#waiting.size === 0) return 0;
    const [first] = this.#waiting;
    return Math.max(
      0,
      this.#usedBytes +
        (first?.bytes ?? 0) -
        (this.#parts.config.maxDiskBytes ?? Number.POSITIVE_INFINITY),
    );
  }

  /** Whether appends have taken a log that evicts so far over its limit, by a segment, that to move what is live would only make it worse. */
  get isOutrun(): boolean {
    const { config, state } = this.#parts;
    const { maxDiskBytes, whenFull, segmentBytes } = config;
    return (
      maxDiskBytes !== null &&
      whenFull === "evict" &&
      state.segments.bytes - maxDiskBytes > segmentBytes
    );
  }

  /** Whether a call may be taken at once: there is room for it, and nobody was there before. */
  admits(bytes: number): boolean {
    const { maxDiskBytes, whenFull } = this.#parts.config;
    if (maxDiskBytes === null || whenFull === "evict") return true;
    return this.#waiting.size === 0 && this.#fits(bytes);
  }

  /**
   * Has a call taken once there is room for it.
   * @param take - takes the call, and has `settle` called with its result.
   */
  wait<T>(
    bytes: number,
    signal: AbortSignal | undefined,
    take: (settle: Settle) => unknown,
  ): Promise<T> {
    const { maxQueuedBytes } = this.#parts.config;
    if (this.#waitingBytes + bytes > maxQueuedBytes) {
      const message = `${this.#waitingBytes} bytes already wait for room in the log and maxQueuedBytes is ${maxQueuedBytes}; wait for some appends and try again.`;
      throw new WalrusError("OCTOPII_WALRUS_BUSY", message, {
        outcome: "failed",
        details: { waitingBytes: this.#waitingBytes },
      });
    }
    return new Promise<T>((resolve, reject) => {
      this.#waiting.add({ bytes, signal, take: () => take(resolve as Settle), reject });
      if (signal !== undefined) this.#signals.add(signal);
      this.#waitingBytes += bytes;
      this.serve();
    });
  }

  /** Resolves when everybody who waits now has been taken or refused; null if nobody waits. */
  passed(): Promise<void> | null {
    if (this.#waiting.size === 0) return null;
    return new Promise((resolve) => {
      this.#waiting.add({ bytes: 0, signal: undefined, take: resolve, reject: () => resolve() });
    });
  }

  /**
   * Goes on with those for whom there is room now, in their order, and refuses those for whom there will be none.
   * @param failure - why the room that there could be was not given back just now: then nobody goes on waiting for it unheard.
   */
  serve(failure: unknown = null): void {
    if (this.#waiting.size === 0) return;
    const { checkOpen, config, kick, queue } = this.#parts;
    for (const call of this.#waiting) {
      try {
        checkOpen();
        // Others hear of an abort before this does, and may come here.
        call.signal?.throwIfAborted();
        if (call.bytes === 0 || this.#fits(call.bytes)) {
          if (queue.callersBytes + call.bytes > config.maxQueuedBytes) break;
          call.take();
        } else if (failure === null && this.#mayFit(call.bytes)) break;
        else throw this.#full(call.bytes, failure);
      } catch (error) {
        call.reject(error);
      }
      this.#remove(call);
    }
    kick();
  }

  /** Nobody goes on before all whom the signal ends are gone: there may be room for them now. */
  #endBy(signal: AbortSignal): void {
    for (const call of this.#waiting) {
      if (call.signal !== signal) continue;
      call.reject(signal.reason);
      this.#remove(call);
    }
    this.serve();
  }

  #remove(call: WaitingCall): void {
    if (call.signal !== undefined) this.#signals.remove(call.signal);
    this.#waiting.delete(call);
    this.#waitingBytes -= call.bytes;
  }

  get #usedBytes(): number {
    return this.#parts.state.segments.bytes + this.#parts.queue.queuedBytes;
  }

  #fits(bytes: number): boolean {
    const hadRoom = !this.#lacksRoom;
    this.#lacksRoom =
      this.#usedBytes + bytes > (this.#parts.config.maxDiskBytes ?? Number.POSITIVE_INFINITY);
    if (hadRoom && this.#lacksRoom) this.#parts.onFull();
    return !this.#lacksRoom;
  }

  /** Whether there may be room later for what does not fit now. */
  #mayFit(bytes: number): boolean {
    const { config, isReclaiming, isReleasing, queue, reclaim, state } = this.#parts;
    if (bytes > (config.maxDiskBytes ?? 0)) return false;
    reclaim();
    if (isReclaiming() || isReleasing()) return true;
    if (config.whenFull !== "wait") return false;
    if (queue.queuedBytes > 0) return true;
    // Truncation would not help where nothing is left to truncate. And what takes most of the disk may never fit, as long as any entry stays:
    // everybody behind it would wait for ever.
    return bytes <= (config.maxDiskBytes ?? 0) / 2 && state.segments.liveBytes > 0;
  }

  #full(bytes: number, failure: unknown): WalrusError {
    const usedBytes = this.#usedBytes;
    const { maxDiskBytes } = this.#parts.config;
    const fact = `There is no room for ${bytes} bytes: the log holds ${usedBytes} and maxDiskBytes is ${maxDiskBytes}`;
    const extras = { outcome: "failed", details: { usedBytes } } as const;
    if (failure === null) {
      return new WalrusError(
        "OCTOPII_WALRUS_FULL",
        `${fact}; truncate topics at their front, or raise it.`,
        extras,
      );
    }
    const why = failure instanceof Error ? failure.message : String(failure);
    const message = `${fact}, and what is dead could not be given back: ${why.replace(/\.$/, "")}. The next append tries again.`;
    return new WalrusError("OCTOPII_WALRUS_FULL", message, { ...extras, cause: failure });
  }
}

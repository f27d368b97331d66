import { resolve } from "node:path";
import type { PeerIdentity, Scheduler } from "@octopii/interfaces";
import type { LaneConnection } from "../dependencies.js";
import { createLocalError } from "../errors.js";

/** How long a sender must be silent before its transfer on another connection takes over. */
const takeOverAfterMs = 1_000;
/** The longest interval at which a waiting transfer checks the holder of its lock. */
const maxCheckIntervalMs = 100;

/** A transfer that holds or requests the lock on a path. */
export interface LockRequester {
  readonly connection: LaneConnection;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  /** Aborts the transfer, unless it is being published. */
  readonly abort: (reason: unknown) => void;
  /** Returns the time since the transfer last made progress. */
  readonly getIdleMs: () => number;
  /** Whether the transfer is waiting for its sender, and not for the disk. */
  readonly isAwaitingSender: () => boolean;
  /** Keeps the transfer from timing out, on both sides. */
  readonly keepAlive: () => void;
}

interface Lock {
  readonly unlock: () => void;
  /** Whether another transfer published `path` while this one waited. */
  readonly wasPublished: (path: string) => boolean;
}

interface Waiter {
  readonly keys: ReadonlySet<string>;
  readonly published: Set<string>;
  wake: () => void;
}

/** Runs the incoming transfers to a destination path one after the other. */
export class PathLocks {
  readonly #scheduler: Scheduler;
  readonly #timeoutMs: number;
  readonly #holders = new Map<string, LockRequester>();
  readonly #waiters = new Set<Waiter>();

  constructor(scheduler: Scheduler, noProgressTimeoutMs: number) {
    this.#scheduler = scheduler;
    this.#timeoutMs = noProgressTimeoutMs;
  }

  /**
   * Locks all of `paths` at once, so that a waiting transfer holds no lock. It times out only if
   * the holder neither makes progress nor releases the lock.
   *
   * A crashed sender may reconnect long before its old connection times out, but two live processes
   * may also share a certificate. The same peer on another connection therefore aborts the holder
   * only if that is silent. It checks twice, because bytes may be unread after a long turn.
   * @throws the reason of the requester's signal if it aborts while waiting.
   */
  async acquire(paths: readonly string[], requester: LockRequester): Promise<Lock> {
    const keys = new Set(paths.map((path) => resolve(path)));
    const waiter: Waiter = { keys, published: new Set(), wake: () => undefined };
    this.#waiters.add(waiter);
    try {
      let suspect: LockRequester | null = null;
      for (let holder = this.#findHolder(keys); holder !== null; holder = this.#findHolder(keys)) {
        const isSuperseded = this.#isSuperseded(holder, requester);
        if (isSuperseded && holder === suspect) holder.abort(createTakeOverError());
        suspect = isSuperseded ? holder : null;
        if (holder.getIdleMs() < this.#timeoutMs) requester.keepAlive();
        await this.#wait(waiter);
        requester.signal.throwIfAborted();
      }
    } finally {
      this.#waiters.delete(waiter);
    }
    for (const key of keys) this.#holders.set(key, requester);
    return {
      unlock: () => this.#release(keys, requester),
      wasPublished: (path) => waiter.published.has(resolve(path)),
    };
  }

  #findHolder(keys: ReadonlySet<string>): LockRequester | null {
    for (const key of keys) {
      const holder = this.#holders.get(key);
      if (holder !== undefined) return holder;
    }
    return null;
  }

  #isSuperseded(holder: LockRequester, { connection }: LockRequester): boolean {
    if (holder.connection === connection || !holder.isAwaitingSender()) return false;
    if (!isSamePeer(holder.connection.peer, connection.peer)) return false;
    return holder.getIdleMs() >= Math.min(takeOverAfterMs, this.#timeoutMs / 4);
  }

  /** Resolves when one of the waiter's paths is released, or the next check is due. */
  #wait(waiter: Waiter): Promise<void> {
    const intervalMs = Math.min(maxCheckIntervalMs, Math.ceil(this.#timeoutMs / 4));
    return new Promise((wake) => {
      const timer = this.#scheduler.setTimer(intervalMs, wake);
      waiter.wake = () => {
        timer.cancel();
        wake();
      };
    });
  }

  #release(keys: ReadonlySet<string>, holder: LockRequester): void {
    for (const key of keys) {
      if (this.#holders.get(key) !== holder) continue;
      this.#holders.delete(key);
      for (const waiter of this.#waiters) {
        if (!waiter.keys.has(key)) continue;
        if (!holder.signal.aborted) waiter.published.add(key);
        waiter.wake();
      }
    }
  }
}

function createTakeOverError(): Error {
  const reason = "the sender restarted it on another connection";
  const message = `The transfer was aborted: ${reason}.`;
  return createLocalError("OCTOPII_LANE_INTERRUPTED", message, reason);
}

const isSamePeer = (one: PeerIdentity, other: PeerIdentity): boolean =>
  one.name === other.name && one.cluster === other.cluster && one.nodeId === other.nodeId;

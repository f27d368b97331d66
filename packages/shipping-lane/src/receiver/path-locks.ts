import { resolve } from "node:path";
import type { PeerIdentity, Scheduler } from "@octopii/interfaces";

/** The longest interval at which a waiting transfer checks the holder of its lock. */
const maxCheckIntervalMs = 100;

/** A transfer that holds or requests the lock on a path. */
export interface LockRequester {
  readonly peer: PeerIdentity;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  /** Returns the time since the transfer last made progress. */
  readonly getIdleMs: () => number;
  /** Keeps the transfer from timing out, on both sides. */
  readonly onWork: () => void;
}

interface Waiter {
  readonly keys: ReadonlySet<string>;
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
   * A silent holder may have crashed, or may only be busy while another process uses the same
   * certificate. Aborting it could fail a healthy transfer, so it keeps the lock until it or its
   * connection times out.
   * @returns a function that releases the locks.
   * @throws the reason of the requester's signal if it aborts while waiting.
   */
  async acquire(paths: readonly string[], requester: LockRequester): Promise<() => void> {
    const keys = new Set(paths.map((path) => resolve(path)));
    const waiter: Waiter = { keys, wake: () => undefined };
    this.#waiters.add(waiter);
    try {
      for (let holder = this.#findHolder(keys); holder !== null; holder = this.#findHolder(keys)) {
        if (holder.getIdleMs() < this.#timeoutMs) requester.onWork();
        await this.#wait(waiter);
        requester.signal.throwIfAborted();
      }
    } finally {
      this.#waiters.delete(waiter);
    }
    for (const key of keys) this.#holders.set(key, requester);
    return () => this.#release(keys, requester);
  }

  #findHolder(keys: ReadonlySet<string>): LockRequester | null {
    for (const key of keys) {
      const holder = this.#holders.get(key);
      if (holder !== undefined) return holder;
    }
    return null;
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
      for (const waiter of this.#waiters) if (waiter.keys.has(key)) waiter.wake();
    }
  }
}

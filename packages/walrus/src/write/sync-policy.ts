import type { Scheduler, Timer } from "@octopii/interfaces";
import type { WalrusConfig } from "../options.js";

/** Decides when what was written without a sync is synced. */
export class SyncPolicy {
  /** Whether a call that says nothing of syncing waits for stable storage. */
  readonly syncsEveryCall: boolean;
  readonly #config: Pick<WalrusConfig, "sync" | "syncIntervalMs" | "syncBytes">;
  readonly #scheduler: Scheduler;
  readonly #onDue: () => void;
  #timer: Timer | null = null;

  /** @param onDue - called when the interval is over. */
  constructor(
    config: Pick<WalrusConfig, "sync" | "syncIntervalMs" | "syncBytes">,
    scheduler: Scheduler,
    onDue: () => void,
  ) {
    this.syncsEveryCall = config.sync === "always";
    this.#config = config;
    this.#scheduler = scheduler;
    this.#onDue = onDue;
  }

  /** Whether a write that leaves so many bytes unsynced is to be synced at once. */
  isDue(unsyncedBytes: number): boolean {
    return this.#config.sync === "bytes" && unsyncedBytes >= this.#config.syncBytes;
  }

  /** A write ended. */
  wrote(unsyncedBytes: number): void {
    if (unsyncedBytes === 0) this.stop();
    else if (this.#config.sync === "interval" && this.#timer === null) {
      this.#timer = this.#scheduler.setTimer(this.#config.syncIntervalMs, () => {
        this.#timer = null;
        this.#onDue();
      });
    }
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}

import type { Scheduler, Timer } from "@octopii/interfaces";
import type { WalrusConfig } from "../options.js";

/** Implements the `sync` option: decides when unsynced writes are synced. */
export class SyncPolicy {
  /** Whether calls wait for an fsync by default. */
  readonly syncsEveryCall: boolean;
  readonly #config: Pick<WalrusConfig, "sync" | "syncIntervalMs">;
  readonly #scheduler: Scheduler;
  readonly #onDue: () => void;
  #timer: Timer | null = null;

  /** @param onDue - called when the sync interval expires. */
  constructor(
    config: Pick<WalrusConfig, "sync" | "syncIntervalMs">,
    scheduler: Scheduler,
    onDue: () => void,
  ) {
    this.syncsEveryCall = config.sync === "always";
    this.#config = config;
    this.#scheduler = scheduler;
    this.#onDue = onDue;
  }

  /** Called after each write, to start or cancel the interval timer. */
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

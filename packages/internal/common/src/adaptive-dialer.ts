import type { Clock, Connection, Scheduler, Timer, Transport } from "@octopii/interfaces";
import { maxTimerMs } from "./options.ts";

/** The longest dial, as a multiple of `connectTimeoutMs`. */
const maxFactor = 8;

interface DialerSettings {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The timeout of an address's first dial. */
  readonly connectTimeoutMs: number;
}

/**
 * Dials with a timeout that adapts to each address. A handshake takes several round trips, so on a
 * slow link a fixed timeout would end every dial. A dial therefore gets twice as long as the last
 * one took: a timeout doubles the limit, and a quick refusal or success restores it.
 */
export class AdaptiveDialer {
  readonly #settings: DialerSettings;
  /** The timeouts that exceed `connectTimeoutMs`, by address. */
  readonly #timeouts = new Map<string, number>();

  constructor(settings: DialerSettings) {
    this.#settings = settings;
  }

  /** @param expectedMs - How long the handshake is likely to take, if the caller knows. */
  async connect(address: string, expectedMs = 0): Promise<Connection> {
    const { transport, clock, connectTimeoutMs } = this.#settings;
    const wantedMs = Math.max(connectTimeoutMs, this.#timeouts.get(address) ?? 0, 2 * expectedMs);
    const timeoutMs = Math.min(Math.ceil(wantedMs), maxFactor * connectTimeoutMs, maxTimerMs);
    const startedAt = clock.now();
    try {
      if (timeoutMs > connectTimeoutMs) return await this.#dialWithBackups(address, timeoutMs);
      return await transport.connect(address, { timeoutMs });
    } finally {
      const nextMs = 2 * Math.min(clock.now() - startedAt, timeoutMs);
      if (nextMs > connectTimeoutMs) this.#timeouts.set(address, nextMs);
      else this.#timeouts.delete(address);
    }
  }

  /** Frees what is known about an address that will not be dialed again. */
  forget(address: string): void {
    this.#timeouts.delete(address);
  }

  /**
   * Dials also time out because the host is down. A long dial retransmits ever more rarely, so it
   * would notice the host's return late. A backup dial therefore starts every `connectTimeoutMs`
   * and replaces the previous one. The first dial to end decides the result.
   */
  async #dialWithBackups(address: string, timeoutMs: number): Promise<Connection> {
    const { transport, clock, scheduler, connectTimeoutMs } = this.#settings;
    const deadline = clock.now() + timeoutMs;
    const running = new Set<AbortController>();
    let timer: Timer | undefined;
    return new Promise<Connection>((resolve, reject) => {
      const dial = async (controller: AbortController): Promise<void> => {
        const { signal } = controller;
        running.add(controller);
        try {
          const connection = await transport.connect(address, { timeoutMs, signal });
          if (signal.aborted) return connection.close(0, "not needed");
          resolve(connection);
        } catch (error) {
          if (signal.aborted) return;
          reject(error);
        }
        timer?.cancel();
        for (const other of running) if (other !== controller) other.abort();
      };
      const scheduleBackup = (previous: AbortController | null): void => {
        // A backup just before the deadline would have no time to succeed.
        if (deadline - clock.now() < 1.5 * connectTimeoutMs) return;
        timer = scheduler.setTimer(connectTimeoutMs, () => {
          previous?.abort();
          const backup = new AbortController();
          scheduleBackup(backup);
          void dial(backup);
        });
      };
      scheduleBackup(null);
      void dial(new AbortController());
    });
  }
}

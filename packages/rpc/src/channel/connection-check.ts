import type { Clock, Scheduler } from "@octopii/interfaces";
import type { ConnectionClient } from "../connection/client.js";
import { isRpcError } from "../errors.js";
import { noBytes, pingMethod } from "../frames/frame-format.js";

/** How long a response vouches for a connection: half of the transports' default idle timeout. */
const trustMs = 5_000;

/** `silent`: the server sent nothing in time. `lost`: the connection is closed or abandoned. */
export type CheckResult = "alive" | "silent" | "lost";

interface CheckSettings {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly connectTimeoutMs: number;
  readonly maxTimeoutMs: number;
}

/**
 * Finds out whether the server still has a connection.
 *
 * A paused process sends no keep-alives, so its server drops the connection. The process learns
 * that only after it has resumed, and a request that it has written by then has an unknown outcome.
 * A call that cannot be repeated therefore waits for a ping, unless the server has responded to a
 * recent request. The time at which a response arrives proves nothing, because it may have waited
 * in the socket throughout the pause.
 */
export class ConnectionCheck {
  /** The check in progress. Every new call waits for it, so that calls keep their order. */
  running: Promise<CheckResult> | null = null;
  readonly #client: ConnectionClient;
  readonly #settings: CheckSettings;
  readonly #onFailure: (result: CheckResult) => void;
  /** How long the server may be silent. On a slow link, that is as long as the handshake took. */
  readonly #patienceMs: number;
  /** When the latest request that got a response was sent. */
  #confirmedAt: number;
  /** The wall time minus the monotonic time, at the last check. */
  #wallOffsetMs: number;

  constructor(
    client: ConnectionClient,
    dialedAt: number,
    settings: CheckSettings,
    onFailure: (result: CheckResult) => void,
  ) {
    const { clock, connectTimeoutMs } = settings;
    this.#client = client;
    this.#settings = settings;
    this.#onFailure = onFailure;
    this.#patienceMs = Math.max(connectTimeoutMs, clock.now() - dialedAt);
    this.#confirmedAt = dialedAt;
    this.#wallOffsetMs = clock.wallTime() - clock.now();
  }

  /** Records a response to a request that was sent at `sentAt`. */
  confirm(sentAt: number): void {
    if (sentAt > this.#confirmedAt) this.#confirmedAt = sentAt;
  }

  /**
   * The monotonic clock stops while the machine is suspended, so this also reads the wall clock. A
   * step of that clock costs one ping.
   */
  isDue(now: number): boolean {
    const wallNow = this.#settings.clock.wallTime() - this.#wallOffsetMs;
    return Math.max(now, wallNow) - this.#confirmedAt >= trustMs;
  }

  /** Starts a check, or joins the running one. Never rejects. */
  run(): Promise<CheckResult> {
    this.running ??= this.#check();
    return this.running;
  }

  async #check(): Promise<CheckResult> {
    const { clock, scheduler } = this.#settings;
    let result = await this.#ping();
    // The process may have been paused during the ping. Repeat it only once, because on a congested
    // link every ping takes that long.
    if (result === "alive" && this.isDue(clock.now())) {
      result = await this.#ping();
      this.confirm(clock.now());
    }
    if (result !== "alive") this.#onFailure(result);
    // The waiting calls resume some microtasks later, and a new call must not overtake them.
    scheduler.nextTurn(() => {
      this.running = null;
    });
    return result;
  }

  async #ping(): Promise<CheckResult> {
    const { clock, maxTimeoutMs: timeoutMs } = this.#settings;
    const sentAt = clock.now();
    const wallOffsetMs = clock.wallTime() - sentAt;
    const silence = new AbortController();
    const stopWatching = this.#watch(() => silence.abort());
    try {
      await this.#client.callEncoded(pingMethod, noBytes, { timeoutMs, signal: silence.signal });
    } catch (error) {
      if (silence.signal.aborted) return "silent";
      // Another error, such as a full queue, is no reason to leave the connection.
      if (isRpcError(error, "OCTOPII_RPC_UNAVAILABLE")) return "lost";
    } finally {
      stopWatching();
    }
    this.confirm(sentAt);
    this.#wallOffsetMs = wallOffsetMs;
    return "alive";
  }

  /**
   * Calls `onSilent` once the server sends nothing. A ping can wait behind a long upload or
   * download, so a fixed timeout would leave a healthy connection. The first half of the time is
   * not judged, because data from before a pause arrives then.
   * @returns A function that stops watching.
   */
  #watch(onSilent: () => void): () => void {
    const { scheduler } = this.#settings;
    let before: number | null = null;
    const inspect = (): void => {
      const { bytesReceived } = this.#client;
      if (bytesReceived === before) return onSilent();
      timer = scheduler.setTimer(
        before === null ? this.#patienceMs / 2 : this.#patienceMs,
        inspect,
      );
      before = bytesReceived;
    };
    let timer = scheduler.setTimer(this.#patienceMs / 2, inspect);
    return () => timer.cancel();
  }
}

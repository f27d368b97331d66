import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import type { TransportContext } from "@octopii/transport-common";

/**
 * How long to wait for the congestion window to allow CONNECTION_CLOSE. This covers a probe timeout
 * after a lossy handshake, at which the engine sends regardless of the window.
 */
const closeTimeoutMs = 4_000;
/** The same while `close()` of the transport is waiting, because the peer may be dead. */
const shortCloseTimeoutMs = 1_000;
/**
 * How long an acknowledgement waits for data to travel with. The peer's probe timeout allows for
 * the engine's `max_ack_delay` of 25 ms.
 */
const ackDelayMs = 10;
/**
 * Data that follows a pause of this length is probably a heartbeat, and its exchange is "quiet". No
 * further data would carry the acknowledgement of the response, so delaying it would only fire a
 * timer. A quiet exchange therefore acknowledges at once. It also moves an outdated timer, which
 * costs less than letting it fire.
 */
const quietMs = 75;

/**
 * The deadlines of one connection: the engine's timer, acknowledgement, handshake, keep-alive,
 * idle timeout and close.
 */
export class ConnectionTimers {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #onTimer: (isDue: boolean) => void;
  readonly #keepAliveMs: number;
  readonly #idleTimeoutMs: number;
  readonly #handshakeDeadline: number;
  /**
   * One timer for deadlines that move with every packet. It is rescheduled only for an earlier
   * deadline, so it can fire early. It then sets itself again, and `isDue` is false.
   */
  #timer: Timer | null = null;
  #dueAt = 0;
  #firesAt = 0;
  #firedAt = Number.NEGATIVE_INFINITY;
  #lastActivityAt: number;
  /** Whether a datagram has arrived since `#lastActivityAt` was updated. */
  #hasActivity = false;
  #hasSentKeepAlive = false;
  /** When the delayed acknowledgement is due. Infinity if there is none. */
  #ackAt = Number.POSITIVE_INFINITY;
  #sentAt: number;
  /** The end of the exchange that followed a pause of `quietMs`. */
  #quietUntil = 0;
  /** The deadline for sending CONNECTION_CLOSE. Null until the connection starts closing. */
  #closeDeadline: number | null = null;
  #closeTimeoutMs = closeTimeoutMs;

  constructor(
    { clock, scheduler, config }: TransportContext,
    accepted: boolean,
    onTimer: (isDue: boolean) => void,
  ) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#onTimer = onTimer;
    const now = clock.now();
    // The dialer's keep-alive comes first, so that only one side of an idle connection sends any.
    this.#keepAliveMs = config.idleTimeoutMs * (accepted ? 0.6 : 0.5);
    this.#idleTimeoutMs = config.idleTimeoutMs;
    this.#lastActivityAt = now;
    this.#sentAt = now;
    // A dial has its own timeout, which includes the handshake.
    this.#handshakeDeadline = accepted ? now + config.handshakeTimeoutMs : Number.POSITIVE_INFINITY;
  }

  /** Records that a datagram arrived from the peer. */
  recordActivity(): void {
    this.#hasActivity = true;
  }

  /** Records that stream data is sent at `now`. */
  recordData(now: number): void {
    this.#quietUntil = now - this.#sentAt >= quietMs ? now + quietMs : 0;
    this.#sentAt = now;
  }

  /** Whether the last data that was sent followed a pause, so that no burst is in flight. */
  get isQuiet(): boolean {
    return this.#quietUntil !== 0;
  }

  /**
   * Sets the timer for the earliest deadline.
   * @param engineTimeoutMs - the engine's timeout, which it rounds down to whole milliseconds.
   */
  set(engineTimeoutMs: number | null, isHandshaking: boolean): void {
    const now = this.#clock.now();
    const engineAt =
      engineTimeoutMs === null ? Number.POSITIVE_INFINITY : now + engineTimeoutMs + 1;
    const silenceAt = this.#getSilenceDeadline(now);
    const own = this.#closeDeadline ?? (isHandshaking ? this.#handshakeDeadline : silenceAt);
    // In a quiet exchange (see `quietMs`), cancel the timer so that it moves to the later deadline.
    // Regular heartbeats could postpone it forever, but it also rechecks the peer's certificate. It
    // is therefore moved only if it has fired recently.
    if (now < this.#quietUntil && now - this.#firedAt < this.#idleTimeoutMs / 10) this.cancel();
    this.#dueAt = Math.min(engineAt, own, this.#ackAt);
    this.#arm(now);
  }

  /** Makes the timer fire no later than `#dueAt`. Infinity sets no timer. */
  #arm(now: number): void {
    const at = this.#dueAt;
    if (this.#timer !== null && this.#firesAt <= at) return;
    this.cancel();
    if (at === Number.POSITIVE_INFINITY) return;
    this.#firesAt = at;
    this.#timer = this.#scheduler.setTimer(Math.max(0, Math.ceil(at - now)), this.#fire);
  }

  readonly #fire = (): void => {
    this.#timer = null;
    this.#firedAt = this.#clock.now();
    // Node.js counts whole milliseconds, so its timers can fire up to one early.
    const isDue = this.#dueAt - this.#firedAt < 1;
    if (!isDue) this.#arm(this.#firedAt);
    this.#onTimer(isDue);
  };

  /** Starts the delay of an acknowledgement, unless it is running. Returns false once it is due. */
  delayAck(): boolean {
    const now = this.#clock.now();
    this.#ackAt = Math.min(this.#ackAt, now + ackDelayMs);
    return now < this.#ackAt && now >= this.#quietUntil;
  }

  clearAckDelay(): void {
    this.#ackAt = Number.POSITIVE_INFINITY;
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  get isHandshakeExpired(): boolean {
    return this.#clock.now() >= this.#handshakeDeadline;
  }

  /**
   * Returns what the peer's silence now requires. The engine's idle timeout is not enough, because
   * sending a keep-alive restarts it (RFC 9000 §10.1).
   */
  checkSilence(): "keepAlive" | "timeout" | null {
    const now = this.#clock.now();
    if (this.#closeDeadline !== null || now < this.#getSilenceDeadline(now)) return null;
    if (this.#hasSentKeepAlive) return "timeout";
    this.#hasSentKeepAlive = true;
    // If this process was paused, the idle timeout may already have passed without a keep-alive,
    // and a healthy connection would close. Count as if the keep-alive were on time, so that the
    // peer gets its full time to respond.
    this.#lastActivityAt = now - this.#keepAliveMs;
    return "keepAlive";
  }

  #getSilenceDeadline(now: number): number {
    if (this.#hasActivity) {
      this.#lastActivityAt = now;
      this.#hasActivity = false;
      this.#hasSentKeepAlive = false;
    }
    return (
      this.#lastActivityAt + (this.#hasSentKeepAlive ? this.#idleTimeoutMs : this.#keepAliveMs)
    );
  }

  /** Starts the close timeout. Returns false if it is already running. */
  startCloseTimeout(): boolean {
    if (this.#closeDeadline !== null) return false;
    this.#closeDeadline = this.#clock.now() + this.#closeTimeoutMs;
    return true;
  }

  shortenCloseTimeout(): void {
    this.#closeTimeoutMs = shortCloseTimeoutMs;
    if (this.#closeDeadline !== null)
      this.#closeDeadline = Math.min(this.#closeDeadline, this.#clock.now() + shortCloseTimeoutMs);
  }

  /** Whether the close timeout is running and has not expired. */
  get canDelayClose(): boolean {
    return this.#closeDeadline !== null && this.#clock.now() < this.#closeDeadline;
  }
}

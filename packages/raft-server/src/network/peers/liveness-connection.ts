import type { Clock, Connection, Scheduler, Timer, Transport } from "@octopii/interfaces";
import { connectAfterReset, isRefused } from "./connect-to-peer.ts";
import type { Ping } from "./silence-monitor.ts";

/** The delay before dialing a TCP port again that was unavailable. */
const retryMs = 5_000;
/** A redialed connection that closes sooner than this counts as a failed dial. */
const minLifetimeMs = 100;
/** How long a live peer may take to respond to a ping, in addition to two round trips. */
const pingTimeoutMs = 40;

/** The member that a {@link LivenessConnection} watches. */
export interface WatchedMember {
  readonly address: string;
  /** The connection that carries the member's traffic. */
  readonly connection: Connection;
  readonly ping: Ping;
  /** Called at most once, when the member's process is gone. */
  readonly onRefused: () => void;
}

/**
 * An idle TCP connection beside a member's QUIC connection. A killed process sends nothing on QUIC,
 * but its kernel closes this connection and refuses the redial.
 *
 * A firewall or a QUIC-only member also refuses. A refusal therefore counts only directly after a
 * working TCP connection has closed, and only if the member stays silent after a ping.
 */
export class LivenessConnection {
  readonly #tcp: Transport;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #member: WatchedMember;
  readonly #abort = new AbortController();
  #idle: Connection | null = null;
  #timer: Timer | null = null;

  constructor(
    tcp: Transport,
    { clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler },
    member: WatchedMember,
  ) {
    this.#tcp = tcp;
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#member = member;
    this.#dial(false);
  }

  close(): void {
    this.#abort.abort();
    this.#timer?.cancel();
    this.#idle?.close(0, "liveness connection is no longer needed");
  }

  #dial(isRedial: boolean): void {
    const { signal } = this.#abort;
    connectAfterReset(this.#tcp, this.#member.address, signal).then(
      (connection) => this.#hold(connection, isRedial),
      (error: unknown) => {
        if (signal.aborted) return;
        if (isRedial && isRefused(error)) this.#confirmRefusal();
        else this.#dialLater();
      },
    );
  }

  #hold(connection: Connection, isRedial: boolean): void {
    const { signal } = this.#abort;
    this.#idle = connection;
    if (signal.aborted) return this.close();
    if (connection.peer.nodeId !== this.#member.connection.peer.nodeId) {
      connection.close(0, "another node has the member's address");
      return this.#dialLater();
    }
    const openedAt = this.#clock.now();
    void connection.closed.then(() => {
      if (signal.aborted) return;
      if (isRedial && this.#clock.now() - openedAt < minLifetimeMs) this.#dialLater();
      else this.#dial(true);
    });
  }

  #confirmRefusal(): void {
    const { connection, ping, onRefused } = this.#member;
    const timeoutMs = pingTimeoutMs + 2 * (connection.stats().roundTripMs ?? 0);
    let isDecided = false;
    const decide = (hasResponded: boolean): void => {
      if (isDecided || this.#abort.signal.aborted) return;
      isDecided = true;
      this.#timer?.cancel();
      if (hasResponded) this.#dialLater();
      else onRefused();
    };
    // Under load, the ping waits behind other traffic. A member that still sends is not gone.
    const waitForSilence = (): void => {
      const { bytesReceived } = connection.stats();
      const check = (): void => {
        if (isDecided || this.#abort.signal.aborted) return;
        if (connection.stats().bytesReceived === bytesReceived) decide(false);
        else waitForSilence();
      };
      // After a local stall, timers run before the socket is read, so wait for one more turn.
      this.#timer = this.#scheduler.setTimer(timeoutMs, () => this.#scheduler.nextTurn(check));
    };
    waitForSilence();
    ping(decide);
  }

  #dialLater(): void {
    this.#timer = this.#scheduler.setTimer(retryMs, () => this.#dial(false));
  }
}

import { describeCause, getErrorCode, objectOrEmpty, onAbort } from "@octopii/common";
import type {
  Connection,
  ConnectOptions,
  Stream,
  Timer,
  Transport,
  TransportErrorCode,
} from "@octopii/interfaces";
import type { BaseDependencies } from "../../types/base-dependencies.ts";
import { deliverStream } from "./idle-connections.ts";
import { quicRefusals } from "./quic-refusals.ts";

/**
 * How long QUIC may still take after TCP has connected or been refused (RFC 8305 §5). Twice the
 * time that TCP took is added, for a slow path or a busy machine.
 */
const graceMs = 250;
/**
 * A blocked event loop would use up a single timer while the QUIC handshake makes no progress, and
 * TCP would win. The grace period is therefore a series of timers, of which a pause costs only one.
 */
const graceSteps = 10;
/** How long the result of a dial affects later dials of the same address. */
const memoryMs = 60_000;
/**
 * A peer that shuts down aborts its QUIC handshakes. A failed handshake therefore causes a warning
 * only if the TCP connection stays open this long.
 */
const shutdownMs = 2_000;
const maxRoutes = 1_024;

interface Dependencies extends BaseDependencies {
  readonly quic: Transport;
  readonly tcp: Transport;
}

/** The results of earlier dials of an address. */
interface Route {
  /** Until this time, TCP is dialed first. */
  tcpUntil: number;
  /** When a QUIC connection last reached its idle timeout. */
  timedOutAt: number;
  /** A QUIC handshake continues after its dial has failed. */
  isProbing: boolean;
  /** That handshake succeeded, so the next dial waits for QUIC until its timeout. */
  isQuicSlow: boolean;
}

type Failure = { readonly error: unknown };
type Attempt = { readonly connection: Connection } | Failure;

const toAttempt = (dial: Promise<Connection>): Promise<Attempt> =>
  dial.then(
    (connection) => ({ connection }),
    (error: unknown) => ({ error }),
  );
const hasCode = (attempt: Attempt, code: TransportErrorCode): boolean =>
  "error" in attempt && getErrorCode(attempt.error) === code;
const isRefused = (attempt: Attempt): boolean =>
  hasCode(attempt, "OCTOPII_TRANSPORT_CONNECT_REFUSED");
const isRejected = (attempt: Attempt): boolean =>
  hasCode(attempt, "OCTOPII_TRANSPORT_PEER_REJECTED");
const hasReason = (failure: Failure | null, reason: string): boolean =>
  objectOrEmpty(objectOrEmpty(failure?.error).details).reason === reason;

/** Selects the failure that explains why neither protocol connected. */
function selectFailure(quic: Failure | null, tcp: Failure): Failure {
  // A joining node is always refused over QUIC, so the operator needs to see why TCP failed.
  if (quic === null || hasReason(quic, quicRefusals.nonMember)) return tcp;
  if (isRejected(quic)) return quic;
  if (isRejected(tcp)) return tcp;
  // A response over QUIC says more than a refusal or a timeout of TCP.
  return hasCode(quic, "OCTOPII_TRANSPORT_HANDSHAKE_FAILED") ? quic : tcp;
}

function discard(attempt: Attempt): void {
  if ("connection" in attempt) attempt.connection.close(0, "connection not needed");
}

/**
 * Dials QUIC and TCP together, prefers QUIC, and remembers the addresses where it fails. A delayed
 * TCP dial would win whenever the peer started between the two.
 */
export class DualDialer {
  readonly #dependencies: Dependencies;
  readonly #routes = new Map<string, Route>();
  #hasWarned = false;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  async connect(address: string, options: ConnectOptions): Promise<Connection> {
    const { clock } = this.#dependencies;
    const route = this.#getRoute(address);
    if (clock.now() < route.tcpUntil) {
      const attempt = await this.#preferTcp(address, route, options);
      if ("connection" in attempt) {
        if (clock.now() < route.tcpUntil) this.#warn(address, "QUIC connections time out");
        return attempt.connection;
      }
      options.signal?.throwIfAborted();
      route.tcpUntil = Number.NEGATIVE_INFINITY;
      if (!isRefused(attempt)) throw attempt.error;
    }
    const aborts = { quic: new AbortController(), tcp: new AbortController() };
    const stopListening = onAbort(options.signal, (reason) => {
      for (const one of Object.values(aborts)) one.abort(reason);
    });
    try {
      return await this.#race(address, route, options, aborts);
    } finally {
      stopListening();
    }
  }

  /** Dials TCP, and QUIC too if TCP is silent, as it is if a firewall now blocks that instead. */
  async #preferTcp(address: string, route: Route, options: ConnectOptions): Promise<Attempt> {
    const { scheduler, quic, tcp } = this.#dependencies;
    const loser = new AbortController();
    const stopListening = onAbort(options.signal, (reason) => loser.abort(reason));
    const dial = (transport: Transport): Promise<Attempt> =>
      toAttempt(transport.connect(address, { ...options, signal: loser.signal }));
    const dials = [dial(tcp)];
    const winner = await new Promise<Attempt>((resolve) => {
      const timer = scheduler.setTimer(graceMs, () => {
        const second = dial(quic);
        dials.push(second);
        void second.then((attempt) => "connection" in attempt && resolve(attempt));
      });
      void dials[0]?.then(resolve).then(() => timer.cancel());
    });
    stopListening();
    loser.abort();
    for (const [index, one] of dials.entries())
      void one.then((attempt) => {
        if (attempt !== winner) return discard(attempt);
        // The first dial is TCP. If QUIC has won instead, stop preferring TCP.
        if (index === 0 || !("connection" in attempt)) return;
        route.tcpUntil = Number.NEGATIVE_INFINITY;
        this.#watch(route, attempt.connection);
      });
    return winner;
  }

  async #race(
    address: string,
    route: Route,
    options: ConnectOptions,
    aborts: Record<"quic" | "tcp", AbortController>,
  ): Promise<Connection> {
    const { scheduler } = this.#dependencies;
    const dial = (name: "quic" | "tcp"): Promise<Attempt> =>
      toAttempt(
        this.#dependencies[name].connect(address, { ...options, signal: aborts[name].signal }),
      );
    const quicDial = dial("quic");
    const tcpDial = dial("tcp");
    // The peer may open streams on TCP while this dial still waits for QUIC. Keep them for the
    // caller, in case TCP wins.
    const early: Stream[] = [];
    void tcpDial.then((tcp) => {
      if ("connection" in tcp) tcp.connection.onStream = (stream) => void early.push(stream);
    });
    const quic = await this.#awaitQuic(route, quicDial, tcpDial);
    if (quic !== null && "connection" in quic) {
      aborts.tcp.abort();
      void tcpDial.then(discard);
      this.#watch(route, quic.connection);
      return quic.connection;
    }
    // A starting node refuses QUIC until it has loaded its membership. A TCP connection made now
    // would stay in use afterwards, so fail the dial and let the caller retry.
    if (quic !== null && hasReason(quic, quicRefusals.starting)) {
      aborts.tcp.abort();
      void tcpDial.then(discard);
      throw quic.error;
    }
    const tcp = await tcpDial;
    if (quic === null && isRefused(tcp) && !route.isProbing) this.#probe(route, quicDial);
    else {
      aborts.quic.abort();
      void quicDial.then(discard);
    }
    if (options.signal?.aborted) discard(tcp);
    options.signal?.throwIfAborted();
    if ("error" in tcp) throw selectFailure(quic, tcp).error;
    const { connection } = tcp;
    // TCP is the normal route of a node that is joining or was removed.
    if (!hasReason(quic, quicRefusals.nonMember))
      this.#recordFallback(address, route, quic, connection);
    connection.onStream = null;
    // The caller sets `onStream` once this method resolves.
    if (early.length > 0)
      scheduler.nextTurn(() => {
        for (const stream of early) deliverStream(connection, stream);
      });
    return connection;
  }

  /** Prefers TCP for a while, and warns. */
  #recordFallback(address: string, route: Route, quic: Failure | null, tcp: Connection): void {
    const { clock, scheduler } = this.#dependencies;
    route.tcpUntil = clock.now() + memoryMs;
    const reason = quic === null ? "no response over UDP" : describeCause(quic.error);
    if (quic !== null && hasCode(quic, "OCTOPII_TRANSPORT_HANDSHAKE_FAILED")) {
      const timer = scheduler.setTimer(shutdownMs, () => this.#warn(address, reason));
      void tcp.closed.then(() => timer.cancel());
    } else this.#warn(address, reason);
  }

  /** Returns the result of QUIC, or null if the grace period after TCP's result ends first. */
  #awaitQuic(route: Route, quic: Promise<Attempt>, tcp: Promise<Attempt>): Promise<Attempt | null> {
    const { clock, scheduler } = this.#dependencies;
    const startedAt = clock.now();
    const { isQuicSlow } = route;
    route.isQuicSlow = false;
    return new Promise((resolve) => {
      let timer: Timer | null = null;
      let isSettled = false;
      void quic.then((attempt) => {
        isSettled = true;
        timer?.cancel();
        resolve(attempt);
      });
      void tcp.then((attempt) => {
        // Any other failure of TCP says nothing about QUIC.
        const isEvidence =
          "connection" in attempt || isRejected(attempt) || (isRefused(attempt) && !isQuicSlow);
        if (isSettled || !isEvidence) return;
        const stepMs = (graceMs + 2 * (clock.now() - startedAt)) / graceSteps;
        const wait = (steps: number): void => {
          if (steps === 0) resolve(null);
          else timer = scheduler.setTimer(stepMs, () => wait(steps - 1));
        };
        wait(graceSteps);
      });
    });
  }

  /**
   * Lets a QUIC handshake continue after the dial has failed because TCP was refused. That usually
   * means that the process is down, but a slow peer without TCP would fail every dial in this way.
   * If the peer responds after all, the next dial waits for QUIC.
   */
  #probe(route: Route, quic: Promise<Attempt>): void {
    route.isProbing = true;
    void quic.then((attempt) => {
      route.isProbing = false;
      route.isQuicSlow = "connection" in attempt || isRejected(attempt);
      discard(attempt);
    });
  }

  /**
   * Detects a path that carries handshakes but drops later datagrams. One timeout is not enough,
   * because a killed peer causes one too, on each connection that is open at the time.
   */
  #watch(route: Route, connection: Connection): void {
    // Read it now, so that only a timeout from before this connection counts as the first of two.
    const { timedOutAt } = route;
    void connection.closed.then(({ by }) => {
      if (by !== "timeout") return;
      const now = this.#dependencies.clock.now();
      if (now - timedOutAt < memoryMs) route.tcpUntil = now + memoryMs;
      route.timedOutAt = now;
    });
  }

  #getRoute(address: string): Route {
    const never = Number.NEGATIVE_INFINITY;
    const route = this.#routes.getOrInsertComputed(address, () => ({
      tcpUntil: never,
      timedOutAt: never,
      isProbing: false,
      isQuicSlow: false,
    }));
    const [oldest = ""] = this.#routes.keys();
    if (this.#routes.size > maxRoutes) this.#routes.delete(oldest);
    return route;
  }

  #warn(address: string, reason: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#dependencies.logger.warn({ address, reason }, "Peer is unreachable over QUIC; using TCP");
  }
}

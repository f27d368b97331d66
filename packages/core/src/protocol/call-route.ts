import { onAbort, takeMessages } from "@octopii/common";
import type { Clock, Connection, Scheduler } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import {
  type CallOptions,
  type CallTarget,
  type Method,
  type RpcClient,
  RpcError,
  type StreamMethod,
} from "@octopii/rpc";
import { barrierMethod } from "./methods.ts";
import { openOnFirstRead } from "./open-on-first-read.ts";
import { maxCallTimeoutMs } from "./retry.ts";

export type BulkConnection = NonNullable<ReturnType<RaftMember["peers"]["bulkTo"]>>;

export interface CallRouteDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly getClient: (connection: Connection) => RpcClient;
}

/** A connection is under load once its traffic exceeds this rate by {@link burstBytes}. */
const quietBytesPerMs = 16;
const burstBytes = 32 * 1024;
/** How long calls stay on TCP after the load has ended. */
const lingerMs = 5_000;
/** Limits how often a connection's statistics are read, which is a native call with QUIC. */
const sampleIntervalMs = 20;
/** RPC lets a request of up to 64 KiB overtake a larger one, so a barrier must be larger too. */
const barrierBytes = 64 * 1024 + 1;
/** A request of this size may exceed those 64 KiB together with its metadata. */
const largeRequestBytes = 48 * 1024;
/** A call's least share of the window, which thereby also limits the responses in flight. */
const minCallBytes = 1_024;
/** Small calls may exceed a full window by this much between two confirmations. */
const maxPassingBytes = 16 * 1024;
/** The RPC client does not see the held calls, so its default limits are repeated here. */
const maxHeld = { calls: 4_096, bytes: 64 * 1024 * 1024 };

/**
 * Chooses between the two connections to one member: the shared one, which normally uses QUIC and
 * also carries Raft's heartbeats, and a bulk TCP connection that is dialed on demand. Calls use TCP
 * while they are under load, because a busy process reads only 32 datagrams in a turn. Otherwise
 * they use the shared connection, so that occasional calls neither open TCP nor keep it open. The
 * load counts both directions.
 *
 * A call on the new connection could overtake those that still wait on the old one. The route
 * therefore sends a barrier, a call that does nothing, on the old connection. It holds further
 * calls until that returns or fails. It never sends a call twice: those in flight on a failed
 * connection fail, and their callers decide whether to retry.
 *
 * The barrier takes as long as the old connection's backlog. While TCP is down under load, the
 * route therefore sends only a window of calls on the shared connection, and holds the others.
 */
export class CallRoute implements CallTarget {
  readonly #shared: Connection;
  readonly #bulk: BulkConnection;
  readonly #dependencies: CallRouteDependencies;
  #client: RpcClient;
  /** Starts each call that waits for a move or for room in the window, in order, with its size. */
  readonly #held = new Map<() => void, number>();
  #heldBytes = 0;
  #passingBytes = 0;
  /** The window's last confirmation, unless a call was sent after it. */
  #confirmation: Promise<unknown> | null = null;
  /** Whether calls wait for the barrier or the dial that precedes a change of connection. */
  #isMoving = false;
  readonly #window: ReturnType<BulkConnection["createWindow"]>;
  /** Whether a large request was sent since the window's last confirmation started. */
  #hasLargeRequest = false;
  /** Lets the held calls start after the barrier, although the dial has not ended. */
  #skipDial: () => void = () => undefined;
  #sampledAt: number;
  #sampledBytes: number;
  #excessBytes = 0;
  /** The bytes of the requests since the last sample. Counted only without load. */
  #requestBytes = 0;
  #hasAwaitedDial = false;
  #loadedUntil = Number.NEGATIVE_INFINITY;

  constructor(shared: Connection, bulk: BulkConnection, dependencies: CallRouteDependencies) {
    this.#shared = shared;
    this.#bulk = bulk;
    this.#dependencies = dependencies;
    this.#client = dependencies.getClient(shared);
    this.#sampledAt = dependencies.clock.now();
    this.#sampledBytes = countBytes(shared);
    this.#window = bulk.createWindow(
      () => this.#onRoom(),
      () => this.#confirm(),
    );
    // The node and its services each have a route, and the calls of either keep TCP open.
    const hasOtherCalls = bulk.hasCalls;
    bulk.hasCalls = (connection) =>
      hasOtherCalls(connection) || !dependencies.getClient(connection).isIdle;
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    if (!this.#isMoving) {
      this.#sample();
      this.#countRequest(method, request);
      this.#selectConnection();
    }
    if (this.#held.size === 0 && !this.#mustWait) return this.#send(method, request, options);
    if (!this.#isMoving && (this.#held.size >= maxHeld.calls || this.#heldBytes >= maxHeld.bytes))
      return Promise.reject(createBacklogError(method.name));
    const bytes = Math.max(minCallBytes, measureRequest(method, request));
    return new Promise((resolve) => {
      // If TCP is blocked, the call still needs time to run on the shared connection.
      const maxDialMs = Math.ceil((options.timeoutMs ?? maxCallTimeoutMs) / 2);
      const dialTimer = this.#dependencies.scheduler.setTimer(maxDialMs, () => this.#skipDial());
      const start = this.#defer(options, options.timeoutMs, (left) => {
        dialTimer.cancel();
        this.#held.delete(start);
        this.#heldBytes -= bytes;
        resolve(this.#send(method, request, left, bytes));
      });
      this.#held.set(start, bytes);
      this.#heldBytes += bytes;
      this.#startHeld();
    });
  }

  /** A stream cannot move later, and its size is unknown, so it uses TCP whenever that works. */
  stream<Request, Response>(
    method: StreamMethod<Request, Response>,
    requests: Iterable<Request> | AsyncIterable<Request>,
    options: CallOptions = {},
  ): AsyncIterable<Response> {
    const taken = takeMessages("stream()", requests);
    return openOnFirstRead<Response>(async (readFirst) => {
      const maxWaitMs = options.timeoutMs === undefined ? undefined : options.timeoutMs / 2;
      const left = await new Promise<CallOptions>((resolve) => {
        void this.#bulk.connect().then(this.#defer(options, maxWaitMs, resolve));
      });
      // `select` returns the TCP connection if it is ready. Its argument counts bytes toward an
      // automatic dial. This class dials by its own measure of load, so it always passes 0.
      const client = this.#dependencies.getClient(this.#bulk.select(0) ?? this.#shared);
      return readFirst(client.stream(method, taken, left));
    }, taken);
  }

  get #mustWait(): boolean {
    return this.#isMoving || (this.#client.connection === this.#shared && this.#window.isFull);
  }

  #send<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    knownBytes?: number,
  ): Promise<Response> {
    const response = this.#client.call(method, request, options);
    if (this.#client.connection !== this.#shared) return response;
    // A large response starts the dial, so that the next call finds the connection ready.
    response.then(this.#sample, this.#sample);
    const { timeoutMs = maxCallTimeoutMs, signal } = options;
    if (timeoutMs <= 0 || signal?.aborted) return response;
    this.#confirmation = null;
    const isLoaded = this.#dependencies.clock.now() < this.#loadedUntil;
    // A large request starts the load, unless it was held.
    const bytes = knownBytes ?? (isLoaded ? measureRequest(method, request) : 0);
    if (bytes >= largeRequestBytes) this.#hasLargeRequest = true;
    if (isLoaded) this.#window.recordSent(Math.max(minCallBytes, bytes));
    return response;
  }

  /** A barrier confirms that calls have arrived. Their own responses may take any time. */
  #confirm(): Promise<unknown> {
    const padding = new Uint8Array(this.#hasLargeRequest ? barrierBytes : 0);
    this.#hasLargeRequest = false;
    this.#confirmation = this.#dependencies.getClient(this.#shared).call(barrierMethod, padding);
    return this.#confirmation;
  }

  #onRoom(): void {
    this.#passingBytes = 0;
    if (this.#isMoving || this.#held.size === 0) return;
    this.#recordLoad();
    this.#selectConnection();
    this.#startHeld();
  }

  #startHeld(): void {
    if (this.#isMoving) return;
    for (const [start, bytes] of this.#held) {
      if (this.#mustWait) {
        // As in RPC, a small call such as a keep-alive does not wait for the large ones.
        if (bytes >= barrierBytes) continue;
        if (this.#passingBytes + bytes > maxPassingBytes) return;
        this.#passingBytes += bytes;
      }
      start();
    }
  }

  /**
   * A connection's statistics count only what it has sent, so a burst in one turn would be queued
   * on QUIC before they showed any load. Requests are therefore measured until the load begins.
   */
  #countRequest<Request, Response>(method: Method<Request, Response>, request: Request): void {
    if (this.#dependencies.clock.now() < this.#loadedUntil) return;
    this.#hasAwaitedDial = false;
    this.#requestBytes += measureRequest(method, request);
    if (this.#requestBytes >= burstBytes) this.#recordLoad();
  }

  #selectConnection(): void {
    const { clock, getClient } = this.#dependencies;
    const isLoaded = clock.now() < this.#loadedUntil;
    const connection = (isLoaded ? this.#bulk.select(0) : null) ?? this.#shared;
    const previous = this.#client;
    // Calls that piled up on QUIC during the dial would delay the barrier and the heartbeats. They
    // wait for the dial instead, but only once in a period of load, because TCP may be blocked.
    const mayPileUp = !previous.isIdle || this.#requestBytes >= burstBytes;
    const awaitsDial = isLoaded && mayPileUp && !this.#hasAwaitedDial;
    if (awaitsDial) this.#hasAwaitedDial = true;
    if (connection === previous.connection && !(awaitsDial && connection === this.#shared)) return;
    this.#client = getClient(connection);
    this.#sampledBytes = countBytes(connection);
    if (previous.isIdle && !awaitsDial) return;
    this.#isMoving = true;
    const release = (): void => {
      this.#isMoving = false;
      // Held calls cause no traffic, so a long wait must not count as the end of the load.
      if (isLoaded) this.#loadedUntil = clock.now() + lingerMs;
      // TCP may have failed, or closed as idle, during the wait.
      if (isLoaded) this.#client = getClient(this.#bulk.select(0) ?? this.#shared);
      this.#sampledBytes = countBytes(this.#client.connection);
      this.#startHeld();
    };
    const confirmation = previous.connection === this.#shared ? this.#confirmation : null;
    const barrier = previous.isIdle
      ? null
      : (confirmation ?? previous.call(barrierMethod, new Uint8Array(barrierBytes)));
    const dial = new Promise<void>((resolve) => {
      this.#skipDial = resolve;
      if (awaitsDial) void this.#bulk.connect().then(resolve);
      else resolve();
    });
    void Promise.allSettled([barrier, dial]).then(release);
  }

  readonly #sample = (): void => {
    const now = this.#dependencies.clock.now();
    const elapsedMs = now - this.#sampledAt;
    if (elapsedMs < sampleIntervalMs) return;
    const bytes = countBytes(this.#client.connection);
    const addedBytes = bytes - this.#sampledBytes - elapsedMs * quietBytesPerMs;
    this.#excessBytes = Math.max(0, this.#excessBytes + addedBytes);
    this.#sampledAt = now;
    this.#sampledBytes = bytes;
    this.#requestBytes = 0;
    if (this.#excessBytes >= burstBytes) this.#recordLoad();
  };

  #recordLoad(): void {
    this.#excessBytes = 0;
    this.#loadedUntil = this.#dependencies.clock.now() + lingerMs;
    void this.#bulk.connect();
  }

  /**
   * Returns a function that calls `start` once, with the time that remains. It also runs after
   * `maxWaitMs` and on an abort. The RPC client rejects an expired or aborted call as unsent.
   */
  #defer(
    options: CallOptions,
    maxWaitMs: number | undefined,
    start: (left: CallOptions) => void,
  ): () => void {
    const { clock, scheduler } = this.#dependencies;
    const { timeoutMs, signal } = options;
    const startedAt = clock.now();
    const delayMs = signal?.aborted ? 0 : Math.ceil(maxWaitMs ?? maxCallTimeoutMs);
    let isStarted = false;
    const run = (minWaitedMs: number): void => {
      if (isStarted) return;
      isStarted = true;
      timer.cancel();
      stopListening();
      const waitedMs = Math.max(minWaitedMs, clock.now() - startedAt);
      start(timeoutMs === undefined ? options : { ...options, timeoutMs: timeoutMs - waitedMs });
    };
    // A timer may fire slightly early. The call would then have a little time left, and be sent
    // ahead of the calls before it. Count the full delay, so that it expires instead.
    const timer = scheduler.setTimer(delayMs, () => run(delayMs));
    const stopListening = onAbort(signal?.aborted ? undefined : signal, () => run(0));
    return () => run(0);
  }
}

function createBacklogError(method: string): RpcError {
  const message = `Cannot call "${method}": TCP to the member is down, and too many calls wait for QUIC. Retry later, and allow TCP between the members.`;
  return new RpcError("RESOURCE_EXHAUSTED", message, { outcome: "failed", method });
}

function measureRequest<Request, Response>(
  method: Method<Request, Response>,
  request: Request,
): number {
  try {
    return method.request.encode(request).length;
  } catch {
    // The RPC client reports an invalid request.
    return 0;
  }
}

function countBytes(connection: Connection): number {
  const { bytesSent, bytesReceived } = connection.stats();
  return bytesSent + bytesReceived;
}

import type { Connection, Stream } from "@octopii/interfaces";
import { rpcProtocol, rpcStreamCodes } from "../frames/frame-format.ts";
import type { RpcRouter } from "../router.ts";
import { Drain } from "./drain.ts";
import type { Endpoint } from "./endpoint.ts";
import { rejectStream } from "./frame-stream.ts";
import { ServerStream, type ServerStreamOwner } from "./server-stream.ts";
import type { ConnectionLoad } from "./stream-memory.ts";

/** The limit per connection. Each of the peer's clients uses one, so more indicate a bug. */
const maxInboundStreams = 8;

/** How long a stream may wait for its peer before it can be reset to free memory. */
const maxWaitMs = 10_000;
/** The minimum time between two searches for such streams. */
const reclaimIntervalMs = 1_000;

/**
 * The server side of an endpoint. Owns all incoming RPC streams.
 *
 * When a stream just ends, its client cannot know whether the requests in transit ran, and cannot
 * safely retry them. A close with `waitForPeers` avoids that in three steps:
 *
 * 1. The server sends DRAINING, so that channels send new calls elsewhere. It rejects the requests
 *    that still arrive, without running them.
 * 2. Once the running handlers have responded, it sends GOAWAY. A request without a response at
 *    that point has not run, and never will.
 * 3. It waits until each client has ended its side, which shows that it has read all responses.
 *
 * At the deadline, the server aborts the remaining handlers, and their outcome is unknown.
 */
export class RpcServer implements ServerStreamOwner {
  readonly endpoint: Endpoint;
  readonly router: RpcRouter;
  readonly #streams = new Set<ServerStream>();
  /**
   * Streams that were lost during the close while their handlers were running. After DRAINING, a
   * channel disconnects once it has no pending call. The handler of a cancelled call may still be
   * using resources that the application closes next, so `close()` also waits for these handlers.
   */
  readonly #disconnected = new Set<ServerStream>();
  readonly #loads = new WeakMap<Connection, ConnectionLoad>();
  #drain: Drain | null = null;
  /**
   * Whether a close with `waitForPeers` is in progress. A new stream may already carry requests,
   * and resetting it would leave their outcome unknown. The server therefore accepts the stream,
   * and rejects each request as not run.
   */
  #isAwaitingPeers = false;
  #nextReclaimAt = Number.NEGATIVE_INFINITY;

  constructor(endpoint: Endpoint, router: RpcRouter) {
    this.endpoint = endpoint;
    this.router = router;
  }

  get closing(): boolean {
    return this.#drain !== null;
  }

  /** Takes over a stream if it uses the RPC protocol, and returns whether it does. */
  accept(stream: Stream, connection: Connection): boolean {
    if (stream.protocol !== rpcProtocol) return false;
    const load = this.#loads.getOrInsert(connection, {
      calls: 0,
      bytes: 0,
      memoryBytes: 0,
      messageBytes: 0,
      streams: 0,
    });
    if (this.closing && !this.#isAwaitingPeers) rejectStream(stream, rpcStreamCodes.closed);
    else if (load.streams >= maxInboundStreams) {
      this.endpoint.logger.warn(
        { peer: connection.peer.name, limit: maxInboundStreams },
        "RPC stream rejected: too many streams",
      );
      rejectStream(stream, rpcStreamCodes.tooManyStreams);
    } else {
      const serverStream = new ServerStream(this, stream, connection, load);
      this.#streams.add(serverStream);
      if (this.closing) serverStream.sendDraining();
      serverStream.start();
    }
    return true;
  }

  forget(stream: ServerStream): void {
    this.#streams.delete(stream);
    if (this.#isAwaitingPeers && stream.hasHandlers) this.#disconnected.add(stream);
    this.onProgress();
  }

  onProgress(): void {
    this.#drain?.check();
  }

  reclaimMemory(): void {
    const { clock, config, counters } = this.endpoint;
    const now = clock.now();
    if (counters.memoryBytes < config.maxMemoryBytes || now < this.#nextReclaimAt) return;
    this.#nextReclaimAt = now + reclaimIntervalMs;
    const slow = [...this.#streams]
      .filter(({ memory }) => memory.bufferedBytes > 0 && now - memory.waitingSince >= maxWaitMs)
      .sort((a, b) => b.memory.bufferedBytes - a.memory.bufferedBytes);
    for (const stream of slow) {
      if (counters.memoryBytes < config.maxMemoryBytes / 2) return;
      stream.evict();
    }
  }

  /** Rejects new requests, ends `cancelOnClose` streams and waits for the rest until `deadline`. */
  close(deadline: number, waitForPeers: boolean): Promise<void> {
    for (const stream of this.#streams) {
      // DRAINING goes first, so that a caller reopens a cancelled stream on another connection.
      if (waitForPeers) stream.sendDraining();
      stream.failCalls(
        (call) => call.cancelOnClose,
        "The server is closing. Retry later or on another node.",
      );
    }
    if (this.#drain === null) this.#isAwaitingPeers = waitForPeers;
    this.#drain ??= new Drain(
      this.endpoint,
      deadline,
      () => {
        if (![...this.#streams].every((stream) => stream.idle)) return false;
        if (!waitForPeers) return true;
        // A client ends its side after it has read ours to the end, which closes the stream.
        for (const stream of this.#streams) stream.end();
        return this.#streams.size === 0 && ![...this.#disconnected].some((one) => one.hasHandlers);
      },
      () => {
        this.#isAwaitingPeers = false;
        this.#disconnected.clear();
        for (const stream of [...this.#streams]) stream.close();
      },
    );
    return this.#drain.finished;
  }
}

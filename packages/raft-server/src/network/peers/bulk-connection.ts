import { getBackoffMs, getErrorMessage, writeU32 } from "@octopii/common";
import type { Connection, Scheduler, Stream, Timer, Transport } from "@octopii/interfaces";
import { FrameStream } from "../frame-stream.ts";
import { connectToPeer } from "./connect-to-peer.ts";
import { FallbackWindow } from "./fallback-window.ts";
import type { LinkDependencies } from "./link-types.ts";
import type { Ping } from "./silence-monitor.ts";

/**
 * The protocol name and version of the stream that watches a bulk connection, in length-prefixed
 * frames. The dialer sends padding, and then an empty frame in every interval. The other side
 * acknowledges the padding, and then every interval in which the connection received any bytes. An
 * acknowledgement is its incarnation (u32, little-endian). The padding starts with the
 * connection's random ID.
 */
export const bulkProtocol = "octopii/bulk/1";
/**
 * The protocol name and version of a stream on the shared connection. Its only frame is the ID of a
 * bulk connection that its dialer has abandoned.
 */
export const bulkCloseProtocol = "octopii/bulk-close/1";

const idBytes = 16;
const intervalMs = 200;
/** Larger than any packet, so that a path that drops large packets is never used. */
const paddingBytes = 16 * 1024;
/** TCP has stalled once the member has responded to this many pings since its acknowledgement. */
const maxPings = 4;
/** Incoming bytes in one interval that count as an acknowledgement. More than any keep-alive. */
const minProgressBytes = 1_024;
/** The traffic on the shared connection that justifies a TLS handshake. */
const dialAfterBytes = 32 * 1024;
/** How long a transfer waits for a new connection, in addition to six round trips. */
const dialWaitMs = 1_000;
const maxIdleMs = 5_000;
/**
 * The delay before a dial after a failure. A busy process cannot read its load from QUIC for long,
 * so the first delay is short. It doubles with each failure in a row, and so stays near the time
 * for which TCP has been failing.
 */
const retryMs = { min: 100, max: 300_000 };
/** Limits that delay while the shared connection does not keep up with the traffic. */
const backlogRetryMs = 500;
/** How often a dial without a response starts again. The kernel would wait longer each time. */
const redialMs = 1_000;
/** A connection that has worked for this long ends a row of failures. */
const healthyMs = 2_000;
/** How long TCP may fail under load before a warning. */
const warnAfterMs = 3_000;

/** The member at the other end of a {@link BulkConnection}. */
export interface BulkMember {
  readonly address: string;
  /** The connection that has passed the handshake, and carries all other traffic. */
  readonly shared: Connection;
  /** The incarnation in that handshake: a random number that the peer chooses at each start. */
  readonly incarnation: number;
  /** Pings on the shared connection. */
  readonly ping: Ping;
  /** Returns false if the connection's certificate is revoked. */
  readonly admit: (connection: Connection) => boolean;
}

/**
 * A TCP connection for the bulk traffic to a member, beside the shared connection. QUIC needs a
 * system call for each datagram, which makes it several times as slow.
 *
 * It is dialed on demand, used once the member's process has acknowledged data on it, and closed
 * when idle. It has stalled if the acknowledgements stop while the member still responds on the
 * shared connection. A slow link keeps acknowledging, and a busy process responds on neither.
 */
export class BulkConnection {
  readonly #tcp: Transport;
  readonly #member: BulkMember;
  readonly #dependencies: LinkDependencies;
  /** Null unless the connection is ready for use. */
  #connection: Connection | null = null;
  /** The ID of the latest connection. */
  #id: Uint8Array = new Uint8Array(idBytes);
  /** Ends the current dial or connection. */
  #abort: AbortController | null = null;
  /** Resolves when transfers should stop waiting for the current dial. */
  #dialed: Promise<void> = Promise.resolve();
  #sharedBytes = 0;
  #transfers = 0;
  #idleMs = 0;
  #retries = 0;
  #retryAt = Number.NEGATIVE_INFINITY;
  #failedAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;
  /** The time of the first failure in this row and period of load. */
  #failingSince: number | null = null;
  #hasWarned = false;
  /** Whether calls are pending on the connection, which then does not close as idle. */
  hasCalls: (connection: Connection) => boolean = () => false;

  constructor(tcp: Transport, dependencies: LinkDependencies, member: BulkMember) {
    this.#tcp = tcp;
    this.#member = member;
    this.#dependencies = dependencies;
  }

  /** The connection, or null unless it is ready for use. Reading it starts no dial. */
  get current(): Connection | null {
    return this.#connection;
  }

  /** Returns the connection for a message of `bytes`, or null to use the shared one. */
  select(bytes: number): Connection | null {
    this.#idleMs = 0;
    if (this.#connection !== null) return this.#connection;
    this.#sharedBytes += bytes;
    if (this.#sharedBytes >= dialAfterBytes) this.#dial();
    return null;
  }

  /** Dials if needed. Resolves when the connection is ready, has failed or takes too long. */
  connect(): Promise<void> {
    this.#dial();
    return this.#dialed;
  }

  /**
   * Runs a transfer on this connection, or on the shared one if TCP does not work.
   * @param isRepeatable - Whether to run it again on the shared connection, if it fails with this
   *   error after TCP has failed. Default: never.
   */
  async use<T>(
    transfer: (connection: Connection) => Promise<T>,
    isRepeatable: (error: unknown) => boolean = () => false,
  ): Promise<T> {
    this.#transfers += 1;
    try {
      await this.connect();
      const connection = this.#connection;
      try {
        if (connection !== null) return await transfer(connection);
      } catch (error) {
        if (connection === this.#connection || !isRepeatable(error)) throw error;
      }
      return await transfer(this.#member.shared);
    } finally {
      this.#transfers -= 1;
      this.#idleMs = 0;
    }
  }

  /**
   * Returns a window for bulk traffic that has to use the shared connection. If waiting traffic
   * fills it again at once, TCP is needed, and is dialed however long it has been failing.
   * @param confirm - Default: a ping.
   */
  createWindow(
    onRoom: () => void,
    confirm: () => Promise<unknown> = () => new Promise(this.#member.ping),
  ): FallbackWindow {
    const window = new FallbackWindow(this.#dependencies.clock, {
      confirm,
      onRoom: () => {
        onRoom();
        if (window.isFull) this.#dial(Math.min(this.#retryAt, this.#failedAt + backlogRetryMs));
      },
    });
    return window;
  }

  /** Dials early if there is traffic, because the member has just reached this node over TCP. */
  skipDelay(): void {
    if (this.#sharedBytes >= dialAfterBytes) this.#dial(this.#failedAt + backlogRetryMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#end("the shared connection has closed");
  }

  #dial(notBefore: number = this.#retryAt): void {
    const { clock, scheduler } = this.#dependencies;
    if (this.#isClosed || this.#abort !== null || clock.now() < notBefore) return;
    // Under load, a dial follows as soon as the delay allows it.
    if (clock.now() > this.#retryAt + maxIdleMs) this.#failingSince = null;
    const abort = new AbortController();
    this.#abort = abort;
    this.#dialed = new Promise((resolve) => {
      const roundTripMs = this.#member.shared.stats().roundTripMs ?? 0;
      const timer = scheduler.setTimer(dialWaitMs + 6 * roundTripMs, resolve);
      this.#run(abort.signal, resolve).catch((error: unknown) => {
        if (!abort.signal.aborted) this.#fail(getErrorMessage(error));
        timer.cancel();
        resolve();
      });
    });
  }

  /** Dials, and reads acknowledgements. Rejects when the connection ends. */
  async #run(signal: AbortSignal, onReady: () => void): Promise<never> {
    const { address, shared, incarnation, admit, ping } = this.#member;
    const dialer = { transport: this.#tcp, scheduler: this.#dependencies.scheduler };
    const connection = await connectToPeer(dialer, address, signal, redialMs);
    const close = (): void => connection.close(0, getErrorMessage(signal.reason));
    if (signal.aborted) close();
    signal.addEventListener("abort", close);
    const { nodeId, cluster, name } = connection.peer;
    if (nodeId !== shared.peer.nodeId || cluster !== shared.peer.cluster || !admit(connection))
      throw new Error(`The certificate of ${name} at the member's address is not acceptable.`);
    const frames = new FrameStream(connection.openStream(bulkProtocol), paddingBytes);
    this.#id = this.#dependencies.random.bytes(idBytes);
    frames.write(Buffer.concat([this.#id], paddingBytes));
    let isAcknowledged = false;
    let isPinging = false;
    let pings = 0;
    let receivedBytes = 0;
    this.#idleMs = 0;
    const stop = repeat(this.#dependencies.scheduler, () => {
      this.#idleMs += intervalMs;
      if (this.#idleMs > maxIdleMs && this.#transfers === 0 && !this.hasCalls(connection))
        return this.#end("idle");
      frames.write(new Uint8Array(0));
      // On a slow link, the acknowledgements wait behind large responses.
      const { bytesReceived } = connection.stats();
      const isReceiving = bytesReceived - receivedBytes >= minProgressBytes;
      receivedBytes = bytesReceived;
      if (isAcknowledged || isReceiving) pings = 0;
      else if (pings >= maxPings) this.#fail("The member acknowledges nothing over TCP.");
      else if (!isPinging) {
        isPinging = true;
        ping((hasResponded) => {
          isPinging = false;
          if (hasResponded) pings += 1;
        });
      }
      isAcknowledged = false;
    });
    signal.addEventListener("abort", stop);
    const healthyAt = this.#dependencies.clock.now() + healthyMs;
    for (const expected = encodeIncarnation(incarnation); ;) {
      const frame = await frames.read();
      signal.throwIfAborted();
      if (frame === null || !expected.equals(frame))
        throw new Error("Another process has the member's address.");
      isAcknowledged = true;
      if (this.#dependencies.clock.now() >= healthyAt) this.#forgetFailures();
      this.#connection = connection;
      onReady();
    }
  }

  #fail(reason: string): void {
    const { clock, logger } = this.#dependencies;
    const delayMs = getBackoffMs(this.#retries, retryMs.min, retryMs.max);
    const fields = { peer: this.#member.shared.peer.nodeId, reason, retryMs: delayMs };
    this.#failedAt = clock.now();
    // The extra dials for a backlog neither lengthen the delay nor fill the log.
    if (this.#failedAt >= this.#retryAt) {
      logger.info(fields, "Bulk traffic to a peer cannot use TCP");
      this.#retryAt = this.#failedAt + delayMs;
      this.#retries++;
    }
    if (this.#connection !== null) this.#reportAbandoned();
    this.#end(reason);
    this.#failingSince ??= clock.now();
    if (clock.now() - this.#failingSince >= warnAfterMs) this.#warnOnce(fields);
  }

  #forgetFailures(): void {
    this.#retries = 0;
    this.#retryAt = Number.NEGATIVE_INFINITY;
    this.#failingSince = null;
    this.#hasWarned = false;
  }

  /** A member that has crashed also refuses TCP, so this warns only if it responds over QUIC. */
  #warnOnce(fields: Record<string, unknown>): void {
    this.#member.ping((hasResponded) => {
      if (!hasResponded || this.#hasWarned) return;
      this.#hasWarned = true;
      this.#dependencies.logger.warn(
        fields,
        "TCP to a peer keeps failing under load, and a busy process reads QUIC slowly; allow TCP between the members, or set transportOptions.socketThread to true on each",
      );
    });
  }

  /**
   * A path that loses packets also loses the close. The member would keep the connection's
   * transfers until its idle timeout, and their next attempts would wait for them. It is therefore
   * told on the shared connection.
   */
  #reportAbandoned(): void {
    try {
      const stream = this.#member.shared.openStream(bulkCloseProtocol);
      const frames = new FrameStream(stream, idBytes);
      frames.write(this.#id);
      frames.close();
    } catch (error) {
      this.#dependencies.logger.debug({ error }, "Cannot report a failed bulk connection");
    }
  }

  #end(reason: string): void {
    this.#abort?.abort(new Error(reason));
    this.#abort = null;
    this.#connection = null;
    this.#sharedBytes = 0;
  }
}

/** The bulk connections that other members have dialed. */
export class BulkAcceptor {
  readonly #connections = new Map<string, Connection>();

  /** Serves an incoming {@link bulkProtocol} stream until it ends. */
  async acknowledge(
    stream: Stream,
    connection: Connection,
    incarnation: number,
    scheduler: Scheduler,
  ): Promise<void> {
    const frames = new FrameStream(stream, paddingBytes);
    let acknowledgedBytes = 0;
    const acknowledge = (): void => {
      const { bytesReceived } = connection.stats();
      if (bytesReceived !== acknowledgedBytes) frames.write(encodeIncarnation(incarnation));
      acknowledgedBytes = bytesReceived;
    };
    const read = (): Promise<Uint8Array | null> => frames.read().catch(() => null);
    const padding = await read();
    if (padding !== null) {
      const key = toKey(connection, padding);
      this.#connections.set(key, connection);
      acknowledge();
      const stop = repeat(scheduler, acknowledge);
      while ((await read()) !== null);
      stop();
      this.#connections.delete(key);
    }
    connection.close(0, "the bulk stream has ended");
  }

  /** Serves an incoming {@link bulkCloseProtocol} stream. */
  async closeAbandoned(stream: Stream, shared: Connection): Promise<void> {
    const frames = new FrameStream(stream, idBytes);
    const id = await frames.read().catch(() => null);
    frames.close();
    if (id !== null) this.#connections.get(toKey(shared, id))?.close(0, "abandoned by its dialer");
  }
}

/** The key includes the node ID, so that a member can close only its own connections. */
function toKey({ peer }: Connection, frame: Uint8Array): string {
  return `${peer.nodeId}:${frame.subarray(0, idBytes).join()}`;
}

/** Calls `work` in every interval, until the returned function is called. */
function repeat(scheduler: Scheduler, work: () => void): () => void {
  const run = (): void => {
    timer = scheduler.setTimer(intervalMs, run);
    work();
  };
  let timer: Timer = scheduler.setTimer(intervalMs, run);
  return () => timer.cancel();
}

function encodeIncarnation(incarnation: number): Buffer {
  const bytes = Buffer.alloc(4);
  writeU32(bytes, 0, incarnation);
  return bytes;
}

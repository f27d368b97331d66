import { TransportError } from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  ConnectionStats,
  OpenStreamOptions,
  PeerIdentity,
  Stream,
} from "@octopii/interfaces";
import {
  type FramedStreamsOwner,
  StreamBacklog,
  truncateReason,
  validateApplicationCode,
} from "@octopii/transport-common";
import { type Endpoint, limitAttempts, type Wire } from "./endpoint.ts";
import { createCloseFrame, type Frame, FrameOrder, frameBytes } from "./frames.ts";
import { IdleMonitor } from "./idle-monitor.ts";
import { createMultiplexer, type Multiplexer } from "./multiplexer.ts";
import type { ConnectionLimits } from "./options.ts";

/** The weight of a new sample in the smoothed round-trip time (RFC 9002 §5.3). */
const sampleWeight = 1 / 8;
const resetReason = "The connection was reset.";

/** Constructor options of {@link MemoryConnection}. */
export interface ConnectionOptions {
  readonly endpoint: Endpoint;
  readonly wire: Wire;
  readonly peer: PeerIdentity;
  readonly peerHost: string;
  readonly remoteAddress: string;
  readonly limits: ConnectionLimits;
  /** True if this end called `connect()`. */
  readonly initiator: boolean;
  /** Called when the first packet of the peer arrives, before it is handled. */
  readonly onConfirmed: (connection: MemoryConnection) => void;
  readonly onClosed: (connection: MemoryConnection) => void;
}

/** One end of a connection between two endpoints. */
export class MemoryConnection implements Connection {
  readonly peer: PeerIdentity;
  readonly remoteAddress: string;
  readonly #closed = Promise.withResolvers<ConnectionClose>();
  readonly closed: Promise<ConnectionClose> = this.#closed.promise;
  readonly #backlog: StreamBacklog;
  readonly #options: ConnectionOptions;
  readonly #multiplexer: Multiplexer;
  readonly #order = new FrameOrder((frame) => {
    const problem = this.#handle(frame);
    // Both ends run this code, so a violation is a bug that must fail the test.
    if (problem !== null)
      throw new Error(`The in-memory transport violated its protocol: ${problem}.`);
  });
  readonly #idleMonitor: IdleMonitor;
  #remote: MemoryConnection | null = null;
  #confirmed = false;
  #isClosed = false;
  #turnDue = false;
  #dispatching = false;
  /** True during an event that will dispatch any callbacks queued now. */
  #inEvent = false;
  #received = 0;
  #roundTripMs: number | null = null;

  constructor(options: ConnectionOptions) {
    const { endpoint, limits } = options;
    this.#options = options;
    this.peer = options.peer;
    this.remoteAddress = options.remoteAddress;
    this.#backlog = new StreamBacklog(endpoint.scheduler, (callback) => this.#call(callback));
    const owner = MemoryConnection.#createStreamsOwner(this);
    this.#multiplexer = createMultiplexer(owner, options.initiator, limits, (packet, bytes) =>
      this.#sendPacket(packet, bytes),
    );
    const onTimeout = (): void =>
      this.#finish({ by: "timeout", code: 0, reason: "The idle timeout expired." }, true);
    this.#idleMonitor = new IdleMonitor(
      endpoint.scheduler,
      limits.own.idleTimeoutMs,
      () => this.#ping(),
      onTimeout,
    );
    this.#idleMonitor.start();
  }

  get onStream(): Connection["onStream"] {
    return this.#backlog.onStream;
  }

  set onStream(callback: Connection["onStream"]) {
    this.#backlog.onStream = callback;
  }

  /** Passes an accepted connection to the application. */
  announce(onConnection: (connection: Connection) => unknown): void {
    this.#backlog.waitFor(onConnection(this));
  }

  /** Links this end to the remote end. No frames are sent before this call. */
  bind(remote: MemoryConnection): void {
    this.#remote = remote;
    if (this.#options.initiator) this.#ping();
  }

  /**
   * Forgets the other end, once this one sends nothing more. Each end refers to its application,
   * which refers to its other connections, so one live process could keep every dead one in memory.
   */
  unbind(): void {
    this.#remote = null;
  }

  openStream(protocol: string, options: OpenStreamOptions = {}): Stream {
    if (this.#isClosed) {
      throw new TransportError(
        "OCTOPII_TRANSPORT_CLOSED",
        `The connection to ${this.peer.name} is closed. Open a new connection.`,
      );
    }
    return this.#multiplexer.streams.open(protocol, options.unidirectional ?? false);
  }

  close(code: number, reason: string): void {
    validateApplicationCode(code);
    if (this.#isClosed) return;
    const truncated = truncateReason(reason);
    this.sendClose(code, truncated);
    this.#finish({ by: "local", code, reason: truncated }, false);
  }

  stats(): ConnectionStats {
    // Only the initiator pings at the start, but both ends of a real connection have an estimate.
    const remoteRoundTripMs = this.#remote === null ? null : this.#remote.#roundTripMs;
    return {
      bytesSent: this.#multiplexer.sender.bytesSent,
      bytesReceived: this.#received,
      roundTripMs: this.#roundTripMs ?? remoteRoundTripMs,
      openStreams: this.#multiplexer.streams.openCount,
    };
  }

  /**
   * Drops the connection without notifying the peer, whose end stays open until its idle timeout.
   */
  drop(): void {
    this.#asEvent(() =>
      this.#finish(
        {
          by: "timeout",
          code: 0,
          reason: "The connection was dropped locally by an injected fault.",
        },
        true,
      ),
    );
  }

  /**
   * Aborts both directions of the stream that `choose` selects, as a transport does when it runs
   * out of resources. Returns false if there are no streams.
   */
  resetStream(choose: (count: number) => number, code: number): boolean {
    const streams = this.#multiplexer.table.all().filter((stream) => !stream.isFinished);
    const stream = streams.length === 0 ? undefined : streams[choose(streams.length)];
    if (stream === undefined) return false;
    stream.reset(code);
    stream.stop(code);
    return true;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The process that owns this end. */
  get endpoint(): Endpoint {
    return this.#options.endpoint;
  }

  /** Handles a packet from the peer, which has a size of `bytes`. */
  receive(frames: readonly Frame[], bytes: number): void {
    if (this.#isClosed) return;
    this.#idleMonitor.recordActivity();
    this.#received += bytes;
    this.#asEvent(() => {
      if (!this.#confirmed) this.#confirm(frames);
      for (const frame of frames) if (!this.#isClosed) this.#order.receive(frame);
      this.#dispatchCallbacks();
    });
  }

  /** Closes the peer's end, as a TCP reset does. */
  sendReset(): void {
    this.sendClose(0, resetReason);
  }

  /** Sends a close frame immediately, ahead of any queued frames. */
  sendClose(code: number, reason: string): void {
    this.#transmit([createCloseFrame(code, reason)], frameBytes, limitAttempts());
  }

  /** If the peer's first frame is a close, the connection is never reported to the listener. */
  #confirm(frames: readonly Frame[]): void {
    this.#confirmed = true;
    if (frames[0]?.kind !== "close") this.#options.onConfirmed(this);
  }

  /** Returns how `frame` violates the protocol, or null if it is valid. */
  #handle(frame: Frame): string | null {
    const { receiver } = this.#multiplexer;
    switch (frame.kind) {
      case "data": {
        const problem = receiver.dataBegins(frame.id, frame.bytes.length);
        if (problem === null) receiver.data(frame.id, frame.bytes);
        return problem;
      }
      case "open":
        return receiver.open(frame.id, frame.protocol);
      case "end":
        return receiver.end(frame.id);
      case "reset":
        return receiver.reset(frame.id, frame.code);
      case "stop":
        return receiver.stop(frame.id, frame.code);
      case "streamLimit":
        return receiver.streamLimit(frame.id, frame.limit);
      case "connectionLimit":
        return receiver.connectionLimit(frame.limit);
      case "streamCount":
        return receiver.streamCount(frame.bidirectional, frame.unidirectional);
      case "ping":
        this.#send({ ...frame, kind: "pong" });
        return null;
      case "pong":
        this.#measureRoundTrip(frame.sentAt);
        return null;
      case "close":
        this.#finish({ by: "remote", code: frame.code, reason: frame.reason }, true);
        return null;
    }
  }

  /**
   * The class does not implement this interface itself, because its published declaration must not
   * import the private `transport-common` package.
   */
  static #createStreamsOwner(connection: MemoryConnection): FramedStreamsOwner {
    return {
      context: { config: connection.#options.limits.own },
      remoteAddress: connection.remoteAddress,
      backlog: connection.#backlog,
      get isClosedLocally() {
        return connection.#isClosed;
      },
      get receiver() {
        return connection.#multiplexer.receiver;
      },
      wake: () => connection.#wake(),
      scheduleEvents() {
        if (!connection.#inEvent) connection.#wake();
      },
      call: (callback) => connection.#call(callback),
    };
  }

  #call(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.endpoint.scheduler.nextTurn(() => {
        throw error;
      });
    }
  }

  #ping(): void {
    this.#send({ kind: "ping", length: frameBytes, sentAt: this.endpoint.clock?.now() ?? null });
  }

  /** @param sentAt - The timestamp of a ping, which its pong has echoed. */
  #measureRoundTrip(sentAt: number | null): void {
    const { clock } = this.endpoint;
    if (clock === null || sentAt === null) return;
    const sample = Math.max(0, clock.now() - sentAt);
    const previous = this.#roundTripMs ?? sample;
    this.#roundTripMs = previous + (sample - previous) * sampleWeight;
  }

  #send(frame: Frame): void {
    if (this.#isClosed) return;
    this.#multiplexer.sender.push(frame);
    this.#wake();
  }

  /**
   * Schedules a turn. Deferring the work keeps callbacks out of the owner's calls, and batches
   * writes.
   */
  #wake(): void {
    if (this.#turnDue) return;
    this.#turnDue = true;
    this.#options.endpoint.scheduler.nextTurn(() => {
      this.#turnDue = false;
      this.#asEvent(() => {
        this.#dispatchCallbacks();
        this.#sendPackets();
        this.#dispatchCallbacks();
      });
    });
  }

  #asEvent(body: () => void): void {
    this.#inEvent = true;
    try {
      body();
    } finally {
      this.#inEvent = false;
    }
  }

  #dispatchCallbacks(): void {
    if (this.#dispatching) return;
    this.#dispatching = true;
    const { streams } = this.#multiplexer;
    while (streams.withPendingEvents.length > 0) streams.emitEvents();
    this.#dispatching = false;
  }

  #sendPackets(): void {
    if (this.#isClosed || this.#remote === null) return;
    const { initiator, wire, endpoint, peerHost } = this.#options;
    if (initiator && wire.refuses(endpoint, peerHost)) {
      this.sendReset();
      return this.#finish({ by: "error", code: 0, reason: resetReason }, true);
    }
    const { table, streams, sender } = this.#multiplexer;
    if (table.hasChanged) streams.openWaiting();
    sender.flush();
  }

  #sendPacket(packet: readonly Frame[], bytes: number): void {
    const { wire, endpoint, peerHost } = this.#options;
    const abandoned = (): boolean => this.#isClosed;
    const splitBytes = wire.getSplitBytes?.(endpoint, peerHost) ?? bytes;
    if (bytes <= splitBytes) return this.#transmit(packet, bytes, abandoned);
    for (const frame of packet) {
      const dataBytes = frame.kind === "data" ? frame.bytes.length : 0;
      this.#transmit([frame], frame.length + dataBytes, abandoned);
    }
  }

  #transmit(packet: readonly Frame[], bytes: number, abandoned: () => boolean): void {
    const remote = this.#remote;
    if (remote === null) return;
    for (const frame of packet) remote.#order.expect(frame);
    const { wire, endpoint, peerHost } = this.#options;
    const arrive = (): void => remote.endpoint.enter(() => remote.receive(packet, bytes));
    wire.send(endpoint, peerHost, arrive, abandoned, bytes);
  }

  /**
   * @param inEvent - True if no call by the owner is on the stack, so stream callbacks can run
   *   immediately.
   */
  #finish(close: ConnectionClose, inEvent: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#idleMonitor.stop();
    this.#multiplexer.streams.closeAll(close.code);
    this.unbind();
    this.#options.onClosed(this);
    this.#closed.resolve(close);
    if (inEvent) this.#dispatchCallbacks();
  }
}

import { TransportError } from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  ConnectionStats,
  OpenStreamOptions,
  PeerIdentity,
  Stream,
} from "@octopii/interfaces";
import { checkCode, checkProtocol } from "./codes.js";
import type { Endpoint, Wire } from "./endpoint.js";
import { limitAttempts } from "./endpoint.js";
import type { Frame } from "./frames.js";
import { IdleMonitor } from "./idle-monitor.js";
import type { MemoryStream } from "./memory-stream.js";
import type { ConnectionLimits } from "./options.js";
import { Outbox } from "./outbox.js";
import { RoundTripEstimator } from "./round-trip-estimator.js";
import { StreamTable } from "./stream-table.js";

/** Close reasons are truncated to this length, roughly what fits in a QUIC packet. */
const maxReasonChars = 1024;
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
  readonly closed: Promise<ConnectionClose>;
  onStream: ((stream: Stream) => void) | null = null;
  readonly #options: ConnectionOptions;
  readonly #streams: StreamTable;
  readonly #outbox: Outbox;
  readonly #idleMonitor: IdleMonitor;
  readonly #roundTrip: RoundTripEstimator;
  readonly #callbackQueue: MemoryStream[] = [];
  #settleClosed: (close: ConnectionClose) => void = () => undefined;
  #remote: MemoryConnection | null = null;
  #confirmed = false;
  #isClosed = false;
  #turnDue = false;
  #dispatching = false;
  /** True during an event that will dispatch any callbacks queued now. */
  #inEvent = false;
  #received = 0;
  #consumed = 0;
  #receiveLimit: number;

  constructor(options: ConnectionOptions) {
    const { endpoint, limits } = options;
    this.#options = options;
    this.peer = options.peer;
    this.remoteAddress = options.remoteAddress;
    this.closed = new Promise((resolve) => {
      this.#settleClosed = resolve;
    });
    this.#outbox = new Outbox(limits.peer.connectionWindowBytes);
    this.#receiveLimit = limits.own.connectionWindowBytes;
    this.#roundTrip = new RoundTripEstimator(endpoint.clock);
    this.#streams = new StreamTable(limits, this.#session(), options.initiator);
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

  /** Links this end to the remote end. No frames are sent before this call. */
  bind(remote: MemoryConnection): void {
    this.#remote = remote;
    if (this.#options.initiator) this.#ping();
  }

  openStream(protocol: string, options: OpenStreamOptions = {}): Stream {
    checkProtocol(protocol);
    if (this.#isClosed) {
      throw new TransportError(
        "OCTOPII_TRANSPORT_CLOSED",
        `The connection to ${this.peer.name} is closed. Open a new connection.`,
      );
    }
    return this.#streams.open({ protocol, unidirectional: options.unidirectional ?? false });
  }

  close(code: number, reason: string): void {
    checkCode(code);
    if (this.#isClosed) return;
    const truncated = reason.slice(0, maxReasonChars);
    this.sendClose(code, truncated);
    this.#finish({ by: "local", code, reason: truncated }, false);
  }

  stats(): ConnectionStats {
    return {
      bytesSent: this.#outbox.bytesSent,
      bytesReceived: this.#received,
      roundTripMs: this.#roundTrip.smoothedMs,
      openStreams: this.#isClosed ? 0 : this.#streams.size,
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
    const streams = this.#isClosed ? [] : this.#streams.all();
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

  /** Handles a packet from the peer. */
  receive(frames: readonly Frame[]): void {
    if (this.#isClosed) return;
    this.#idleMonitor.recordActivity();
    this.#asEvent(() => {
      if (!this.#confirmed) this.#confirm(frames);
      for (const frame of frames) if (!this.#isClosed) this.#handle(frame);
      this.#dispatchCallbacks();
    });
  }

  /** Closes the peer's end, as a TCP reset does. */
  sendReset(): void {
    this.sendClose(0, resetReason);
  }

  /** Sends a close frame immediately, bypassing the outbox. */
  sendClose(code: number, reason: string): void {
    this.#transmit([{ kind: "close", code, reason }], limitAttempts());
  }

  /** If the peer's first frame is a close, the connection is never reported to the listener. */
  #confirm(frames: readonly Frame[]): void {
    this.#confirmed = true;
    if (frames[0]?.kind !== "close") this.#options.onConfirmed(this);
  }

  #handle(frame: Frame): void {
    switch (frame.kind) {
      case "stream": {
        this.#received += frame.bytes?.length ?? 0;
        const stream = this.#streams.forFrame(frame.id, frame.opening);
        if (stream === null) return this.#consume(frame.bytes?.length ?? 0);
        stream.receive(frame);
        return this.#queueCallbacks(stream);
      }
      case "streamLimit":
        return this.#streams.find(frame.id)?.receiveLimit(frame.limit);
      case "connectionLimit":
        this.#outbox.grow(frame.limit);
        return this.#wake();
      case "streamCount":
        return this.#streams.raise(frame.limit);
      case "stop":
        return this.#streams.stop(frame.id, frame.code);
      case "endReceived":
        return this.#streams.find(frame.id)?.receiveEndReceived();
      case "ping":
        return this.#send({ kind: "pong", sentAt: frame.sentAt });
      case "pong":
        return this.#roundTrip.addSample(frame.sentAt);
      case "close":
        return this.#finish({ by: "remote", code: frame.code, reason: frame.reason }, true);
    }
  }

  #session(): ConstructorParameters<typeof StreamTable>[1] {
    return {
      queue: (stream) => {
        this.#outbox.enqueue(stream);
        this.#wake();
      },
      notify: (stream) => this.#queueCallbacks(stream),
      control: (frame) => this.#send(frame),
      consumed: (bytes) => this.#consume(bytes),
      remove: (stream) => {
        this.#streams.remove(stream);
        // The peer may be waiting for the stream credit that this frees.
        if (!stream.local) this.#wake();
      },
      accept: (stream) => {
        // After a close, new streams are neither delivered nor rejected.
        if (this.#isClosed) return true;
        if (this.onStream === null) return false;
        this.onStream(stream);
        return true;
      },
    };
  }

  #consume(bytes: number): void {
    this.#consumed += bytes;
    const window = this.#options.limits.own.connectionWindowBytes;
    if ((this.#receiveLimit - this.#consumed) * 2 > window) return;
    this.#receiveLimit = this.#consumed + window;
    this.#send({ kind: "connectionLimit", limit: this.#receiveLimit });
  }

  #ping(): void {
    this.#send({ kind: "ping", sentAt: this.#roundTrip.getTimestamp() });
  }

  #send(frame: Frame): void {
    if (this.#isClosed) return;
    this.#outbox.put(frame);
    this.#wake();
  }

  #queueCallbacks(stream: MemoryStream): void {
    if (!stream.callbacksQueued) {
      stream.callbacksQueued = true;
      this.#callbackQueue.push(stream);
    }
    if (!this.#inEvent) this.#wake();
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
    try {
      for (
        let stream = this.#callbackQueue.shift();
        stream !== undefined;
        stream = this.#callbackQueue.shift()
      ) {
        stream.callbacksQueued = false;
        stream.dispatchCallbacks();
      }
    } finally {
      this.#dispatching = false;
    }
  }

  #sendPackets(): void {
    if (this.#isClosed || this.#remote === null) return;
    const { initiator, wire, endpoint, peerHost } = this.#options;
    if (initiator && wire.refuses(endpoint, peerHost)) {
      this.sendReset();
      return this.#finish({ by: "error", code: 0, reason: resetReason }, true);
    }
    const limit = this.#streams.creditDue();
    if (limit !== null) this.#outbox.put({ kind: "streamCount", limit });
    for (
      let packet = this.#outbox.nextPacket();
      packet !== null;
      packet = this.#outbox.nextPacket()
    ) {
      this.#transmit(packet, () => this.#isClosed);
    }
  }

  #transmit(packet: readonly Frame[], abandoned: () => boolean): void {
    const remote = this.#remote;
    if (remote === null) return;
    const arrive = (): void => remote.endpoint.enter(() => remote.receive(packet));
    this.#options.wire.send(
      this.#options.endpoint,
      this.#options.peerHost,
      arrive,
      abandoned,
      estimateSize(packet),
    );
  }

  /**
   * @param inEvent - True if no call by the owner is on the stack, so stream callbacks can run
   *   immediately.
   */
  #finish(close: ConnectionClose, inEvent: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#idleMonitor.stop();
    this.#outbox.clear();
    for (const stream of this.#streams.all()) stream.lose(close.code);
    this.#options.onClosed(this);
    this.#settleClosed(close);
    if (inEvent) this.#dispatchCallbacks();
  }
}

/** The approximate size of a frame, excluding stream data. */
const frameOverheadBytes = 24;

function estimateSize(packet: readonly Frame[]): number {
  let bytes = 0;
  for (const frame of packet)
    bytes += frameOverheadBytes + (frame.kind === "stream" ? (frame.bytes?.length ?? 0) : 0);
  return bytes;
}

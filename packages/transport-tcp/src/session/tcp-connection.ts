import { TransportError } from "@octopii/common";
import type { ConnectionClose, ConnectionStats, Timer } from "@octopii/interfaces";
import {
  BaseConnection,
  type ConnectionOwner,
  closes,
  createDialError,
  FramedStreams,
  type FramedStreamsOwner,
  FramedStreamTable,
  FrameReceiver,
  FrameSender,
  noHello,
  toRemoteClose,
  transportCodes,
  truncateReason,
} from "@octopii/transport-common";
import type { TlsFailure, TlsSocket } from "../dependencies.ts";
import type { TcpTransportConfig } from "../options.ts";
import { encodeClose, encodeHello, encodePong, frameFormat, type Hello } from "../wire/frame.ts";
import { FrameReader, type FrameReaderOwner } from "../wire/frame-reader.ts";
import { KeepAlive } from "./keep-alive.ts";

/** The operations that a connection calls on its transport. */
export interface TcpConnectionOwner extends ConnectionOwner<TcpTransportConfig> {
  /** Both sides have accepted each other. */
  onOpened(connection: TcpConnection): void;
  /** The connection is closed for the application. `failure` is set if the socket caused it. */
  onClosed(connection: TcpConnection, close: ConnectionClose, failure: TlsFailure | null): void;
  /** The socket is closed too. */
  onSocketClosed(connection: TcpConnection): void;
}

/** How long a closing connection waits for the peer's FIN, so that its last frames are not lost. */
const lingerMs = 1_000;
/**
 * Bounds the control frames queued for a peer that does not read. A correct peer never reaches this
 * limit, because everything that causes control frames is bounded.
 */
const maxControlBytes = 4 * 1024 * 1024;
/** The most rounds of calling the application and sending in one run. The rest waits a turn. */
const maxRounds = 8;

/**
 * Drives one TLS socket from the handshake to the final frame.
 *
 * A completed TLS handshake does not mean that either side accepts the other: the socket only
 * reports a bad certificate, and `#onSecure` rejects it. A side that accepts its peer sends a hello
 * frame and enters `confirming`. It becomes `open` on the peer's hello, so the application never
 * sees a connection that either side has rejected.
 */
export class TcpConnection
  extends BaseConnection<TcpTransportConfig>
  implements FramedStreamsOwner, FrameReaderOwner
{
  readonly transportName = "tcp";
  readonly receiver: FrameReceiver<Uint8Array>;
  readonly #socket: TlsSocket;
  readonly #owner: TcpConnectionOwner;
  readonly #table: FramedStreamTable;
  protected readonly streams: FramedStreams<Uint8Array>;
  readonly #sender: FrameSender<Uint8Array>;
  readonly #reader: FrameReader;
  readonly #keepAlive: KeepAlive;
  /** The handshake timeout, and later the linger timeout. */
  #timer: Timer | null = null;
  #bytesReceived = 0;
  /** `due`: `#run` is running or queued as a microtask. `deferred`: it waits for the next turn. */
  #runState: "idle" | "due" | "deferred" = "idle";
  /** Whether there may be something to send. */
  #hasOutput = false;
  #isFlushDue = false;

  constructor(socket: TlsSocket, accepted: boolean, owner: TcpConnectionOwner) {
    super(owner, accepted, socket.remoteAddress);
    const { config, scheduler } = owner.context;
    this.#socket = socket;
    this.#owner = owner;
    const table = new FramedStreamTable(accepted, config.maxIncomingStreams);
    const sender = new FrameSender(socket, frameFormat, config.maxFrameBytes, (stream, isLast) =>
      this.streams.onSent(stream, isLast),
    );
    this.#table = table;
    this.#sender = sender;
    this.streams = new FramedStreams(this, table, sender);
    this.#keepAlive = new KeepAlive(owner.context, {
      push: (frame) => this.#push(frame),
      onTimeout: () => this.closeWith(closes.idleTimeout),
      onInterval: () => this.enforceTrust(),
    });
    this.receiver = new FrameReceiver(this, { table, sender, streams: this.streams }, config);
    this.#reader = new FrameReader(this.receiver, this);
    socket.onSecure = (problem) => this.#guard(() => this.#onSecure(problem));
    socket.onData = this.#onData;
    socket.onDrain = () => {
      sender.isBlocked = false;
      this.wake();
    };
    socket.onClose = (failure) => this.#guard(() => this.#onSocketClose(failure));
    // A dial has its own timeout, which includes the handshake.
    if (accepted)
      this.#timer = scheduler.setTimer(config.handshakeTimeoutMs, () =>
        this.closeWith(closes.handshakeTimeout),
      );
  }

  /** Whether the peer has sent nothing yet. */
  get isSilent(): boolean {
    return this.#socket.isSilent;
  }

  stats(): ConnectionStats {
    return {
      bytesSent: this.#sender.bytesSent,
      bytesReceived: this.#bytesReceived,
      roundTripMs: this.#keepAlive.roundTripMs,
      openStreams: this.streams.openCount,
    };
  }

  closeWith(close: ConnectionClose): void {
    if (this.isClosingOrClosed) return;
    // A close frame needs a completed TLS handshake. A peer whose identity is rejected has one,
    // although the state is still `handshake`, so it can receive the reason.
    const canSendClose =
      this.state !== "handshake" || close.code === transportCodes.identityRejected;
    this.state = "closing";
    this.pendingClose = close;
    this.streams.closeAll(close.code);
    if (canSendClose) {
      this.#sender.push(encodeClose(close.code, close.reason));
      this.#linger();
    } else this.#socket.destroy();
    this.wake();
  }

  /** Drops a connection that has not opened, without sending a close frame. */
  evict(): void {
    if (this.isHandshaking)
      this.#destroy({
        by: "local",
        code: transportCodes.idleTimeout,
        reason: "evicted by a newer handshake",
      });
    else this.#socket.destroy();
  }

  override failProtocol(problem: string): void {
    if (!this.isClosingOrClosed) super.failProtocol(problem);
  }

  // Socket events

  #onSecure(problem: string | null): void {
    if (this.state !== "handshake" || !this.authenticate(problem, () => this.#socket.peerChain()))
      return;
    const { config } = this.context;
    this.#push(encodeHello({ ...config, streams: config.maxIncomingStreams }));
  }

  readonly #onData = (bytes: Uint8Array): void => {
    this.#bytesReceived += bytes.length;
    if (this.state !== "open" && this.state !== "confirming") return;
    this.#keepAlive.hasActivity = true;
    if (this.#runState === "idle") this.#runState = "due";
    try {
      const problem = this.#reader.push(bytes);
      if (problem !== null) this.failProtocol(problem);
      if (this.#sender.controlBytes > maxControlBytes)
        this.failProtocol("the peer sends frames but does not read");
    } catch (error) {
      this.#onInternalError(error);
    }
    this.#run();
    if (this.#isFlushDue || !this.#reader.hasPartialData) return;
    // On a slow link, a stream's reader must see progress before the frame is complete.
    this.#isFlushDue = true;
    this.context.scheduler.nextTurn(() => {
      this.#isFlushDue = false;
      if (!this.isClosingOrClosed) this.#guard(() => this.#reader.flush());
    });
  };

  #onSocketClose(failure: TlsFailure | null): void {
    this.#timer?.cancel();
    if (this.state !== "closed") {
      // Deliver the data that has already arrived, because nothing else will.
      this.#reader.flush();
      this.streams.emitEvents();
      const close = this.pendingClose ?? toSocketClose(failure);
      this.#finish(close, this.pendingClose === null ? failure : null);
    }
    this.#owner.onSocketClosed(this);
  }

  #guard(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#onInternalError(error);
    }
  }

  /** Confines an internal error to this connection, so that a peer can never crash the process. */
  #onInternalError(error: unknown): void {
    this.context.logger.error(
      { remote: this.remoteAddress, error },
      "Connection failed with an internal error",
    );
    if (this.state !== "closed")
      this.#destroy({
        by: "error",
        code: transportCodes.failure,
        reason: "internal transport error",
      });
  }

  /** Calls the application for pending events, and sends everything that was written so far. */
  readonly #run = (): void => {
    if (this.#runState !== "due") return;
    const streams = this.streams;
    try {
      for (let round = 0; round < maxRounds && this.state !== "closed"; round += 1) {
        if (streams.withPendingEvents.length > 0) streams.emitEvents();
        if (this.#hasOutput) this.#send();
        if (this.#hasOutput || streams.withPendingEvents.length > 0) continue;
        this.#runState = "idle";
        return;
      }
      if (this.state !== "closed") this.#defer();
    } catch (error) {
      this.#runState = "idle";
      this.#onInternalError(error);
    }
  };

  #defer(): void {
    this.#runState = "deferred";
    this.context.scheduler.nextTurn(() => {
      this.#runState = "due";
      this.#run();
    });
  }

  #send(): void {
    this.#hasOutput = false;
    if (this.state === "open" && this.#table.hasChanged) this.streams.openWaiting();
    // Discard anything that the application has written since the peer closed.
    if (this.state === "closing" && this.pendingClose !== null)
      this.streams.closeAll(this.pendingClose.code);
    const isFlushed = this.#sender.flush();
    if (this.state !== "closing" || !isFlushed) return;
    const close = this.pendingClose ?? toSocketClose(null);
    this.#socket.end();
    this.#finish(close, null);
  }

  // FramedStreamsOwner

  wake(): void {
    this.#hasOutput = true;
    if (this.#runState === "idle") this.scheduleEvents();
  }

  scheduleEvents(): void {
    if (this.state === "closed") this.context.scheduler.nextTurn(() => this.streams.emitEvents());
    else if (this.#runState === "idle") {
      this.#runState = "due";
      queueMicrotask(this.#run);
    }
  }

  get isClosedLocally(): boolean {
    return this.pendingClose?.by === "local";
  }

  // FrameReaderOwner

  /** The peer's first frame means that it accepts this side. */
  onHello(hello: Hello): string | null {
    const problem = this.receiver.hello(hello);
    if (problem !== null) return problem;
    this.#timer?.cancel();
    this.#timer = null;
    this.state = "open";
    // A dialer receives the connection through a promise, so it has not set `onStream` yet. Streams
    // that arrived together with the hello would find no callback, so events wait for the next
    // turn.
    if (!this.accepted) this.#defer();
    this.#keepAlive.start();
    this.#owner.onOpened(this);
    return null;
  }

  onPing(token: Uint8Array): string | null {
    if (this.state === "confirming") return noHello;
    this.#push(encodePong(token));
    return null;
  }

  onPong(token: Uint8Array): void {
    this.#keepAlive.onPong(token);
  }

  onRemoteClose(code: number, reason: string): void {
    this.state = "closing";
    this.pendingClose = toRemoteClose(code, truncateReason(reason));
    // The streams are closed later, in `#send`, so that data sent before the close is delivered
    // first.
    this.#linger();
    this.wake();
  }

  #push(frame: Uint8Array): void {
    this.#sender.push(frame);
    this.wake();
  }

  /** Allows a limited time for sending the close frame and for the peer to end its side. */
  #linger(): void {
    this.#keepAlive.stop();
    this.#timer?.cancel();
    this.#timer = this.context.scheduler.setTimer(lingerMs, () => this.#socket.destroy());
  }

  #destroy(close: ConnectionClose): void {
    this.state = "closing";
    this.pendingClose = close;
    this.#socket.destroy();
  }

  #finish(close: ConnectionClose, failure: TlsFailure | null): void {
    this.#keepAlive.stop();
    this.streams.closeAll(close.code);
    this.state = "closed";
    this.streams.emitEvents();
    this.#owner.onClosed(this, close, failure);
    this.resolveClosed(close);
  }
}

/** Describes a connection whose socket closed without a close frame. */
function toSocketClose(failure: TlsFailure | null): ConnectionClose {
  const code = failure?.isIdentityRejected
    ? transportCodes.identityRejected
    : transportCodes.connectionLost;
  const reason = failure?.message ?? "the peer ended the connection without a close frame";
  return { by: "error", code, reason };
}

/**
 * Creates the error for a dial whose connection closed before it opened.
 * @param failure - the socket's error, if that was the cause.
 */
export function toDialError(
  address: string,
  close: ConnectionClose,
  failure: TlsFailure | null,
): Error {
  if (failure === null) return createDialError(address, close);
  const options = { cause: failure.cause, details: { address } };
  if (unreachable.includes(failure.code)) {
    const message = `Cannot connect to ${address}: ${failure.message}. Check that an Octopii node or server is listening there and that the host is reachable.`;
    return new TransportError("OCTOPII_TRANSPORT_CONNECT_REFUSED", message, options);
  }
  if (failure.code !== "ETIMEDOUT") return createDialError(address, close, failure.cause);
  const message = `Connecting to ${address} timed out (ETIMEDOUT).`;
  return new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, options);
}

const unreachable = [
  "ECONNREFUSED",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EADDRNOTAVAIL",
  "EHOSTDOWN",
  "EACCES",
  "EPERM",
  "EINVAL",
  // A custom transport resolves its own host names and socket paths.
  "ENOTFOUND",
  "ENOENT",
];

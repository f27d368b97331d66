import { BaseStream, type StreamError, type StreamOwner } from "@octopii/transport-common";
import { abortMark, encodePreamble, endMark } from "../wire/preamble.ts";

/** The operations that a QUIC stream calls on its connection. */
export interface QuicStreamOwner extends StreamOwner {
  /** Queues a reset or stop message for the control stream. */
  queueAbort(stream: QuicStream, type: "reset" | "stop", code: number): void;
  /**
   * Reads from the engine, or returns null if no data is available. Reports the end of the stream
   * through the stream's `receive…` methods.
   */
  receive(stream: QuicStream): Uint8Array | null;
  /** Queues a pause message for the control stream. */
  queuePause(stream: QuicStream, isPaused: boolean): void;
  /** Releases the stream if nothing remains to be done for it. */
  removeIfDone(stream: QuicStream): void;
}

const endMarkBytes = Uint8Array.of(endMark);
const abortMarkBytes = Uint8Array.of(abortMark);

/** The smallest stream window. Fewer unread bytes never pause the peer. */
const pauseAtBytes = 16 * 1024;

/**
 * A QUIC stream. Received data stays in the engine while the application keeps reading.
 *
 * Unread data in the engine uses up the connection's window, so one stream that is not read could
 * block all others. `StreamReceiver.bufferIdleStreams` therefore moves its data into this object.
 * The engine then grants the peer more credit, so a pause message on the control stream provides
 * the back-pressure until the application has read the buffer.
 *
 * Each direction ends with a "mark" byte, which `endMark` in `wire/preamble.ts` explains.
 */
export class QuicStream extends BaseStream<QuicStreamOwner> {
  /** The start of an incoming preamble. Null once the preamble is complete. */
  partialPreamble: Uint8Array | null = null;
  /** The peer has paused the sending direction. */
  isPaused = false;
  /** The application has called `read` since the receiver last looked for idle streams. */
  wasRead = false;
  /** The size of `#buffered`. */
  bufferedBytes = 0;
  /** Data that was taken from the engine with the preamble, or while the stream was idle. */
  readonly #buffered: Uint8Array[] = [];
  #isEndBuffered = false;
  #hasPausedPeer = false;

  /**
   * Creates a local stream with its preamble queued.
   * @throws RangeError if the protocol name is invalid.
   */
  static createOutgoing(
    owner: QuicStreamOwner,
    protocol: string,
    unidirectional: boolean,
  ): QuicStream {
    const stream = new QuicStream(owner, protocol, { send: true, receive: !unidirectional });
    stream.queue.push(encodePreamble(protocol));
    return stream;
  }

  /** Whether the queue ends with the end or abort mark, so no more data will follow. */
  get isQueueFinal(): boolean {
    return this.sendState !== "open";
  }

  /** Whether the application has stopped reading but the peer has not finished sending. */
  get isDiscarding(): boolean {
    return this.isReceiveClosed && !this.isWireReceiveDone;
  }

  /** Whether data or the end of the stream arrived together with the preamble. */
  get hasBufferedInput(): boolean {
    return this.bufferedBytes > 0 || this.ended;
  }

  read(): Uint8Array | null {
    this.wasRead = true;
    const chunk = this.#buffered.shift();
    this.bufferedBytes -= chunk?.length ?? 0;
    if (this.bufferedBytes === 0 && !this.isReceiveClosed) {
      if (this.#isEndBuffered) this.receiveEnd();
      else this.#pausePeer(false);
    }
    if (chunk !== undefined) return chunk;
    // A reset has two parts: the abort mark on this stream, and its code on the control stream.
    // After the mark, the engine may have freed the stream, and a read would look like a protocol
    // violation. `isWireReceiveDone` prevents that read while the code is still in transit.
    const bytes = this.isReceiveClosed || this.isWireReceiveDone ? null : this.owner.receive(this);
    if (bytes === null) {
      this.wantsReadable = true;
      this.isReadablePending = false;
    }
    return bytes;
  }

  override end(unexpected?: unknown): void {
    const wasOpen = this.sendState === "open";
    super.end(unexpected);
    if (wasOpen) this.queue.push(endMarkBytes);
  }

  abortSend(code: number): void {
    if (this.sendState === "closed") return;
    this.owner.queueAbort(this, "reset", code);
    this.#sendAbortMark({ by: "local", code });
  }

  abortReceive(code: number): void {
    if (this.isReceiveClosed) return;
    this.owner.queueAbort(this, "stop", code);
    this.closeReceive({ by: "local", code });
  }

  /** Completes the preamble of an incoming stream. `rest` is the data that arrived with it. */
  accept(protocol: string, rest: Uint8Array | null, isLast: boolean): void {
    this.protocol = protocol;
    this.partialPreamble = null;
    this.isInBacklog = true;
    if (rest !== null) this.buffer(rest);
    if (!isLast) return;
    this.bufferEnd();
    if (rest === null) this.closeReceive(null);
  }

  /** Keeps data for a later `read`, and pauses the peer until the application has read it all. */
  buffer(bytes: Uint8Array): void {
    this.#buffered.push(bytes);
    this.bufferedBytes += bytes.length;
    if (this.bufferedBytes >= pauseAtBytes) this.#pausePeer(true);
  }

  /** Handles an end mark that the application sees only after the buffered data. */
  bufferEnd(): void {
    this.#isEndBuffered = true;
    this.isWireReceiveDone = true;
  }

  #pausePeer(isPaused: boolean): void {
    if (this.#hasPausedPeer === isPaused || this.isWireReceiveDone) return;
    this.#hasPausedPeer = isPaused;
    this.owner.queuePause(this, isPaused);
  }

  /** Handles a pause message. It never holds back the abort mark. */
  receivePause(isPaused: boolean): void {
    if (this.sendState === "closed") return;
    this.isPaused = isPaused;
    if (!isPaused) this.owner.markSendable(this);
  }

  /** Called when the engine has accepted the final mark. */
  onMarkSent(): void {
    this.isWireSendDone = true;
    if (this.sendState === "ending") this.closeSend(null);
    this.owner.removeIfDone(this);
  }

  /** Handles a stop message: the peer has stopped reading. */
  receiveStop(code: number): void {
    if (this.sendState !== "closed") this.#sendAbortMark({ by: "stopped", code });
  }

  /** Handles the end mark. Called just before the last data is returned to the application. */
  receiveEnd(): void {
    this.isWireReceiveDone = true;
    this.closeReceive(null);
    this.owner.removeIfDone(this);
  }

  /** Handles the abort mark, or either mark on a discarded stream. The code arrives separately. */
  receiveAbort(): void {
    this.isWireReceiveDone = true;
    this.owner.removeIfDone(this);
  }

  /** Handles a reset message. Unread data is discarded. */
  receiveReset(code: number): void {
    if (!this.isReceiveClosed) {
      this.resetCode = code;
      // Notify the application even if it has not read the earlier data.
      this.wantsReadable = true;
      this.isReadablePending = true;
      this.closeReceive({ by: "reset", code });
      this.owner.scheduleEvents(this);
    }
    this.owner.removeIfDone(this);
  }

  /** Schedules {@link emitReadable} for the connection's next turn. */
  scheduleReadable(): void {
    this.isReadablePending = true;
    this.owner.scheduleEvents(this);
  }

  /** Calls `onReadable`, unless the application has yet to finish reading after the last call. */
  emitReadable(): void {
    if (this.wantsReadable) this.callOnReadable();
  }

  /** Emits the events that were deferred, for example because their callback was not set. */
  emitPendingEvents(): void {
    if (this.isReadablePending) this.emitReadable();
    if (this.isClosePending) this.emitClose();
  }

  protected discardUnread(): void {
    this.#buffered.length = 0;
    this.bufferedBytes = 0;
  }

  #sendAbortMark(error: StreamError): void {
    this.isPaused = false;
    this.queue.clear();
    this.queue.push(abortMarkBytes);
    this.closeSend(error);
    this.owner.markSendable(this);
  }
}

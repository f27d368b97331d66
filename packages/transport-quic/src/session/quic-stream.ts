import { BaseStream, type StreamError, type StreamOwner } from "@octopii/transport-common";
import { abortMark, encodePreamble, endMark } from "../wire/preamble.js";

/** The operations that a QUIC stream calls on its connection. */
export interface QuicStreamOwner extends StreamOwner {
  /** Queues a reset or stop message for the control stream. */
  queueAbort(stream: QuicStream, direction: "send" | "receive", code: number): void;
  /**
   * Reads from the engine, or returns null if no data is available. Reports the end of the stream
   * through the stream's `receive…` methods.
   */
  receive(stream: QuicStream): Uint8Array | null;
  /** Releases the stream if nothing remains to be done for it. */
  removeIfDone(stream: QuicStream): void;
}

const endMarkBytes = Uint8Array.of(endMark);
const abortMarkBytes = Uint8Array.of(abortMark);

/** A QUIC stream. Received data stays in the engine until the application reads it. */
export class QuicStream extends BaseStream<QuicStreamOwner> {
  /** The start of an incoming preamble. Null once the preamble is complete. */
  partialPreamble: Uint8Array | null = null;
  /** Data that was read from the engine together with the preamble. */
  #firstChunk: Uint8Array | null = null;
  #firstChunkIsLast = false;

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
    return this.#firstChunk !== null || this.ended;
  }

  read(): Uint8Array | null {
    const firstChunk = this.#firstChunk;
    if (firstChunk !== null) {
      this.#firstChunk = null;
      if (this.#firstChunkIsLast) this.receiveEnd();
      return firstChunk;
    }
    // The abort mark can arrive before the reset code. By then the engine may have freed the
    // stream.
    const bytes = this.isReceiveClosed || this.isWireReceiveDone ? null : this.owner.receive(this);
    if (bytes === null) {
      this.wantsReadable = true;
      this.isReadablePending = false;
    }
    return bytes;
  }

  override end(): void {
    if (this.sendState === "open") this.queue.push(endMarkBytes);
    super.end();
  }

  abortSend(code: number): void {
    if (this.sendState === "closed") return;
    this.owner.queueAbort(this, "send", code);
    this.#sendAbortMark({ by: "local", code });
  }

  abortReceive(code: number): void {
    if (this.isReceiveClosed) return;
    this.owner.queueAbort(this, "receive", code);
    this.closeReceive({ by: "local", code });
  }

  /** Completes the preamble of an incoming stream. `rest` is the data that arrived with it. */
  accept(protocol: string, rest: Uint8Array | null, isLast: boolean): void {
    this.protocol = protocol;
    this.partialPreamble = null;
    this.#firstChunk = rest;
    this.#firstChunkIsLast = isLast;
    if (!isLast) return;
    this.isWireReceiveDone = true;
    if (rest === null) this.closeReceive(null);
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
    this.#firstChunk = null;
  }

  #sendAbortMark(error: StreamError): void {
    this.queue.clear();
    this.queue.push(abortMarkBytes);
    this.closeSend(error);
    this.owner.markSendable(this);
  }
}

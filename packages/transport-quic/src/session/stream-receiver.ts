import { concatBytes } from "@octopii/common";
import { transportCodes } from "@octopii/transport-common";
import { engineNone } from "../dependencies.ts";
import { ControlDecoder, type ControlMessage } from "../wire/control.ts";
import { abortMark, decodePreamble, endMark, maxPreambleBytes } from "../wire/preamble.ts";
import type { QuicStream } from "./quic-stream.ts";
import { ReceiveBuffer } from "./receive-buffer.ts";
import type { RenewingEngine } from "./renewing-engine.ts";
import type { StreamSender } from "./stream-sender.ts";
import type { PeerAbort, StreamTable } from "./stream-table.ts";

/** The operations that the receiver calls on its connection. */
export interface ReceiverOwner {
  /** Creates a stream that the peer has opened. */
  createIncoming(unidirectional: boolean): QuicStream;
  /** Passes a stream whose preamble is complete to the application, or rejects it. */
  deliver(stream: QuicStream): void;
  readonly sender: StreamSender;
  /** Schedules `bufferIdleStreams` if the engine holds unread data. */
  watchUnread(): void;
  /** Closes the connection because the peer violated the protocol. */
  failProtocol(problem: string): void;
  /** Becomes false when the connection starts closing, which must end all processing. */
  readonly isOpen: boolean;
}

/** Up to this many streams, polling each one is cheaper than listing the readable ones. */
const maxPolledStreams = 64;
/** Enough for a preamble and the small message that often follows it. */
const firstReadBytes = 2 * 1024;

const missingMark = "a stream ended without an end mark";
const unexpectedAbort = "a stream was aborted outside the control stream";
const empty = new Uint8Array(0);

/** Shared by all connections, which is safe because the contents never outlive a call. */
const scratch = new Uint8Array(64 * 1024);
const firstRead = scratch.subarray(0, firstReadBytes);
const shared = new ReceiveBuffer();

/** Reads a connection's streams from the engine and notifies the application. */
export class StreamReceiver {
  /** The peer has sent its first control message, which means that it accepts this side. */
  isConfirmed = false;
  readonly #engine: RenewingEngine;
  readonly #table: StreamTable;
  readonly #owner: ReceiverOwner;
  readonly #control = new ControlDecoder();

  constructor(engine: RenewingEngine, table: StreamTable, owner: ReceiverOwner) {
    this.#engine = engine;
    this.#table = table;
    this.#owner = owner;
  }

  /** Processes only the control stream. */
  processControl(): void {
    while (this.#engine.streamReadable(this.#table.controlIn)) {
      const length = this.#engine.streamReceive(this.#table.controlIn, scratch);
      if (length < 0 || this.#engine.finished)
        return this.#owner.failProtocol("the peer closed the control stream");
      const problem = this.#control.push(scratch.subarray(0, length), (message) =>
        this.#onControl(message),
      );
      if (problem !== null) return this.#owner.failProtocol(problem);
    }
  }

  #onControl(message: ControlMessage): void {
    this.isConfirmed = true;
    if (message.type === "credit")
      return this.#table.addCredit(message.bidirectional, message.unidirectional);
    const stream = this.#table.get(message.streamId);
    if (message.type === "pause") return stream?.receivePause(message.isPaused);
    const abort = { [message.type]: message.code };
    if (stream === undefined) this.#table.recordEarlyAbort(message.streamId, abort);
    else this.#applyAbort(stream, abort);
  }

  #applyAbort(stream: QuicStream, { stop, reset }: PeerAbort): void {
    if (stop !== undefined) this.#owner.sender.stopStream(stream, stop);
    if (reset === undefined) return;
    // A stream reaches the application once its preamble, which names its protocol, is complete.
    const wasDelivered = stream.partialPreamble === null;
    stream.receiveReset(reset);
    // The application will never see this stream, so close the other direction too.
    if (!wasDelivered) stream.abortSend(reset);
  }

  /** Processes all readable streams and calls the application. */
  process(): void {
    if (!this.#engine.isReadable()) return;
    this.processControl();
    if (this.#table.size <= maxPolledStreams) {
      this.#pollKnown();
      if (!this.#owner.isOpen || !this.#engine.isReadable()) return;
      this.#pollNew();
    }
    // Any remaining data is either unread by the application or on a stream that arrived out of
    // order.
    if (!this.#owner.isOpen || !this.#engine.isReadable()) return;
    this.#scan();
    this.#owner.watchUnread();
  }

  /**
   * Moves the data of streams that were not read since the last call out of the engine, until
   * `maxBytes` are buffered. After its first credit, the engine's connection window may be as small
   * as 48 KiB whatever the configuration, so one unread stream could fill it.
   * @param includesActive - Whether to move the data of streams that are being read as well.
   */
  bufferIdleStreams(maxBytes: number, includesActive = false): void {
    let room = maxBytes;
    for (const stream of this.#table.values()) room -= stream.bufferedBytes;
    for (const id of this.#engine.readableStreams()) {
      const stream = this.#table.get(id);
      if (stream === undefined || stream.isDiscarding || stream.partialPreamble !== null) continue;
      if (includesActive) stream.wasRead = false;
      while (!stream.wasRead && !stream.isWireReceiveDone && room > 0) {
        const bytes = this.receive(stream, true);
        if (bytes === null) break;
        stream.buffer(bytes);
        room -= bytes.length;
      }
      // `process` notifies the application only of data in the engine. Data that arrived since its
      // last run has just left the engine, so the reader would wait forever without this event.
      if (!stream.wasRead) stream.scheduleReadable();
      stream.wasRead = false;
      if (!this.#owner.isOpen) return;
    }
  }

  /** Reads the next data of a stream, for the application or else for the stream's buffer. */
  receive(stream: QuicStream, isForBuffer = false): Uint8Array | null {
    // A local stream has no ID until the peer's stream limit lets it open.
    if (stream.id < 0) return null;
    const length = this.#engine.streamReceive(stream.id, shared.room());
    if (!this.#engine.finished) {
      if (length > 0) return shared.take(length);
      // The only lower value is `engineGone`, which a correct peer never causes.
      if (length < engineNone) this.#owner.failProtocol(unexpectedAbort);
      return null;
    }
    // The last byte of a stream is not data. This "mark" distinguishes a normal end from a reset.
    const mark = shared.room()[length - 1];
    if (mark === endMark) {
      const bytes = length > 1 ? shared.take(length - 1) : null;
      if (isForBuffer) stream.bufferEnd();
      else stream.receiveEnd();
      return bytes;
    }
    if (mark === abortMark) stream.receiveAbort();
    else this.#owner.failProtocol(missingMark);
    return null;
  }

  #pollKnown(): void {
    for (const stream of this.#table.values()) {
      if (stream.isWireReceiveDone || !this.#engine.streamReadable(stream.id)) continue;
      this.#onReadable(stream);
      if (!this.#owner.isOpen) return;
    }
  }

  #pollNew(): void {
    for (const unidirectional of [false, true]) {
      for (;;) {
        const id = this.#table.nextIncoming(unidirectional);
        if (!this.#engine.streamReadable(id)) break;
        this.#accept(id);
        if (!this.#owner.isOpen) return;
      }
    }
    for (const id of this.#table.skippedIncoming()) {
      if (this.#engine.streamReadable(id)) this.#accept(id);
      if (!this.#owner.isOpen) return;
    }
  }

  #scan(): void {
    for (const id of this.#engine.readableStreams()) {
      const stream = this.#table.get(id);
      if (stream !== undefined) this.#onReadable(stream);
      else if (this.#table.isNew(id)) this.#accept(id);
      if (!this.#owner.isOpen) return;
    }
  }

  #onReadable(stream: QuicStream): void {
    if (stream.isDiscarding) this.#discard(stream);
    else if (stream.partialPreamble !== null) this.#readPreamble(stream);
    else stream.emitReadable();
  }

  /** Discards data on a stopped stream, to keep the window open and to detect the stream's end. */
  #discard(stream: QuicStream): void {
    for (;;) {
      const length = this.#engine.streamReceive(stream.id, scratch);
      if (length === engineNone) return;
      if (length < 0) return this.#owner.failProtocol(unexpectedAbort);
      if (this.#engine.finished) return stream.receiveAbort();
    }
  }

  #accept(id: number): void {
    // Bit 1 of a stream ID means unidirectional (RFC 9000 §2.1).
    const stream = this.#owner.createIncoming((id & 2) !== 0);
    if (!this.#table.admit(id, stream)) {
      // The stream is not in the table, so it would otherwise count as open indefinitely.
      stream.closeWithConnection(transportCodes.protocolViolation);
      this.#owner.failProtocol("the peer exceeded its stream limit");
      return;
    }
    stream.partialPreamble = empty;
    const early = this.#table.takeEarlyAbort(id);
    if (early !== undefined) this.#applyAbort(stream, early);
    this.#onReadable(stream);
  }

  #readPreamble(stream: QuicStream): void {
    const before = stream.partialPreamble ?? empty;
    const length = this.#engine.streamReceive(stream.id, firstRead);
    if (length === engineNone) return;
    const { finished } = this.#engine;
    const mark = finished ? firstRead[length - 1] : undefined;
    if (length < 0 || (finished && mark !== endMark && mark !== abortMark))
      return this.#owner.failProtocol(length < 0 ? unexpectedAbort : missingMark);
    if (mark === abortMark) {
      // The peer reset the stream immediately, so it is not delivered. The code arrives separately.
      stream.receiveAbort();
      return;
    }
    const fresh = firstRead.subarray(0, finished ? length - 1 : length);
    const bytes = before.length === 0 ? fresh : concatBytes([before, fresh]);
    const result = decodePreamble(bytes.subarray(0, maxPreambleBytes));
    if (result.kind === "invalid") this.#owner.failProtocol(result.problem);
    else if (result.kind === "complete") {
      stream.accept(
        result.protocol,
        bytes.length > result.length ? bytes.slice(result.length) : null,
        finished,
      );
      this.#owner.deliver(stream);
      if (stream.hasBufferedInput || this.#engine.streamReadable(stream.id)) stream.emitReadable();
    } else if (finished) this.#owner.failProtocol("a stream ended within its preamble");
    else stream.partialPreamble = bytes.slice();
  }
}

import {
  BaseStream,
  type StreamDirections,
  type StreamError,
  type StreamOwner,
} from "../base-stream.ts";
import { ReceiveQueue } from "./receive-queue.ts";

/** The operations that a stream calls on its connection. */
export interface FramedStreamOwner extends StreamOwner {
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  sendReset(stream: FramedStream, code: number): void;
  sendStop(stream: FramedStream, code: number): void;
  /** Data was read or discarded, so the peer may be due more credit. */
  onConsumed(stream: FramedStream, bytes: number): void;
  /** Passes an incoming stream to the application, or rejects it. */
  deliver(stream: FramedStream): void;
}

/**
 * A multiplexed stream. Its methods only record events, which `emitEvents` delivers later.
 */
export class FramedStream extends BaseStream<FramedStreamOwner> {
  readonly received: ReceiveQueue;
  /** The bytes sent so far, and the total that the peer allows. */
  sent = 0;
  sendLimit = 0;
  /** The stream is in the connection's list of streams with pending events. */
  isScheduled = false;
  /** The code of a stop that waits for the stream to get an ID, or -1. */
  pendingStopCode = -1;
  #isDeliveryPending = false;
  #isDrainPending = false;

  constructor(owner: FramedStreamOwner, protocol: string, directions: StreamDirections) {
    super(owner, protocol, directions);
    this.received = new ReceiveQueue(owner.streamWindowBytes);
  }

  /** Whether an end frame must follow the queued data. */
  get isEnding(): boolean {
    return this.sendState === "ending";
  }

  /** Whether more data can arrive and the application still wants it. */
  get isReading(): boolean {
    return !this.isReceiveClosed && !this.isWireReceiveDone;
  }

  read(): Uint8Array | null {
    if (this.isReceiveClosed) return null;
    const bytes = this.received.shift();
    if (bytes === null) {
      this.wantsReadable = true;
      this.isReadablePending = false;
      return null;
    }
    this.owner.onConsumed(this, bytes.length);
    if (this.isWireReceiveDone && this.received.isEmpty) this.closeReceive(null);
    return bytes;
  }

  widenWindow(bytes: number): void {
    const { streamWindowBytes, connectionWindowBytes } = this.owner;
    // One unread stream must leave the others their half of the connection's window.
    const allowed = Math.min(Math.floor(bytes), Math.floor(connectionWindowBytes / 2) - 1);
    this.received.windowBytes = Math.max(allowed, streamWindowBytes);
  }

  abortSend(code: number): void {
    this.#sendReset({ by: "local", code });
  }

  abortReceive(code: number): void {
    if (this.isReceiveClosed) return;
    this.closeReceive({ by: "local", code });
    this.owner.sendStop(this, code);
  }

  receiveData(bytes: Uint8Array): void {
    this.received.push(bytes);
    this.#scheduleReadable();
  }

  receiveEnd(): void {
    this.isWireReceiveDone = true;
    if (this.isReceiveClosed || !this.received.isEmpty) return;
    this.closeReceive(null);
    this.#scheduleReadable();
  }

  receiveReset(code: number): void {
    this.isWireReceiveDone = true;
    if (this.isReceiveClosed) return;
    this.resetCode = code;
    // Notify the application even if it has not read the earlier data.
    this.wantsReadable = true;
    this.#scheduleReadable();
    this.closeReceive({ by: "reset", code });
  }

  receiveStop(code: number): void {
    if (this.sendState === "closed") return;
    this.#sendReset({ by: "stopped", code });
    if (this.needsDrain) this.#scheduleDrain();
  }

  /** Called when queued data, and with `isLast` also the end frame, has been sent. */
  onSent(isLast: boolean): void {
    if (isLast) {
      this.isWireSendDone = true;
      this.closeSend(null);
    }
    if (this.needsDrain && this.queue.bytes <= this.owner.sendBufferBytes / 2)
      this.#scheduleDrain();
  }

  /** Schedules the delivery of an incoming stream to `onStream`. */
  scheduleDelivery(): void {
    this.#isDeliveryPending = true;
    this.isInBacklog = true;
    this.owner.scheduleEvents(this);
  }

  scheduleClose(): void {
    this.isClosePending = true;
    this.owner.scheduleEvents(this);
  }

  /** Calls the application for all pending events. */
  emitEvents(): void {
    if (this.#isDeliveryPending) {
      this.#isDeliveryPending = false;
      this.owner.deliver(this);
    }
    if (this.isReadablePending) this.callOnReadable();
    if (this.#isDrainPending) this.emitDrain();
    this.#isDrainPending = false;
    if (this.isClosePending) this.emitClose();
  }

  protected discardUnread(): void {
    const dropped = this.received.clear();
    if (dropped > 0) this.owner.onConsumed(this, dropped);
  }

  #sendReset(error: StreamError): void {
    if (this.sendState === "closed") return;
    this.queue.clear();
    this.closeSend(error);
    this.owner.sendReset(this, error.code);
  }

  #scheduleReadable(): void {
    if (!this.wantsReadable) return;
    this.isReadablePending = true;
    this.owner.scheduleEvents(this);
  }

  #scheduleDrain(): void {
    this.needsDrain = false;
    this.#isDrainPending = true;
    this.owner.scheduleEvents(this);
  }
}

import { BaseConnectionStreams, type StreamsOwner } from "../base-connection-streams.ts";
import { validateProtocolName } from "../base-stream.ts";
import { BaseStreamTable, getStreamKind } from "../base-stream-table.ts";
import type { FrameSender, SizedFrame } from "./frame-sender.ts";
import { FramedStream, type FramedStreamOwner } from "./framed-stream.ts";

/** The operations that the streams of a multiplexed connection call on it. */
export interface FramedStreamsOwner extends StreamsOwner {
  /** This side closed the connection, so no more streams are delivered. */
  readonly isClosedLocally: boolean;
  /** Requests a call of `emitEvents`. */
  scheduleEvents(): void;
  readonly receiver: {
    /** The initial send limit of each stream, from the peer's hello. */
    readonly peerStreamWindow: number;
    /** Data of a stream was read or discarded. */
    onConsumed(stream: FramedStream, bytes: number): void;
  };
}

/** Opens and closes the streams of one connection, and runs their callbacks. */
export class FramedStreams<Frame extends SizedFrame>
  extends BaseConnectionStreams<FramedStreamsOwner, FramedStreamTable>
  implements FramedStreamOwner
{
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  withPendingEvents: FramedStream[] = [];
  readonly #sender: FrameSender<Frame>;

  constructor(owner: FramedStreamsOwner, table: FramedStreamTable, sender: FrameSender<Frame>) {
    super(owner, table);
    this.#sender = sender;
    this.streamWindowBytes = owner.context.config.streamWindowBytes;
    this.connectionWindowBytes = owner.context.config.connectionWindowBytes;
  }

  /**
   * Opens a local stream.
   * @throws `LIMIT_EXCEEDED`, or a RangeError if the protocol name is invalid.
   */
  open(protocol: string, unidirectional: boolean): FramedStream {
    validateProtocolName(protocol);
    this.checkWaitingLimit(unidirectional);
    const stream = new FramedStream(this, protocol, { send: true, receive: !unidirectional });
    this.table.enqueue(stream, unidirectional);
    this.openCount += 1;
    // If there is credit, queue the open frame now so that it precedes the stream's other frames.
    this.openWaiting();
    this.owner.wake();
    return stream;
  }

  /** Adds a stream that the peer opened within its credit. */
  createIncoming(id: number, protocol: string): void {
    const stream = new FramedStream(this, protocol, {
      send: getStreamKind(id) === 0,
      receive: true,
    });
    stream.sendLimit = this.owner.receiver.peerStreamWindow;
    this.table.addIncoming(id, stream);
    this.openCount += 1;
    stream.scheduleDelivery();
    // The stream may have used up enough of the peer's credit for more to be due.
    this.owner.wake();
  }

  /**
   * Sends new stream credit if it is due, and opens the waiting streams that the peer's credit
   * covers.
   */
  openWaiting(): void {
    const { format } = this.#sender;
    const credit = this.table.nextCredit();
    if (credit !== null)
      this.#push(format.streamCount(credit.bidirectional, credit.unidirectional));
    this.table.openWaiting((stream) => {
      stream.sendLimit = this.owner.receiver.peerStreamWindow;
      this.#sender.push(format.open(stream.id, stream.protocol));
      if (stream.pendingStopCode >= 0)
        this.#sender.push(format.stop(stream.id, stream.pendingStopCode));
      this.#sender.markSendable(stream);
    });
  }

  /** Called when data of a stream, and with `isLast` also its end, has been sent. */
  onSent(stream: FramedStream, isLast: boolean): void {
    stream.onSent(isLast);
    if (isLast) this.removeIfDone(stream);
  }

  /** Releases a stream if nothing remains to be done for it, which may free credit for the peer. */
  removeIfDone(stream: FramedStream): void {
    if (this.table.removeIfDone(stream)) this.owner.wake();
  }

  override closeAll(code: number): void {
    super.closeAll(code);
    this.#sender.clear();
  }

  /** Calls the application. Events that its callbacks cause are left for the next call. */
  emitEvents(): void {
    const streams = this.withPendingEvents;
    this.withPendingEvents = [];
    for (const stream of streams) {
      stream.isScheduled = false;
      stream.emitEvents();
    }
  }

  #push(frame: Frame): void {
    this.#sender.push(frame);
    this.owner.wake();
  }

  // FramedStreamOwner

  override deliver(stream: FramedStream): void {
    if (!this.owner.isClosedLocally) super.deliver(stream);
  }

  markSendable(stream: FramedStream): void {
    this.#sender.markSendable(stream);
    this.owner.wake();
  }

  scheduleEvents(stream: FramedStream): void {
    if (stream.isScheduled) return;
    stream.isScheduled = true;
    this.withPendingEvents.push(stream);
    this.owner.scheduleEvents();
  }

  sendReset(stream: FramedStream, code: number): void {
    if (stream.id >= 0) {
      stream.isWireSendDone = true;
      this.#push(this.#sender.format.reset(stream.id, code));
      this.removeIfDone(stream);
    } else if (this.table.dequeue(stream)) stream.closeUnopened(code);
  }

  sendStop(stream: FramedStream, code: number): void {
    if (stream.id < 0) stream.pendingStopCode = code;
    else if (!stream.isWireReceiveDone) this.#push(this.#sender.format.stop(stream.id, code));
  }

  onConsumed(stream: FramedStream, bytes: number): void {
    this.owner.receiver.onConsumed(stream, bytes);
    if (this.#sender.controlBytes > 0) this.owner.wake();
  }

  onFinished(stream: FramedStream): void {
    this.openCount -= 1;
    this.removeIfDone(stream);
    stream.scheduleClose();
  }
}

/** The stream table of a multiplexed connection. The peer's streams must arrive in order. */
export class FramedStreamTable extends BaseStreamTable<FramedStream> {
  constructor(accepted: boolean, maxIncoming: number) {
    // The hello frame announces the initial credit.
    super(accepted, maxIncoming, { announced: maxIncoming, reserved: 0 });
  }

  /** Whether `id` is the peer's next stream of its kind and is within the peer's credit. */
  mayOpen(id: number): boolean {
    if (this.isLocal(id)) return false;
    const { next, announced } = this.incoming[getStreamKind(id)];
    return this.toSequence(id) === next && next < announced;
  }

  /** Whether either side has ever opened a stream with this ID. */
  wasOpened(id: number): boolean {
    const side = this.isLocal(id) ? this.outgoing : this.incoming;
    return this.toSequence(id) < side[getStreamKind(id)].next;
  }
}

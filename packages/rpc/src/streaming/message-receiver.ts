import { copyToOwnBuffer, minFreedBytes, RecentBytes, readU32 } from "@octopii/common";
import type { Codec } from "../codecs/codec.ts";
import { createCreditFrame, type OutgoingFrame } from "../frames/frame-encoder.ts";
import { frameCostBytes, lengthBytes, streamWindowBytes } from "../frames/frame-format.ts";
import { FastStart } from "./fast-start.ts";
import type { WindowPool } from "./window-pool.ts";

/** Connects a {@link MessageReceiver} to its call. */
export interface ReceiverLink {
  readonly callId: number;
  readonly frames: { readonly windows: WindowPool; send(frame: OutgoingFrame): void };
  /** Only a server counts unread messages against a memory budget. */
  readonly server?: {
    /** Reports a change of the buffered bytes. */
    hold(bytes: number): void;
    /** Whether it runs many calls. */
    isCrowded(): boolean;
  };
  /** Ends the call because a message could not be decoded, and returns the reader's error. */
  onUndecodable(cause: unknown): Error;
}

/** A received frame with unread messages. */
interface UnreadFrame {
  readonly isBatch: boolean;
  readonly bytes: Uint8Array;
  /** Null if the frame cannot grow the window. */
  readonly arrivedAt: number | null;
  offset: number;
}

type Result<Message> = IteratorResult<Message, undefined>;

const done: Result<never> = Object.freeze({ done: true, value: undefined });

/** Credit is returned in steps of at least this size. */
const creditStepBytes = streamWindowBytes / 4;
/**
 * The step of a crowded server when a call has nothing left to read. A caller counts unreturned
 * credit as unread, so many idle calls would otherwise use up its `UploadBudget`.
 */
const idleCreditStepBytes = 4_096;
/** A stream that is fast enough to grow its window has larger frames, so others are not timed. */
const minTimedBytes = 4_096;

/**
 * Buffers the messages of one direction of a streaming call, and grants credit as they are read.
 * Messages are decoded on demand, so the buffer holds only the bytes that were charged. The
 * buffer of a message of at least `minFreedBytes` holds no other message, so it may be freed.
 */
export class MessageReceiver<Message> implements AsyncIterableIterator<Message> {
  /** The part of the buffered bytes that the growth of the window does not cover. */
  chargedBytes = 0;
  /** The size of the buffered frames, plus `frameCostBytes` for each. */
  #heldBytes = 0;
  /** How far the window exceeds `streamWindowBytes`. */
  #grownBytes = 0;
  #recent: RecentBytes | null = null;
  readonly #start: FastStart;
  readonly #link: ReceiverLink;
  readonly #codec: Codec<Message>;
  readonly #frames: UnreadFrame[] = [];
  readonly #readers: ((result: Promise<Result<Message>>) => void)[] = [];
  /** The bytes that the peer may still send. Its last frame may overdraw them (see `Duplex`). */
  #credit = streamWindowBytes;
  /** The credit that is due to the peer. */
  #consumed = 0;
  #isEnded = false;
  /** The state of {@link reportDemand} for the peer's next frame. */
  #demand: "unrequested" | "requested" | "reported" = "unrequested";
  /** Thrown once, after the buffered messages. */
  #failure: { readonly error: unknown } | null = null;

  constructor(link: ReceiverLink, codec: Codec<Message>) {
    this.#link = link;
    this.#codec = codec;
    this.#start = new FastStart(link.frames.windows.now());
  }

  /** Buffers the body of a valid frame. Returns false if the peer had no credit for it. */
  push(isBatch: boolean, body: Uint8Array, isGrowable: boolean): boolean {
    if (this.#credit <= 0) return false;
    this.#credit -= body.length + frameCostBytes;
    this.#demand = "unrequested";
    if (this.#isEnded) return true;
    // A small view would keep a whole chunk of the transport alive, although only its own length
    // counts against the limits. Such a body is copied.
    const isWasteful = body.buffer.byteLength > 2 * body.length + frameCostBytes;
    const isTimed = isGrowable && (body.length >= minTimedBytes || this.#grownBytes > 0);
    const arrivedAt = isTimed ? this.#link.frames.windows.now() : null;
    this.#frames.push({ isBatch, bytes: isWasteful ? body.slice() : body, arrivedAt, offset: 0 });
    this.#hold(body.length + frameCostBytes);
    this.#serveReaders();
    return true;
  }

  /**
   * Sends a CREDIT of 0 bytes as soon as the next frame would not be buffered: a reader waits for
   * it, or it would be discarded. Repeated requests for one frame get one reply, so a flood of them
   * cannot fill the write queue.
   */
  reportDemand(): void {
    if (this.#demand === "reported") return;
    this.#demand = "requested";
    if (this.#readers.length === 0 && !this.#isEnded) return;
    this.#demand = "reported";
    if (this.#consumed > 0) this.#returnCredit();
    this.#sendCredit(0);
  }

  /** Ends the iteration after the buffered messages, with `failure` if given. */
  end(failure: { readonly error: unknown } | null = null): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#failure = failure;
    this.#hold(0);
    this.#serveReaders();
  }

  /** Discards the buffered messages and ends the iteration, with `failure` if given. */
  discard(failure: { readonly error: unknown } | null): void {
    // The stream may already have ended normally, and `end` would then ignore `failure`. A reader
    // whose unread messages are discarded would take the truncated stream for a complete one.
    // Clearing the flag lets `end` replace the earlier result.
    if (this.#frames.length > 0 || failure === null) this.#isEnded = false;
    this.#frames.length = 0;
    this.#hold(-this.#heldBytes);
    this.end(failure);
  }

  next(): Promise<Result<Message>> {
    const frame = this.#frames[0];
    if (frame !== undefined) return this.#read(frame);
    if (!this.#isEnded) return this.#waitForMessage();
    const failure = this.#failure;
    this.#failure = null;
    return failure === null ? Promise.resolve(done) : Promise.reject(failure.error);
  }

  return(): Promise<Result<Message>> {
    this.discard(null);
    if (this.#demand === "requested") this.reportDemand();
    return Promise.resolve(done);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #waitForMessage(): Promise<Result<Message>> {
    const result = new Promise<Result<Message>>((resolve) => this.#readers.push(resolve));
    if (this.#demand === "requested") this.reportDemand();
    return result;
  }

  #read(frame: UnreadFrame): Promise<Result<Message>> {
    const { bytes, isBatch, offset } = frame;
    const start = isBatch ? offset + lengthBytes : 0;
    const length = isBatch ? readU32(bytes, offset) : bytes.length;
    frame.offset = start + length;
    if (frame.offset === bytes.length) this.#release(frame);
    try {
      const view = bytes.subarray(start, start + length);
      // Only another implementation would put a large message in a batch.
      const isShared = isBatch && length >= minFreedBytes;
      const value = this.#codec.decode(isShared ? copyToOwnBuffer(view) : view);
      return Promise.resolve({ done: false, value });
    } catch (cause) {
      this.discard(null);
      return Promise.reject(this.#link.onUndecodable(cause));
    }
  }

  #release({ bytes, arrivedAt }: UnreadFrame): void {
    const cost = bytes.length + frameCostBytes;
    this.#frames.shift();
    if (arrivedAt !== null && !this.#isEnded) this.#resizeWindow(cost, arrivedAt);
    this.#hold(-cost);
    this.#consumed += cost;
    // A caller that has sent its last message still needs the credit for its `UploadBudget`.
    if (this.#isEnded && this.#link.server === undefined) return;
    const isIdle = this.#frames.length === 0 && this.#link.server?.isCrowded();
    const stepBytes = Math.max(creditStepBytes, this.#grownBytes >> 4);
    if (this.#consumed >= (isIdle ? idleCreditStepBytes : stepBytes)) this.#returnCredit();
  }

  /**
   * Sizes the window after a frame was read. The frame counts from its arrival, so that a reader
   * that is slow, or that empties the buffer after a pause, does not pass for a fast link.
   */
  #resizeWindow(cost: number, arrivedAt: number): void {
    const { windows } = this.#link.frames;
    const now = windows.now();
    const since = windows.transport.getHorizonStart(now);
    this.#recent ??= new RecentBytes();
    const estimate = this.#start.add(cost, arrivedAt, now, now - since);
    const needed = Math.max(estimate, this.#recent.add(cost, arrivedAt, since));
    // Rounding down ignores the few bytes by which a sender overdraws its credit.
    const wanted = needed - (needed % creditStepBytes) - streamWindowBytes;
    // The window shrinks by withholding credit, but by at most half in each round trip.
    const before = this.#grownBytes;
    this.#grownBytes = windows.resize(before, Math.max(0, wanted, before - (cost >> 1)));
    this.#consumed += this.#grownBytes - before;
    // The transport's own window would follow only a round trip later.
    if (estimate > 0) windows.transport.expect(streamWindowBytes + this.#grownBytes);
  }

  #returnCredit(): void {
    this.#credit += this.#consumed;
    this.#sendCredit(this.#consumed);
    this.#consumed = 0;
  }

  #sendCredit(bytes: number): void {
    this.#link.frames.send(createCreditFrame(this.#link.callId, bytes));
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    // Nothing more is buffered after the end, so the pool needs to cover only what is unread.
    if (this.#isEnded && this.#grownBytes > this.#heldBytes)
      this.#grownBytes = this.#link.frames.windows.resize(this.#grownBytes, this.#heldBytes);
    const chargedBytes = Math.max(0, this.#heldBytes - this.#grownBytes);
    this.#link.server?.hold(chargedBytes - this.chargedBytes);
    this.chargedBytes = chargedBytes;
  }

  #serveReaders(): void {
    while (this.#readers.length > 0 && (this.#frames.length > 0 || this.#isEnded))
      this.#readers.shift()?.(this.next());
  }
}

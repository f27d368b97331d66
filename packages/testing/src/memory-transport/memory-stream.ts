import type { Stream, StreamClose } from "@octopii/interfaces";
import { checkCode, streamRejectedCode } from "./codes.js";
import type { Frame, StreamFrame, StreamOpening } from "./frames.js";
import type { ConnectionLimits } from "./options.js";
import { ReceiveSide } from "./receive-side.js";
import { SendSide } from "./send-side.js";

/** The maximum number of bytes that a stream sends per round-robin turn. */
const quantumBytes = 16 * 1024;

/** The part of a connection that its streams use. */
export interface StreamSession {
  /** Schedules the stream for sending. */
  readonly queue: (stream: MemoryStream) => void;
  /** Schedules the stream's pending callbacks. */
  readonly notify: (stream: MemoryStream) => void;
  readonly control: (frame: Frame) => void;
  /** Frees `bytes` of the connection's flow control window. */
  readonly consumed: (bytes: number) => void;
  /** Removes a stream whose two directions have both finished. */
  readonly remove: (stream: MemoryStream) => void;
  /** Delivers an incoming stream to `onStream`. Returns false if `onStream` is null. */
  readonly accept: (stream: MemoryStream) => boolean;
}

/**
 * One end of a stream. Its methods only change state and queue callbacks; the connection dispatches
 * them later.
 */
export class MemoryStream implements Stream {
  readonly opening: StreamOpening;
  readonly local: boolean;
  /** Negative until the peer grants credit for the stream. */
  id: number;
  /** True while the stream is in the connection's send queue. */
  queued = false;
  /** True while the stream is in the connection's callback queue. */
  callbacksQueued = false;
  onDrain: (() => void) | null = null;
  onReadable: (() => void) | null = null;
  onClose: ((close: StreamClose) => void) | null = null;
  readonly #session: StreamSession;
  readonly #send: SendSide;
  readonly #receive: ReceiveSide;
  #nextSequence = 0;
  #resetDue: number | null = null;
  #stopDue: number | null = null;
  #error: StreamClose["error"] = null;
  #resetCode: number | null = null;
  #offerDue = false;
  #readableDue = false;
  #drainDue = false;
  #closeDue = false;
  #removed = false;

  constructor(
    session: StreamSession,
    id: number,
    local: boolean,
    opening: StreamOpening,
    limits: ConnectionLimits,
  ) {
    this.#session = session;
    this.id = id;
    this.local = local;
    this.opening = opening;
    const { own, peer } = limits;
    this.#send = new SendSide(
      local || !opening.unidirectional,
      peer.streamWindowBytes,
      own.sendBufferBytes,
    );
    this.#receive = new ReceiveSide(!local || !opening.unidirectional, own.streamWindowBytes);
    this.#offerDue = !local;
  }

  get protocol(): string {
    return this.opening.protocol;
  }

  get ended(): boolean {
    return this.#receive.finished;
  }

  get resetCode(): number | null {
    return this.#resetCode;
  }

  /** True if the stream has a frame to send, provided that the connection's window has room. */
  get wantsToSend(): boolean {
    if (this.#resetDue !== null) return true;
    if (this.#send.isDone) return false;
    return (this.#nextSequence === 0 && this.local) || this.#send.sendable > 0 || this.#send.endDue;
  }

  write(bytes: Uint8Array): boolean {
    const more = this.#send.push(bytes);
    this.#session.queue(this);
    return more;
  }

  read(): Uint8Array | null {
    const chunk = this.#receive.read();
    if (chunk === null) return null;
    this.#session.consumed(chunk.length);
    const limit = this.#receive.creditDue();
    if (limit !== null) this.#session.control({ kind: "streamLimit", id: this.id, limit });
    if (this.#receive.finished) this.#closeIfDone();
    return chunk;
  }

  end(): void {
    if (this.#send.state !== "open") return;
    this.#send.state = "ending";
    this.#session.queue(this);
  }

  reset(code: number): void {
    checkCode(code);
    if (this.#send.isDone) return;
    this.#send.abort("reset", { by: "local", code });
    this.#resetDue = code;
    this.#error ??= { by: "local", code };
    this.#session.queue(this);
    this.#closeIfDone();
  }

  stop(code: number): void {
    checkCode(code);
    if (this.#receive.isDone) return;
    this.#session.consumed(this.#receive.abort("stopped"));
    this.#error ??= { by: "local", code };
    if (this.id >= 0) this.#session.control({ kind: "stop", id: this.id, code });
    else this.#stopDue = code;
    this.#closeIfDone();
  }

  /** Assigns the stream's ID once the peer has granted credit for it. */
  announce(id: number): void {
    this.id = id;
    this.#session.queue(this);
    if (this.#stopDue !== null) this.#session.control({ kind: "stop", id, code: this.#stopDue });
  }

  /** The next frame to send, with at most `allowance` bytes; null if there is none. */
  nextFrame(allowance: number): StreamFrame | null {
    const reset = this.#resetDue;
    this.#resetDue = null;
    const announces = this.#nextSequence === 0 && this.local;
    const wanted = reset === null ? Math.min(allowance, quantumBytes) : 0;
    const bytes = wanted > 0 && this.#send.sendable > 0 ? this.#send.take(wanted) : null;
    const end = this.#send.endDue;
    if (bytes === null && !end && reset === null && !announces) return null;
    if (end) this.#send.state = "sent";
    if (this.#send.drained()) this.#queueDrain();
    const sequence = this.#nextSequence;
    this.#nextSequence += 1;
    return { kind: "stream", id: this.id, sequence, opening: this.opening, bytes, end, reset };
  }

  receive(frame: StreamFrame): void {
    if (this.#receive.isDone) {
      this.#session.consumed(frame.bytes?.length ?? 0);
      return;
    }
    this.#receive.arrive(frame);
    for (let next = this.#receive.next(); next !== null; next = this.#receive.next())
      this.#apply(next);
  }

  receiveLimit(limit: number): void {
    this.#send.grow(limit);
    this.#session.queue(this);
  }

  receiveStop(code: number): void {
    if (this.#send.isDone) return;
    this.#send.abort("stopped", { by: "stopped", code });
    this.#error ??= { by: "stopped", code };
    // Wake a blocked writer, which would otherwise hang. Its next write throws with the cause.
    if (this.#send.wantsDrain) this.#queueDrain();
    this.#closeIfDone();
  }

  receiveEndReceived(): void {
    if (this.#send.state !== "sent") return;
    this.#send.state = "finished";
    this.#closeIfDone();
  }

  /** Aborts the stream because its connection has closed. */
  lose(code: number): void {
    if (this.#removed) return;
    if (!this.#send.isDone) this.#send.abort("lost", { by: "connection", code });
    this.#receive.abort("lost");
    this.#error ??= { by: "connection", code };
    this.#closeIfDone();
  }

  /** Runs the pending callbacks, one at a time. */
  dispatchCallbacks(): void {
    if (this.#offerDue) {
      this.#offerDue = false;
      if (!this.#session.accept(this)) this.#reject();
    }
    if (this.#readableDue) {
      this.#readableDue = false;
      const { state } = this.#receive;
      if (state === "open" || state === "ended" || state === "reset") this.onReadable?.();
    }
    if (this.#drainDue) {
      this.#drainDue = false;
      this.onDrain?.();
    }
    if (!this.#closeDue) return;
    this.#closeDue = false;
    this.onClose?.({ error: this.#error });
  }

  #reject(): void {
    this.reset(streamRejectedCode);
    this.stop(streamRejectedCode);
  }

  #apply(frame: StreamFrame): void {
    if (frame.reset !== null) {
      this.#session.consumed(this.#receive.abort("reset"));
      this.#error ??= { by: "reset", code: frame.reset };
      this.#resetCode = frame.reset;
      this.#queueReadable();
      this.#closeIfDone();
      return;
    }
    if (frame.bytes !== null) this.#receive.keep(frame.bytes);
    if (frame.end) {
      this.#receive.state = "ended";
      this.#session.control({ kind: "endReceived", id: this.id });
    }
    if (frame.bytes === null && !frame.end) return;
    this.#queueReadable();
    this.#closeIfDone();
  }

  #queueReadable(): void {
    this.#readableDue = true;
    this.#session.notify(this);
  }

  #queueDrain(): void {
    this.#drainDue = true;
    this.#session.notify(this);
  }

  #closeIfDone(): void {
    if (this.#removed || !this.#send.isDone || !this.#receive.isDone) return;
    this.#removed = true;
    this.#closeDue = true;
    this.#session.notify(this);
    this.#session.remove(this);
  }
}

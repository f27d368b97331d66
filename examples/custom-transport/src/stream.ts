import type * as octopii from "@octopii/interfaces";
import { checkCode, createError, kinds, later, maxFrameBytes, uint32 } from "./protocol.js";

/**
 * The flow control window of each stream direction. Also the send buffer size at which `write`
 * returns false.
 */
const windowBytes = 256 * 1024;
const maxSendBufferBytes = 16 * 1024 * 1024;
/** The code that the opener of a stream receives if the stream is not accepted. */
const rejectedCode = 1;

/** The part of a connection that its streams use. */
interface StreamOwner {
  send(kind: number, stream: number, payload?: Uint8Array): void;
  forget(stream: LinkStream): void;
}

/** A stream. Each direction is open until it ends, is aborted, or the connection closes. */
export class LinkStream implements octopii.Stream {
  readonly id: number;
  readonly protocol: string;
  resetCode: number | null = null;
  onDrain: (() => void) | null = null;
  onReadable: (() => void) | null = null;
  onClose: ((close: octopii.StreamClose) => void) | null = null;
  readonly #link: StreamOwner;
  #writes: boolean;
  #reads: boolean;
  #error: octopii.StreamClose["error"] = null;
  #writeError: octopii.StreamClose["error"] = null;
  /** Data waiting for flow control credit. */
  #outbox: Uint8Array[] = [];
  #waitingBytes = 0;
  #credit = windowBytes;
  #ending = false;
  #needsDrain = false;
  #inbox: Uint8Array[] = [];
  #unreadBytes = 0;
  #uncreditedBytes = 0;
  #endReceived = false;
  #readableQueued = false;

  constructor(
    link: StreamOwner,
    id: number,
    protocol: string,
    { writes, reads }: { writes: boolean; reads: boolean },
  ) {
    this.#link = link;
    this.id = id;
    this.protocol = protocol;
    this.#writes = writes;
    this.#reads = reads;
  }

  get ended(): boolean {
    return this.#endReceived && this.#unreadBytes === 0;
  }

  write(bytes: Uint8Array): boolean {
    if (!(bytes instanceof Uint8Array))
      throw new TypeError("write() requires a Uint8Array. Encode text with TextEncoder.");
    if (!this.#writes || this.#ending) {
      throw createError("OCTOPII_TRANSPORT_CLOSED", "The stream is closed for writing.", {
        details: { error: this.#writeError },
      });
    }
    if (
      this.#waitingBytes + bytes.length > maxSendBufferBytes &&
      this.#waitingBytes > windowBytes
    ) {
      throw createError(
        "OCTOPII_TRANSPORT_LIMIT_EXCEEDED",
        "The send buffer is full. Wait for onDrain after write() returns false.",
      );
    }
    if (bytes.length > 0) this.#outbox.push(bytes);
    this.#waitingBytes += bytes.length;
    this.#pump();
    if (this.#waitingBytes < windowBytes) return true;
    this.#needsDrain = true;
    return false;
  }

  read(): Uint8Array | null {
    const chunk = this.#inbox.shift();
    if (chunk === undefined) return null;
    this.#unreadBytes -= chunk.length;
    this.#uncreditedBytes += chunk.length;
    if (this.#uncreditedBytes >= windowBytes / 4) {
      this.#link.send(kinds.credit, this.id, uint32(this.#uncreditedBytes));
      this.#uncreditedBytes = 0;
    }
    if (this.ended) this.#doneReading(null);
    return chunk;
  }

  end(): void {
    if (!this.#writes || this.#ending) return;
    this.#ending = true;
    this.#pump();
  }

  reset(code: number): void {
    checkCode(code);
    if (!this.#writes) return;
    this.#link.send(kinds.reset, this.id, uint32(code));
    this.#doneWriting({ by: "local", code });
  }

  stop(code: number): void {
    checkCode(code);
    if (!this.#reads) return;
    this.#link.send(kinds.stop, this.id, uint32(code));
    this.#doneReading({ by: "local", code });
  }

  reject(): void {
    this.reset(rejectedCode);
    this.stop(rejectedCode);
  }

  /** Handles a frame. @returns A description of the peer's protocol violation, or null. */
  handleFrame(kind: number, payload: Buffer): string | null {
    if (kind === kinds.data) return this.#handleData(payload);
    if (kind === kinds.end) {
      this.#endReceived = this.#reads;
      this.#notifyReadable();
      if (this.ended) this.#doneReading(null);
      return null;
    }
    if (payload.length !== 4) return "invalid frame length";
    const number = payload.readUInt32BE(0);
    if (kind === kinds.credit) {
      this.#credit += number;
      this.#pump();
    } else if (kind === kinds.reset) this.#handleReset(number);
    else if (kind === kinds.stop) this.#doneWriting({ by: "stopped", code: number });
    else return `unknown frame type ${kind}`;
    return null;
  }

  #handleData(payload: Buffer): string | null {
    if (!this.#reads) return null;
    if (this.#endReceived || this.#unreadBytes + payload.length > windowBytes)
      return "data exceeds the window or follows the end of the stream";
    this.#inbox.push(new Uint8Array(payload.buffer, payload.byteOffset, payload.length));
    this.#unreadBytes += payload.length;
    this.#notifyReadable();
    return null;
  }

  #handleReset(code: number): void {
    if (!this.#reads) return;
    this.resetCode = code;
    this.#notifyReadable();
    this.#doneReading({ by: "reset", code });
  }

  #notifyReadable(): void {
    if (this.#readableQueued || !this.#reads) return;
    this.#readableQueued = true;
    later(() => {
      this.#readableQueued = false;
      if (this.#reads || this.ended || this.resetCode !== null) this.onReadable?.();
    });
  }

  /** Sends as much as the credit allows, then the end frame if `end()` was called. */
  #pump(): void {
    for (
      let first = this.#outbox[0];
      first !== undefined && this.#credit > 0;
      first = this.#outbox[0]
    ) {
      const piece = first.subarray(0, Math.min(this.#credit, maxFrameBytes));
      this.#link.send(kinds.data, this.id, piece);
      this.#credit -= piece.length;
      this.#waitingBytes -= piece.length;
      if (piece.length === first.length) this.#outbox.shift();
      else this.#outbox[0] = first.subarray(piece.length);
    }
    if (this.#waitingBytes < windowBytes / 2) this.#notifyDrained();
    if (!this.#ending || this.#outbox.length > 0 || !this.#writes) return;
    this.#link.send(kinds.end, this.id);
    this.#doneWriting(null);
  }

  #notifyDrained(): void {
    if (this.#needsDrain) later(() => this.#writeError?.by !== "local" && this.onDrain?.());
    this.#needsDrain = false;
  }

  /** Called when the connection closes. */
  abort(error: octopii.StreamClose["error"]): void {
    this.#doneWriting(error);
    this.#doneReading(error);
  }

  #doneWriting(error: octopii.StreamClose["error"]): void {
    if (!this.#writes) return;
    this.#writes = false;
    this.#writeError = error;
    this.#outbox = [];
    this.#waitingBytes = 0;
    // Wake a writer that is waiting for `onDrain`, so that its next `write` throws.
    if (error?.by === "stopped") this.#notifyDrained();
    this.#done(error);
  }

  #doneReading(error: octopii.StreamClose["error"]): void {
    if (!this.#reads) return;
    this.#reads = false;
    if (error !== null) {
      this.#inbox = [];
      this.#unreadBytes = 0;
      this.#endReceived = false;
    }
    this.#done(error);
  }

  #done(error: octopii.StreamClose["error"]): void {
    this.#error ??= error;
    if (this.#writes || this.#reads) return;
    this.#link.forget(this);
    later(() => this.onClose?.({ error: this.#error }));
  }
}

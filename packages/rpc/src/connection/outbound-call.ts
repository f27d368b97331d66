import type { FrameState, OutgoingFrame } from "../frames/frame-encoder.ts";
import { frameTypes, noBytes } from "../frames/frame-format.ts";
import type { Duplex } from "../streaming/duplex.ts";

/** Callbacks of an {@link OutboundCall}. */
export interface OutboundCallOwner {
  onAborted(call: OutboundCall): void;
  onExpired(call: OutboundCall): void;
}

/** The fields of an {@link OutboundCall}. */
type OutboundCallFields = Pick<
  OutboundCall,
  | "method"
  | "flags"
  | "methodBytes"
  | "metadataBytes"
  | "payload"
  | "timeoutMs"
  | "deadline"
  | "signal"
>;

/**
 * A call awaiting its response. It also serves as its request frame and its deadline queue entry.
 */
export class OutboundCall implements OutgoingFrame {
  readonly frameType: number = frameTypes.request;
  readonly flags: number;
  readonly extra = 0;
  callId = 0;
  readonly deadline: number;
  readonly methodBytes: Uint8Array;
  readonly metadataBytes: Uint8Array;
  payload: Uint8Array;
  readonly requestBytes: number;
  frameState: FrameState = "idle";
  heapIndex = -1;
  /** The messages of a streaming call. Null for a unary call. */
  duplex: Duplex | null = null;
  /** Whether `close()` ends the call instead of waiting for it. */
  cancelOnClose = false;

  readonly method: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly response: Promise<Uint8Array>;
  readonly #owner: OutboundCallOwner;
  #resolve: (response: Uint8Array) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;

  constructor(fields: OutboundCallFields, owner: OutboundCallOwner) {
    this.method = fields.method;
    this.flags = fields.flags;
    this.methodBytes = fields.methodBytes;
    this.metadataBytes = fields.metadataBytes;
    this.payload = fields.payload;
    this.requestBytes = fields.payload.length;
    this.timeoutMs = fields.timeoutMs;
    this.deadline = fields.deadline;
    this.signal = fields.signal;
    this.#owner = owner;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /**
   * Whether the request is not fully written yet. If so, the peer cannot have executed it, although
   * it may already have rejected it for lack of memory.
   */
  get unsent(): boolean {
    return this.frameState !== "written";
  }

  expire(): void {
    this.#owner.onExpired(this);
  }

  onAbort(): void {
    this.#owner.onAborted(this);
  }

  resolve(response: Uint8Array): void {
    this.#releasePayload();
    this.#resolve(response);
  }

  reject(error: unknown): void {
    this.#releasePayload();
    this.#reject(error);
  }

  /** Frees the payload, unless the writer still needs it. */
  #releasePayload(): void {
    if (this.frameState !== "started" && this.frameState !== "queued") this.payload = noBytes;
  }
}

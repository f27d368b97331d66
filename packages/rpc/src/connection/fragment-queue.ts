import {
  encodePrefix,
  getPrefixSize,
  type OutgoingFrame,
  PlainFrame,
} from "../frames/frame-encoder.js";
import { frameTypes, headerBytes, lengthBytes } from "../frames/frame-format.js";

/** A larger payload is sent in fragments of this size. */
const fragmentBytes = 65_536;
const fragmentHeaderBytes = lengthBytes + headerBytes;

/** One fragment of a frame. */
export interface Fragment {
  readonly frame: OutgoingFrame;
  /** The FRAGMENT header, followed in the first fragment by the frame's prefix. */
  readonly head: Uint8Array;
  readonly payload: Uint8Array;
  /** How many of these bytes belong to the frame. */
  readonly frameBytes: number;
  readonly isLast: boolean;
}

/**
 * Cuts large frames into fragments, so that small frames can be written in between. Only one frame
 * is in progress at a time, so the peer buffers at most one.
 */
export class FragmentQueue {
  /** The frames in order, each with the number of small frames that must be written before it. */
  readonly #frames = new Map<OutgoingFrame, number>();
  readonly #countsByCall = new Map<number, number>();
  #offset = 0;

  get size(): number {
    return this.#frames.size;
  }

  /** Whether a frame is large, or must stay behind a large frame with the same call ID. */
  accepts(frame: OutgoingFrame): boolean {
    if (frame.payload.length > fragmentBytes) return true;
    return this.#frames.size > 0 && this.#countsByCall.has(frame.callId);
  }

  add(frame: OutgoingFrame, position: number): void {
    this.#frames.set(frame, position);
    this.#countsByCall.set(frame.callId, (this.#countsByCall.get(frame.callId) ?? 0) + 1);
  }

  /** Returns whether the frame was in this queue. */
  delete(frame: OutgoingFrame): boolean {
    if (!this.#frames.delete(frame)) return false;
    const count = this.#countsByCall.get(frame.callId) ?? 0;
    if (count > 1) this.#countsByCall.set(frame.callId, count - 1);
    else this.#countsByCall.delete(frame.callId);
    return true;
  }

  clear(): void {
    this.#frames.clear();
    this.#countsByCall.clear();
  }

  /** Returns the next fragment, or null if none is due after `position` small frames. */
  take(position: number, now: number): Fragment | null {
    const first = this.#frames.entries().next().value;
    if (first === undefined || first[1] > position) return null;
    const [frame] = first;
    const prefixBytes = this.#offset === 0 ? getPrefixSize(frame) : 0;
    const payload = frame.payload.subarray(this.#offset, this.#offset + fragmentBytes);
    const frameBytes = prefixBytes + payload.length;
    const head = new Uint8Array(fragmentHeaderBytes + prefixBytes);
    const header = new PlainFrame({ frameType: frameTypes.fragment, callId: frameBytes });
    encodePrefix(header, head, 0, now);
    if (prefixBytes > 0) encodePrefix(frame, head, fragmentHeaderBytes, now);
    this.#offset += payload.length;
    const isLast = this.#offset === frame.payload.length;
    if (isLast) {
      this.#offset = 0;
      this.delete(frame);
    }
    return { frame, head, payload, frameBytes, isLast };
  }
}

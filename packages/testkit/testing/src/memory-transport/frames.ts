/** A frame between the two ends of a connection. Frames are passed as objects, not as bytes. */
export type Frame = { readonly length: number } & (
  | { readonly kind: "open"; readonly id: number; readonly protocol: string }
  | { readonly kind: "data"; readonly id: number; readonly bytes: Uint8Array }
  | { readonly kind: "end"; readonly id: number }
  | { readonly kind: "reset" | "stop"; readonly id: number; readonly code: number }
  | { readonly kind: "streamLimit"; readonly id: number; readonly limit: number }
  | { readonly kind: "connectionLimit"; readonly limit: number }
  | {
      readonly kind: "streamCount";
      readonly bidirectional: number;
      readonly unidirectional: number;
    }
  | { readonly kind: "ping" | "pong"; readonly sentAt: number | null }
  | { readonly kind: "close"; readonly code: number; readonly reason: string }
);

/** The size that the network charges for a frame, excluding stream data. */
export const frameBytes = 24;

/** Creates the frame that closes the peer's end of a connection. */
export function createCloseFrame(code: number, reason: string): Frame {
  return { kind: "close", length: frameBytes, code, reason };
}

/**
 * Restores the order of each stream's frames, because packets arrive in any order. As in QUIC, one
 * stream never waits for another. Both ends share a process, so the sender records the order here
 * instead of numbering its frames.
 */
export class FrameOrder {
  /** The frames that were sent and not yet handled, by stream ID, oldest first. */
  readonly #pending = new Map<number, Frame[]>();
  /** The pending frames that have arrived before an earlier frame of their stream. */
  readonly #early = new Set<Frame>();
  readonly #handle: (frame: Frame) => void;

  constructor(handle: (frame: Frame) => void) {
    this.#handle = handle;
  }

  /** Records that the peer has sent `frame`. */
  expect(frame: Frame): void {
    if (!("id" in frame) || frame.kind === "streamLimit") return;
    const pending = this.#pending.get(frame.id);
    // A stop may overtake data, but not the frame that opens its stream.
    if (frame.kind === "stop" && pending?.[0]?.kind !== "open") return;
    if (pending === undefined) this.#pending.set(frame.id, [frame]);
    else pending.push(frame);
  }

  /** Handles `frame` and the frames that waited for it, unless it must wait itself. */
  receive(frame: Frame): void {
    if (!("id" in frame)) return this.#handle(frame);
    const pending = this.#pending.get(frame.id);
    if (pending === undefined || !pending.includes(frame)) return this.#handle(frame);
    if (pending[0] !== frame) {
      this.#early.add(frame);
      return;
    }
    do this.#handle(pending.shift() as Frame);
    while (pending[0] !== undefined && this.#early.delete(pending[0]));
    if (pending.length === 0) this.#pending.delete(frame.id);
  }
}

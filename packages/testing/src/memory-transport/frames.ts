/** The properties of a stream. Every stream frame carries them, because any may arrive first. */
export interface StreamOpening {
  readonly protocol: string;
  readonly unidirectional: boolean;
}

/** A segment of one direction of a stream. Segments are applied in `sequence` order. */
export interface StreamFrame {
  readonly kind: "stream";
  readonly id: number;
  readonly sequence: number;
  readonly opening: StreamOpening;
  readonly bytes: Uint8Array | null;
  readonly end: boolean;
  /** The reset code if the sender aborted this direction, otherwise null. */
  readonly reset: number | null;
}

/**
 * A frame between the two ends of a connection. Only stream frames need ordering, because limits
 * never decrease.
 */
export type Frame =
  | StreamFrame
  /** The receiver accepts bytes up to this stream offset. */
  | { readonly kind: "streamLimit"; readonly id: number; readonly limit: number }
  /** The receiver accepts this cumulative number of bytes across all streams. */
  | { readonly kind: "connectionLimit"; readonly limit: number }
  /** The peer may open this cumulative number of streams. */
  | { readonly kind: "streamCount"; readonly limit: number }
  | { readonly kind: "stop"; readonly id: number; readonly code: number }
  /** The receiver has received the whole stream, including its end. */
  | { readonly kind: "endReceived"; readonly id: number }
  | { readonly kind: "ping"; readonly sentAt: number | null }
  | { readonly kind: "pong"; readonly sentAt: number | null }
  | { readonly kind: "close"; readonly code: number; readonly reason: string };

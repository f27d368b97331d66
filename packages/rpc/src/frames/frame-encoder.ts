import { writeU32 } from "@octopii/common";
import {
  encodeCredit,
  formatVersion,
  frameFlags,
  frameTypes,
  headerBytes,
  lengthBytes,
  noBytes,
  noTimeout,
  timeoutFieldBytes,
} from "./frame-format.ts";

/**
 * A frame's state in the writer. `started`: the prefix is written, but the large payload is not.
 */
export type FrameState = "idle" | "queued" | "started" | "written" | "dropped";

/**
 * A frame to send. Call objects implement this interface to avoid an allocation per call. The
 * encoder reads the fields when it writes the frame, not when it is queued.
 */
export interface OutgoingFrame {
  readonly frameType: number;
  readonly flags: number;
  /** The header's type-specific field, for frames without a method name. */
  readonly extra: number;
  readonly callId: number;
  /** REQUEST only: the caller's deadline, which is encoded as the remaining time. */
  readonly deadline: number;
  /** REQUEST, ONE_WAY: the method name. MESSAGE: the bytes before `payload`. Otherwise empty. */
  readonly methodBytes: Uint8Array;
  /** The encoded metadata block including its length, or empty if there is none. */
  readonly metadataBytes: Uint8Array;
  readonly payload: Uint8Array;
  /** Whether the payload's whole buffer is freed once it is sent. */
  readonly freesPayload?: boolean;
  /** Only the writer may change it. */
  frameState: FrameState;
  /** Called once the whole frame is written. Must not use the writer. */
  onWritten?(): void;
}

/** Returns the size of a frame without its payload. */
export function getPrefixSize(frame: OutgoingFrame): number {
  const timeoutBytes = frame.frameType === frameTypes.request ? timeoutFieldBytes : 0;
  return (
    lengthBytes + headerBytes + timeoutBytes + frame.methodBytes.length + frame.metadataBytes.length
  );
}

/** Encodes a frame without its payload, and returns the payload's offset. */
export function encodePrefix(
  frame: OutgoingFrame,
  target: Uint8Array,
  offset: number,
  now: number,
): number {
  const size = getPrefixSize(frame);
  const { methodBytes, metadataBytes } = frame;
  writeU32(target, offset, size - lengthBytes + frame.payload.length);
  target[offset + 4] = (formatVersion << 4) | frame.frameType;
  target[offset + 5] = metadataBytes.length > 0 ? frame.flags | frameFlags.metadata : frame.flags;
  const hasMethod = methodBytes.length > 0 && frame.frameType !== frameTypes.message;
  const extra = hasMethod ? methodBytes.length : frame.extra;
  target[offset + 6] = extra;
  target[offset + 7] = extra >>> 8;
  writeU32(target, offset + 8, frame.callId);
  let at = offset + lengthBytes + headerBytes;
  if (frame.frameType === frameTypes.request) {
    writeU32(target, at, Math.min(noTimeout, Math.max(0, Math.ceil(frame.deadline - now))));
    at += timeoutFieldBytes;
  }
  target.set(methodBytes, at);
  at += methodBytes.length;
  if (metadataBytes.length > 0) target.set(metadataBytes, at);
  return offset + size;
}

/** Creates a frame without a call object, such as CANCEL, ONE_WAY or the ERROR of a rejection. */
export function createFrame(fields: FrameFields): OutgoingFrame {
  return {
    frameType: fields.frameType,
    flags: fields.flags ?? 0,
    extra: fields.extra ?? 0,
    callId: fields.callId ?? 0,
    deadline: 0,
    methodBytes: fields.methodBytes ?? noBytes,
    metadataBytes: fields.metadataBytes ?? noBytes,
    payload: fields.payload ?? noBytes,
    frameState: "idle",
  };
}

/** The argument of {@link createFrame}. Numbers default to 0, and bytes to empty. */
export type FrameFields = Pick<OutgoingFrame, "frameType"> &
  Partial<Omit<OutgoingFrame, "deadline" | "frameState" | "freesPayload" | "onWritten">>;

/** Creates the CREDIT frame of a streaming call. */
export function createCreditFrame(callId: number, bytes: number): OutgoingFrame {
  return createFrame({ frameType: frameTypes.credit, callId, payload: encodeCredit(bytes) });
}

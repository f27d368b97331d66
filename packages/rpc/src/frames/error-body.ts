import { decodeCbor, defaultCborDepth, encodeCbor } from "../codecs/cbor-codec.js";
import { readUint16 } from "./frame-format.js";

/** The body of an ERROR frame. */
export interface ErrorBody {
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>> | undefined;
}

/** Longer messages are truncated. */
const maxMessageBytes = 4_096;
/** Larger details are omitted, so that a body fits within the smallest allowed `maxFrameBytes`. */
const maxDetailsBytes = 16_384;
const messageLengthBytes = 2;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** @param onDetailsLost - Called with the reason if the details are omitted. */
export function encodeErrorBody(
  body: ErrorBody,
  onDetailsLost: (reason: unknown) => void,
): Uint8Array {
  const details = encodeDetails(body.details, onDetailsLost);
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  const text = new Uint8Array(Math.min(maxMessageBytes, 3 * body.message.length));
  // `encodeInto` writes only whole characters, so the truncated message is valid UTF-8.
  const { written } = encoder.encodeInto(body.message, text);
  const bytes = new Uint8Array(messageLengthBytes + written + details.length);
  new DataView(bytes.buffer).setUint16(0, written, true);
  bytes.set(text.subarray(0, written), messageLengthBytes);
  bytes.set(details, messageLengthBytes + written);
  return bytes;
}

/**
 * Returns null if the body is truncated. Invalid details are dropped, so that the caller still gets
 * the status.
 */
export function decodeErrorBody(bytes: Uint8Array, start: number, end: number): ErrorBody | null {
  if (end - start < messageLengthBytes) return null;
  const messageStart = start + messageLengthBytes;
  const messageEnd = messageStart + readUint16(bytes, start);
  if (messageEnd > end) return null;
  return {
    message: decoder.decode(bytes.subarray(messageStart, messageEnd)),
    details: decodeDetails(bytes.subarray(messageEnd, end)),
  };
}

function encodeDetails(
  details: ErrorBody["details"],
  onDetailsLost: (reason: unknown) => void,
): Uint8Array {
  if (details === undefined) return new Uint8Array(0);
  try {
    const encoded = encodeCbor(details, defaultCborDepth);
    if (encoded.length <= maxDetailsBytes) return encoded;
    onDetailsLost(`The details are ${encoded.length} bytes, but the limit is ${maxDetailsBytes}.`);
  } catch (error) {
    onDetailsLost(error);
  }
  return new Uint8Array(0);
}

function decodeDetails(bytes: Uint8Array): ErrorBody["details"] {
  if (bytes.length === 0 || bytes.length > maxDetailsBytes) return undefined;
  try {
    const details = decodeCbor(bytes);
    const isRecord =
      typeof details === "object" &&
      details !== null &&
      Object.getPrototypeOf(details) === Object.prototype;
    return isRecord ? (details as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

import { concatBytes, isObject } from "@octopii/common";
import { defaultCbor } from "../codecs/cbor-codec.ts";
import { noBytes, readUint16 } from "./frame-format.ts";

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
  return concatBytes([Uint8Array.of(written, written >>> 8), text.subarray(0, written), details]);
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
  if (details === undefined) return noBytes;
  try {
    const encoded = defaultCbor.encode(details);
    if (encoded.length <= maxDetailsBytes) return encoded;
    onDetailsLost(`The details are ${encoded.length} bytes, but the limit is ${maxDetailsBytes}.`);
  } catch (error) {
    onDetailsLost(error);
  }
  return noBytes;
}

function decodeDetails(bytes: Uint8Array): ErrorBody["details"] {
  if (bytes.length === 0 || bytes.length > maxDetailsBytes) return undefined;
  try {
    const details = defaultCbor.decode(bytes);
    const isRecord = isObject(details) && Object.getPrototypeOf(details) === Object.prototype;
    return isRecord ? details : undefined;
  } catch {
    return undefined;
  }
}

import { concatBytes } from "@octopii/common";
import { encodeMessage, maxVarintBytes, Reader } from "./bytes.ts";

/**
 * The first byte of the control stream, which is each side's first unidirectional stream. Messages
 * follow, each a type byte and two variable-length integers.
 *
 * The server's control stream signals that it accepted the client's certificate. In TLS 1.3 alone,
 * the client finishes its handshake before the server has verified it.
 *
 * Stream credit, stops and resets are sent here because stream data is delivered reliably. The
 * engine does not always retransmit the equivalent QUIC frames.
 */
export const controlVersion = 1;

/** One message of the control stream. */
export type ControlMessage =
  /** The total number of streams of each kind that the recipient may open on this connection. */
  | { readonly type: "credit"; readonly bidirectional: number; readonly unidirectional: number }
  /** The sender has stopped reading (`stop`) or writing (`reset`) a stream. */
  | { readonly type: "stop" | "reset"; readonly streamId: number; readonly code: number }
  /** The recipient must stop sending on a stream that is not being read, or may continue. */
  | { readonly type: "pause"; readonly streamId: number; readonly isPaused: boolean };

const creditType = 1;
const stopType = 2;
const resetType = 3;
const pauseType = 4;
const maxMessageBytes = 1 + 2 * maxVarintBytes;

/** Encodes one message. */
export function encodeControl(message: ControlMessage): Uint8Array {
  if (message.type === "credit")
    return encodeMessage(creditType, message.bidirectional, message.unidirectional);
  if (message.type === "pause")
    return encodeMessage(pauseType, message.streamId, Number(message.isPaused));
  return encodeMessage(
    message.type === "stop" ? stopType : resetType,
    message.streamId,
    message.code,
  );
}

function decode(type: number, first: number, second: number): ControlMessage {
  if (type === creditType) return { type: "credit", bidirectional: first, unidirectional: second };
  if (type === pauseType) return { type: "pause", streamId: first, isPaused: second !== 0 };
  return { type: type === stopType ? "stop" : "reset", streamId: first, code: second };
}

/** Decodes a control stream that arrives in arbitrary chunks. */
export class ControlDecoder {
  #rest: Uint8Array = new Uint8Array(0);
  #versionRead = false;

  /**
   * Calls `onMessage` for each message that `bytes` completes. Buffers less than one message.
   * @returns a description of the protocol violation, or null.
   */
  push(bytes: Uint8Array, onMessage: (message: ControlMessage) => void): string | null {
    const all = this.#rest.length === 0 ? bytes : concatBytes([this.#rest, bytes]);
    const reader = new Reader(all);
    if (!this.#versionRead && all.length > 0) {
      const version = reader.byte();
      if (version !== controlVersion)
        return `unsupported control stream version ${version} (expected ${controlVersion})`;
      this.#versionRead = true;
    }
    let start = reader.offset;
    while (start < all.length) {
      const type = reader.byte();
      if (type < creditType || type > pauseType) return `control message of unknown type ${type}`;
      const [first, second] = [reader.varint(), reader.varint()];
      if (reader.failed) {
        if (all.length - start >= maxMessageBytes)
          return "control message with a number above 2^53";
        break;
      }
      start = reader.offset;
      onMessage(decode(type, first, second));
    }
    this.#rest = all.slice(start);
    return null;
  }
}

import {
  isProtocolName,
  maxProtocolNameBytes,
  validateProtocolName,
} from "@octopii/transport-common";

/** The format version of the preamble and of the final mark. */
const preambleVersion = 1;
/** The length of the longest preamble. */
export const maxPreambleBytes: number = 2 + maxProtocolNameBytes;
/**
 * Each direction of a stream ends with a mark byte, sent with FIN and hidden from the application:
 * `endMark` for a normal end, or `abortMark` for a reset, whose code arrives on the control stream.
 *
 * The engine frees a stream once all of its data is acknowledged, and then does not retransmit a
 * lost bare FIN, RESET_STREAM or STOP_SENDING. A mark is data, so it is always retransmitted.
 */
export const endMark = 0;
/** See {@link endMark}. */
export const abortMark = 1;

/**
 * Encodes the first bytes of a stream: the version, the length of the protocol name, and the name.
 * @throws RangeError unless the name is 1 to 64 printable ASCII characters.
 */
export function encodePreamble(protocol: string): Uint8Array {
  validateProtocolName(protocol);
  const out = new Uint8Array(2 + protocol.length);
  out[0] = preambleVersion;
  out[1] = protocol.length;
  for (let i = 0; i < protocol.length; i += 1) out[2 + i] = protocol.charCodeAt(i);
  return out;
}

/** The result of {@link decodePreamble}. */
export type PreambleResult =
  | { readonly kind: "complete"; readonly protocol: string; readonly length: number }
  | { readonly kind: "partial" }
  | { readonly kind: "invalid"; readonly problem: string };

const partial: PreambleResult = { kind: "partial" };
const invalid = (problem: string): PreambleResult => ({ kind: "invalid", problem });

/** Reads a preamble from the start of `bytes`. */
export function decodePreamble(bytes: Uint8Array): PreambleResult {
  const [version, length] = bytes;
  if (version === undefined) return partial;
  if (version !== preambleVersion)
    return invalid(`unsupported stream preamble version ${version} (expected ${preambleVersion})`);
  if (length === undefined) return partial;
  if (length === 0 || length > maxProtocolNameBytes)
    return invalid(`a protocol name has ${length} bytes (expected 1 to ${maxProtocolNameBytes})`);
  if (bytes.length < 2 + length) return partial;
  const name = String.fromCharCode(...bytes.subarray(2, 2 + length));
  if (!isProtocolName(name)) return invalid("a stream's protocol name is not printable ASCII");
  return { kind: "complete", protocol: name, length: 2 + length };
}

import type { ConnectionClose } from "@octopii/interfaces";

/**
 * The close and stream codes that both transports use. `quicCodes` and `tcpCodes` document them.
 */
export const sharedCodes: Readonly<
  Record<
    "identityRejected" | "protocolViolation" | "streamRejected" | "transportClosed" | "idleTimeout",
    number
  >
> = {
  identityRejected: 2 ** 32 + 1,
  protocolViolation: 2 ** 32 + 2,
  streamRejected: 2 ** 32 + 3,
  transportClosed: 2 ** 32 + 4,
  idleTimeout: 2 ** 32 + 6,
};

/** The largest code available to applications. */
export const maxApplicationCode: number = 2 ** 32 - 1;

/** The longest close reason in UTF-8. It must fit in one QUIC packet or TCP control frame. */
export const maxReasonBytes = 512;

/** Closes that either transport can initiate. */
export const closes: Readonly<
  Record<"transportClosed" | "dialAborted" | "idleTimeout" | "handshakeTimeout", ConnectionClose>
> = {
  transportClosed: { by: "local", code: sharedCodes.transportClosed, reason: "transport closed" },
  dialAborted: { by: "local", code: sharedCodes.transportClosed, reason: "dial aborted" },
  idleTimeout: { by: "timeout", code: sharedCodes.idleTimeout, reason: "idle timeout" },
  handshakeTimeout: { by: "timeout", code: sharedCodes.idleTimeout, reason: "handshake timeout" },
};

/** @throws RangeError if `code` is outside the range available to applications. */
export function validateApplicationCode(code: number): void {
  if (Number.isInteger(code) && code >= 0 && code <= maxApplicationCode) return;
  throw new RangeError(
    `A close or stream code must be an integer from 0 to ${maxApplicationCode}, but got ${code}.`,
  );
}

/** Classifies a close received from the peer as deliberate (`remote`) or as an `error`. */
export function toRemoteClose(code: number, reason: string): ConnectionClose {
  const isDeliberate = code <= maxApplicationCode || code === sharedCodes.transportClosed;
  return { by: isDeliberate ? "remote" : "error", code, reason };
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Truncates `reason` to {@link maxReasonBytes} without splitting a character. */
export function truncateReason(reason: string): string {
  const bytes = encoder.encode(reason);
  if (bytes.length <= maxReasonBytes) return reason;
  let end = maxReasonBytes;
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  return decoder.decode(bytes.subarray(0, end));
}

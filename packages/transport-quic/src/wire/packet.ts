import { readU32 } from "@octopii/common";
import { Reader } from "./bytes.ts";

/**
 * The length of all local connection IDs. It is fixed because a short header does not include it
 * (RFC 9000 §17.3). With longer IDs the engine would fail to accept some clients, because it has
 * only 128 bytes for its transport parameters.
 */
export const connectionIdBytes = 12;
/** QUIC version 1. */
export const quicVersion = 1;
/**
 * The minimum size of an Initial datagram (RFC 9000 §14.1). Smaller ones get no response, which
 * prevents amplification.
 */
export const minInitialDatagramBytes = 1_200;
/** The UDP payload that every QUIC path carries (RFC 9000 §14). */
export const basePayloadBytes = 1_200;
/**
 * A datagram of at least this size counts as full, which suggests that its sender has more data.
 * Connections use this to batch reads, to time acknowledgements, and to decide when to try larger
 * datagrams. The value leaves a margin below `basePayloadBytes`, the lowest limit of any sender.
 */
export const fullDatagramBytes = 1_150;
/** The largest UDP payload that the engine builds. */
export const maxPayloadBytes = 16_383;
export const maxConnectionIdBytes = 20;

/** The unencrypted fields of a long header (RFC 8999, RFC 9000 §17.2). */
export interface LongHeader {
  readonly version: number;
  /** Only meaningful for {@link quicVersion}. */
  readonly type: "initial" | "zeroRtt" | "handshake" | "retry";
  readonly destinationId: Uint8Array;
  readonly sourceId: Uint8Array;
  /** The token of an Initial packet; empty otherwise. */
  readonly token: Uint8Array;
}

const longTypes = ["initial", "zeroRtt", "handshake", "retry"] as const;
const empty = new Uint8Array(0);

/** Whether the datagram starts with a long header. */
export function isLongHeader(datagram: Uint8Array): boolean {
  return ((datagram[0] ?? 0) & 0x80) !== 0;
}

/**
 * Returns the routing key of a connection ID: 30 bits of its first four bytes. Local IDs are random
 * and their keys are checked for uniqueness. A stray packet that shares a key fails decryption.
 */
export function connectionKey(bytes: Uint8Array, offset: number): number {
  return readU32(bytes, offset) >>> 2;
}

/**
 * Returns the routing key of a datagram, or -1 if its destination cannot be a local connection ID.
 */
export function destinationKey(datagram: Uint8Array): number {
  if (!isLongHeader(datagram))
    return datagram.length > connectionIdBytes ? connectionKey(datagram, 1) : -1;
  // A long header starts with a flags byte, four version bytes and the destination ID's length.
  return datagram[5] === connectionIdBytes && datagram.length > 6 + connectionIdBytes
    ? connectionKey(datagram, 6)
    : -1;
}

/** Returns the last byte of the destination of a datagram that {@link destinationKey} accepts. */
export function getLastDestinationByte(datagram: Uint8Array): number | undefined {
  return datagram[(isLongHeader(datagram) ? 5 : 0) + connectionIdBytes];
}

/**
 * Parses a long header. Returns null if it is truncated, or is of version 1 and has too long an ID.
 * Other versions may have longer IDs, and must still get a response (RFC 9000 §17.2.1).
 */
export function parseLongHeader(datagram: Uint8Array): LongHeader | null {
  return readLongHeader(new Reader(datagram));
}

function readLongHeader(reader: Reader): LongHeader | null {
  const first = reader.byte();
  const version = reader.unsigned(4);
  const destinationId = reader.view(reader.byte());
  const sourceId = reader.view(reader.byte());
  const hasLongId = Math.max(destinationId.length, sourceId.length) > maxConnectionIdBytes;
  if (reader.failed || (hasLongId && version === quicVersion)) return null;
  const type = longTypes[(first >>> 4) & 3] ?? "initial";
  if (version !== quicVersion || type !== "initial")
    return { version, type, destinationId, sourceId, token: empty };
  const token = reader.view(reader.varint());
  return reader.failed ? null : { version, type, destinationId, sourceId, token };
}

/** Returns the length of the Initial or Handshake packet at the start of a datagram, or 0. */
export function measureFirstPacket(datagram: Uint8Array): number {
  const reader = new Reader(datagram);
  const header = isLongHeader(datagram) ? readLongHeader(reader) : null;
  const isHandshake = header?.type === "initial" || header?.type === "handshake";
  reader.view(reader.varint());
  return isHandshake && header.version === quicVersion && !reader.failed ? reader.offset : 0;
}

/**
 * Returns the length of the handshake packets at the start of a datagram. Any 0-RTT or 1-RTT packet
 * that is coalesced with them (RFC 9000 §12.2) lies beyond it.
 */
export function measureHandshakePackets(datagram: Uint8Array): number {
  const header = isLongHeader(datagram) ? parseLongHeader(datagram) : null;
  // Version Negotiation and Retry packets have no length field, and fill their datagram.
  if (header?.version === 0 || header?.type === "retry") return datagram.length;
  for (let length = 0; ;) {
    const packetBytes = measureFirstPacket(datagram.subarray(length));
    if (packetBytes === 0) return length;
    length += packetBytes;
  }
}

/**
 * Encodes a Version Negotiation packet that offers only version 1 (RFC 9000 §17.2.1). `unused`
 * fills the unused bits.
 */
export function encodeVersionNegotiation(header: LongHeader, unused: number): Uint8Array {
  const { destinationId, sourceId } = header;
  const ids = [sourceId.length, ...sourceId, destinationId.length, ...destinationId];
  // The packet's own version is 0.
  return Uint8Array.of(0x80 | (unused & 0x7f), 0, 0, 0, 0, ...ids, 0, 0, 0, quicVersion);
}

/**
 * Code shared by the QUIC and TCP transports. This package is private and is bundled into both.
 *
 * @packageDocumentation
 */

export { BaseConnection, type ConnectionOwner, RejectionLog } from "./base-connection.js";
export { BaseConnectionStreams, type StreamsOwner } from "./base-connection-streams.js";
export {
  BaseStream,
  isProtocolName,
  maxProtocolNameBytes,
  type StreamDirections,
  type StreamError,
  type StreamOwner,
  validateProtocolName,
} from "./base-stream.js";
export { BaseStreamTable, getStreamKind, type StreamKind } from "./base-stream-table.js";
export { BaseTransport, isWildcard, parseSocketAddress } from "./base-transport.js";
export {
  closes,
  maxApplicationCode,
  maxReasonBytes,
  toRemoteClose,
  transportCodes,
  truncateReason,
} from "./close.js";
export type { TransportContext } from "./context.js";
export { validateCredentials } from "./credentials.js";
export { createDialError, Dial } from "./dial.js";
export { resolveTransportOptions, sharedTable } from "./options.js";
export { SendQueue } from "./send-queue.js";

/**
 * Code shared by the QUIC, TCP and in-memory transports. It is private, and bundled into each.
 *
 * @packageDocumentation
 */

export { BaseConnection, type ConnectionOwner } from "./base-connection.js";
export { BaseConnectionStreams, type StreamsOwner } from "./base-connection-streams.js";
export {
  BaseStream,
  isProtocolName,
  maxProtocolNameBytes,
  maxSendBufferBytes,
  type StreamError,
  type StreamOwner,
  validateProtocolName,
} from "./base-stream.js";
export { BaseStreamTable, getStreamKind, type StreamKind } from "./base-stream-table.js";
export { BaseTransport, isWildcard, parseSocketAddress } from "./base-transport.js";
export { callIdentify } from "./call-identify.js";
export {
  maxApplicationCode,
  maxReasonBytes,
  toRemoteClose,
  transportCodes,
  truncateReason,
  validateApplicationCode,
} from "./close.js";
export type { TransportContext } from "./context.js";
export { validateCredentials } from "./credentials.js";
export { createDialError, Dial } from "./dial.js";
export {
  FrameReceiver,
  type MultiplexerParts,
  noHello,
  type ReceiveLimits,
} from "./multiplexer/frame-receiver.js";
export { type FrameFormat, FrameSender } from "./multiplexer/frame-sender.js";
export {
  FramedStreams,
  type FramedStreamsOwner,
  FramedStreamTable,
} from "./multiplexer/framed-streams.js";
export { resolveTransportOptions, sharedTable } from "./options.js";
export { SendQueue } from "./send-queue.js";
export { closes } from "./standard-closes.js";
export { StreamBacklog } from "./stream-backlog.js";

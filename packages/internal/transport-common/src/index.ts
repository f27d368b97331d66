/**
 * Code shared by the QUIC, TCP and in-memory transports. It is private, and bundled into each.
 *
 * @packageDocumentation
 */

export { BaseConnection, type ConnectionOwner } from "./base-connection.ts";
export { BaseConnectionStreams, type StreamsOwner } from "./base-connection-streams.ts";
export {
  BaseStream,
  isProtocolName,
  maxProtocolNameBytes,
  maxSendBufferBytes,
  type StreamError,
  type StreamOwner,
  validateProtocolName,
} from "./base-stream.ts";
export { BaseStreamTable, getStreamKind, type StreamKind } from "./base-stream-table.ts";
export { BaseTransport, isWildcard, parseSocketAddress } from "./base-transport.ts";
export { callIdentify } from "./call-identify.ts";
export {
  maxApplicationCode,
  maxReasonBytes,
  toRemoteClose,
  transportCodes,
  truncateReason,
  validateApplicationCode,
} from "./close.ts";
export type { TransportContext } from "./context.ts";
export { validateCredentials } from "./credentials.ts";
export { createDialError, Dial } from "./dial.ts";
export {
  FrameReceiver,
  type MultiplexerParts,
  noHello,
  type ReceiveLimits,
} from "./multiplexer/frame-receiver.ts";
export { type FrameFormat, FrameSender } from "./multiplexer/frame-sender.ts";
export {
  FramedStreams,
  type FramedStreamsOwner,
  FramedStreamTable,
} from "./multiplexer/framed-streams.ts";
export { resolveTransportOptions, sharedTable } from "./options.ts";
export { SendQueue } from "./send-queue.ts";
export { closes } from "./standard-closes.ts";
export { StreamBacklog } from "./stream-backlog.ts";

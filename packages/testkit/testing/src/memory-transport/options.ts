import { between, boolean, integer } from "@octopii/common";
import type { Identify, OptionTable, PeerIdentity } from "@octopii/interfaces";
import { maxSendBufferBytes } from "@octopii/transport-common";

/** The limits of the in-memory transport. */
export interface MemoryTransportLimits {
  /** The default timeout of `connect()`. Default: 5,000 ms. */
  readonly connectTimeoutMs?: number;
  /**
   * A connection is closed if no packet arrives for this long. Detection can take up to 25% longer.
   * Default: 10,000 ms.
   */
  readonly idleTimeoutMs?: number;
  /** The maximum number of unread bytes per stream. Default: 256 KiB. */
  readonly streamWindowBytes?: number;
  /** The maximum number of unread bytes per connection. Default: 4 MiB. */
  readonly connectionWindowBytes?: number;
  /**
   * `write()` returns false once this many bytes are buffered. Default: 256 KiB, one stream window,
   * so that the writer can keep the window full.
   */
  readonly sendBufferBytes?: number;
  /**
   * The maximum number of concurrent streams that a peer may open. Bidirectional and unidirectional
   * streams are counted separately. Default: 1,024.
   */
  readonly maxStreams?: number;
  /**
   * Whether the transport has `tcp`, as the transport `auto` does. Its connections share the faults
   * of their link, and have those of the host name `HOST.tcp`: `cut("a", "b.tcp")` drops only their
   * packets from `a` to `b`. `refuse` works alike. Default: false.
   */
  readonly hasTcp?: boolean;
}

/** Options of {@link createMemoryTransport}. */
export interface MemoryTransportOptions extends MemoryTransportLimits {
  /** The local identity. Peers see it as `connection.peer`. */
  readonly identity: PeerIdentity;
  /** The host name in this transport's addresses. Default: `localhost`. */
  readonly host?: string;
  /** Accepts or rejects a peer. Its chain is its identity as JSON. Default: accepts every peer. */
  readonly identify?: Identify;
}

/** {@link MemoryTransportLimits} with all defaults applied. */
export type MemoryTransportConfig = Required<MemoryTransportLimits>;

/** The limits of both ends of a connection. Each end's receive limits constrain the other end. */
export interface ConnectionLimits {
  readonly own: MemoryTransportConfig;
  readonly peer: MemoryTransportConfig;
}

export const transportTable: OptionTable<MemoryTransportConfig> = {
  connectTimeoutMs: [5_000, between(1, 3_600_000)],
  idleTimeoutMs: [10_000, between(4, 3_600_000)],
  streamWindowBytes: [256 * 1024, integer(1, 2 ** 30)],
  connectionWindowBytes: [4 * 1024 * 1024, integer(1, 2 ** 32)],
  sendBufferBytes: [256 * 1024, integer(1, maxSendBufferBytes)],
  maxStreams: [1_024, integer(1, 1_000_000)],
  hasTcp: [false, boolean],
};

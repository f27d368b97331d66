import type { Logger } from "./observability.ts";
import type { Random } from "./random.ts";
import type { Clock, Scheduler } from "./time.ts";
import type { Identify, TlsCredentials } from "./transport.ts";

/**
 * The options that the QUIC and TCP transports share, with the same meaning and defaults. An option
 * set to `undefined` takes its default.
 */
export interface TlsTransportOptions {
  /** The local certificate and key, and the trusted authorities. Both sides always authenticate. */
  readonly credentials: TlsCredentials;
  /** Derives a peer's identity from its certificates, and accepts or rejects the peer. */
  readonly identify: Identify;
  /**
   * The DNS name that a node's certificate must contain, regardless of the address dialed. Default:
   * `node.octopii.internal`.
   */
  readonly serverName?: string;
  /**
   * The default timeout of `connect()`, including name resolution and handshake. Default: 5,000.
   */
  readonly connectTimeoutMs?: number;
  /** How long an incoming connection may take to authenticate. Default: 5,000. */
  readonly handshakeTimeoutMs?: number;
  /**
   * How long a connection may receive nothing before it is closed. Keep-alives are sent at a third
   * of this interval on TCP, and after half of it on QUIC. Detection can take two thirds longer
   * on TCP. A peer whose certificate expires or loses its authority is also disconnected within
   * this time. Default: 10,000.
   */
  readonly idleTimeoutMs?: number;
  /**
   * The maximum number of incoming connections per listen address, including those still in the
   * handshake, and separately the maximum number of outgoing connections. Beyond it, incoming
   * attempts are refused and `connect()` rejects. Default: 3,072.
   */
  readonly maxConnections?: number;
  /**
   * The maximum number of unauthenticated incoming connections per listen address. Beyond it, the
   * oldest is dropped. Default: 128.
   */
  readonly maxPendingHandshakes?: number;
  /**
   * How many streams of each kind (bidirectional, unidirectional) the peer may have open on one
   * connection. Default: 4,096.
   */
  readonly maxIncomingStreams?: number;
  /**
   * `write()` returns false once a stream has this many unsent bytes, and throws above 16 MiB.
   * Default: 256 KiB.
   */
  readonly sendBufferBytes?: number;
  /**
   * The flow control window of a stream: how many unread bytes the peer may send. Default: 1 MiB,
   * or `connectionWindowBytes` if that is less.
   *
   * On QUIC it grows up to eightfold while the reader keeps up. On TCP, see `Stream.widenWindow`.
   */
  readonly streamWindowBytes?: number;
  /**
   * The flow control window shared by all streams of a connection. If unread streams use it up, the
   * other streams of that connection stall too. Default: 64 MiB, or `streamWindowBytes` if that is
   * more.
   */
  readonly connectionWindowBytes?: number;
  /**
   * A file to append TLS secrets to, so that tools such as Wireshark can decrypt captured traffic.
   * For debugging only: it exposes every connection. Default: none.
   */
  readonly insecureKeyLogFile?: string;
}

/** An IP address and its family. */
export interface ResolvedHost {
  readonly host: string;
  readonly family: 4 | 6;
}

/**
 * Resolves a host name or IP address to at least one address, in order of preference. Rejects with
 * the system error, such as `ENOTFOUND`.
 * @param signal - Aborts when the result is no longer needed. The function may ignore it.
 */
export type ResolveHost = (
  host: string,
  signal?: AbortSignal,
) => Promise<readonly [ResolvedHost, ...ResolvedHost[]]>;

/** The dependencies that the QUIC and TCP transports share. Tests and simulations replace them. */
export interface TransportDependencies {
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Runs timers, and work that waits for the next event loop turn. Default: the system's. */
  readonly scheduler?: Scheduler;
  /**
   * Generates connection IDs, token keys and keep-alive probes, so it must be unpredictable to
   * peers. Default: the system's secure generator.
   */
  readonly random?: Random;
  /** Called for each `listen()` and `connect()`. Default: the system's name resolver. */
  readonly resolveHost?: ResolveHost;
  /**
   * Receives, among others, the daily warning that the transport's own certificate is about to
   * expire. Default: prints that warning to stderr, and discards all other messages.
   */
  readonly logger?: Logger;
}

/** {@link TlsTransportOptions} with the defaults applied. */
export type TlsTransportConfig = Required<Omit<TlsTransportOptions, "insecureKeyLogFile">> & {
  readonly insecureKeyLogFile: string | null;
};

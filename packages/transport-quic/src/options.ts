import { integer, oneOf } from "@octopii/common";
import type { TlsTransportOptions } from "@octopii/interfaces";
import { resolveTransportOptions, sharedDefaults } from "@octopii/transport-common";

/** Options of {@link createQuicTransport}. */
export interface QuicTransportOptions extends TlsTransportOptions {
  /** How long a Retry token is valid (RFC 9000 §8.1.2). Default: 10,000. */
  readonly retryTokenLifetimeMs?: number;
  /** How many bytes an incoming connection may send before it is authenticated. Default: 64 KiB. */
  readonly maxHandshakeBytes?: number;
  /**
   * The largest UDP payload to send, from 1,200 to 16,383. There is no path MTU discovery, so raise
   * it only if the whole path supports the size. Default: 1,200.
   */
  readonly udpPayloadBytes?: number;
  /**
   * The receive and send buffer size to request for each socket. The operating system may grant
   * less. Default: 4 MiB.
   */
  readonly systemBufferBytes?: number;
  /** The congestion control algorithm. Default: `cubic`. */
  readonly congestionControl?: "cubic" | "reno" | "bbr";
}

/** {@link QuicTransportOptions} with the defaults applied. */
export type QuicTransportConfig = Required<Omit<QuicTransportOptions, "insecureKeyLogFile">> & {
  readonly insecureKeyLogFile: string | null;
};

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** The default value of every option that has one. */
export const quicTransportDefaults: Omit<QuicTransportConfig, "credentials" | "identify"> = {
  ...sharedDefaults,
  // A client needs one round trip. This allows for a slow path and a lost packet.
  retryTokenLifetimeMs: 10_000,
  // A handshake with a certificate chain of a few KiB, with each packet retransmitted several
  // times.
  maxHandshakeBytes: 64 * kibibyte,
  // Every path that supports QUIC carries this size (RFC 9000 §14).
  udpPayloadBytes: 1_200,
  // One burst from a fast sender. Linux grants 208 KiB unless net.core.rmem_max is raised.
  systemBufferBytes: 4 * mebibyte,
  congestionControl: "cubic",
};

/**
 * Applies the defaults and validates the options.
 * @throws RangeError that lists every invalid option.
 */
export function resolveQuicTransportOptions(options: QuicTransportOptions): QuicTransportConfig {
  return resolveTransportOptions<QuicTransportConfig>("QUIC", options, quicTransportDefaults, {
    retryTokenLifetimeMs: integer(10, 24 * 60 * 60 * 1000),
    maxHandshakeBytes: integer(8 * kibibyte, 16 * mebibyte),
    // Below the engine's initial window of 48 KiB, its sender overruns the window and the peer
    // closes the connection.
    connectionWindowBytes: integer(64 * kibibyte, 512 * mebibyte),
    // RFC 9000 §14 requires 1,200. The engine builds packets of at most 16,383.
    udpPayloadBytes: integer(1_200, 16_383),
    systemBufferBytes: integer(kibibyte, 1024 * mebibyte),
    congestionControl: oneOf("cubic", "reno", "bbr"),
  });
}

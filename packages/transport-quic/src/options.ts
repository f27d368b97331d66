import { aFunction, getDefaults, integer, type OptionTable } from "@octopii/common";
import type { PeerIdentity, TlsTransportConfig, TlsTransportOptions } from "@octopii/interfaces";
import { resolveTransportOptions, sharedTable } from "@octopii/transport-common";

/** Options of {@link createQuicTransport}. */
export interface QuicTransportOptions extends TlsTransportOptions {
  /**
   * The largest UDP payload to send, from 1,200 to 16,383. There is no path MTU discovery, so raise
   * it only if the whole path supports the size. Default: 1,200.
   */
  readonly udpPayloadBytes?: number;
  /**
   * Returns why an identified peer may not use QUIC now, or null. The engine gets no 1-RTT packet
   * of a refused peer, and the dial fails with `HANDSHAKE_FAILED`. Open connections are checked
   * again periodically. Must not throw. Default: refuses no peer.
   */
  readonly findRefusal?: (peer: PeerIdentity) => string | null;
}

/** {@link QuicTransportOptions} with the defaults applied. */
export type QuicTransportConfig = TlsTransportConfig &
  Required<Pick<QuicTransportOptions, "udpPayloadBytes" | "findRefusal">>;

const table: OptionTable<QuicTransportConfig> = {
  ...sharedTable,
  // Below the engine's initial window of 48 KiB, its sender overruns the window and the peer closes
  // the connection.
  connectionWindowBytes: [
    sharedTable.connectionWindowBytes[0],
    integer(64 * 1024, 512 * 1024 ** 2),
  ],
  // Every QUIC path carries 1,200 bytes (RFC 9000 §14). The engine builds at most 16,383.
  udpPayloadBytes: [1_200, integer(1_200, 16_383)],
  findRefusal: [() => null, aFunction],
};

/** The default value of every option that has one. */
export const quicTransportDefaults: Omit<QuicTransportConfig, "credentials" | "identify"> =
  getDefaults(table);

/**
 * Applies the defaults and validates the options.
 * @throws RangeError that lists every invalid option.
 */
export function resolveQuicTransportOptions(options: QuicTransportOptions): QuicTransportConfig {
  return resolveTransportOptions("QUIC", table, options);
}

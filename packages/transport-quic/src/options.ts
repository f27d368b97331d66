import {
  aFunction,
  boolean,
  getDefaults,
  integer,
  nullable,
  type OptionTable,
} from "@octopii/common";
import type { PeerIdentity, TlsTransportConfig, TlsTransportOptions } from "@octopii/interfaces";
import { resolveTransportOptions, sharedTable } from "@octopii/transport-common";
import { basePayloadBytes, maxPayloadBytes } from "./wire/packet.ts";

/** Options of {@link createQuicTransport}. */
export interface QuicTransportOptions extends TlsTransportOptions {
  /**
   * The largest UDP payload to send, from 1,200 to 16,383. A connection falls back to 1,200 while
   * its path drops larger datagrams. Default: null, which uses the link's MTU for a peer in a local
   * subnet on Linux, and 1,200 otherwise. Larger datagrams cost less CPU time. The best value is
   * the path's MTU minus 28, or minus 48 for IPv6.
   */
  readonly udpPayloadBytes?: number | null;
  /**
   * Returns why an identified peer may not use QUIC now, or null. The engine gets no 1-RTT packet
   * of a refused peer, and the dial fails with `HANDSHAKE_FAILED`. Open connections are checked
   * again periodically. An exception or any other result is logged, and refuses the peer. Default:
   * refuses no peer.
   */
  readonly findRefusal?: (peer: PeerIdentity) => string | null;
  /**
   * Whether each UDP socket runs on a worker thread. Without one, a process receives at most 32
   * datagrams per turn of its event loop, and falls behind if its turns are long. A thread costs
   * about 7 MiB and adds latency. Default: false.
   */
  readonly socketThread?: boolean;
}

/** {@link QuicTransportOptions} with the defaults applied. */
export type QuicTransportConfig = TlsTransportConfig &
  Required<Pick<QuicTransportOptions, "udpPayloadBytes" | "findRefusal" | "socketThread">>;

const table: OptionTable<QuicTransportConfig> = {
  ...sharedTable,
  // Below the engine's initial window of 48 KiB, its sender overruns the window and the peer closes
  // the connection.
  connectionWindowBytes: [
    sharedTable.connectionWindowBytes[0],
    integer(64 * 1024, 512 * 1024 ** 2),
  ],
  udpPayloadBytes: [null, nullable(integer(basePayloadBytes, maxPayloadBytes))],
  findRefusal: [() => null, aFunction],
  socketThread: [false, boolean],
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

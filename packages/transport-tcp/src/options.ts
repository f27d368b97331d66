import { getDefaults, integer, type OptionTable } from "@octopii/common";
import type { TlsTransportConfig, TlsTransportOptions } from "@octopii/interfaces";
import { resolveTransportOptions, sharedTable } from "@octopii/transport-common";

/** Options of {@link createTcpTransport}. */
export interface TcpTransportOptions extends TlsTransportOptions {
  /**
   * The largest data frame to send or accept, from 1 KiB to 1 MiB. It bounds how long one busy
   * stream can delay the others. A larger frame is rejected by its header, before memory is
   * allocated. TLS splits frames into records of 16 KiB regardless. Default: 64 KiB.
   */
  readonly maxFrameBytes?: number;
}

/** {@link TcpTransportOptions} with the defaults applied. */
export type TcpTransportConfig = TlsTransportConfig & { readonly maxFrameBytes: number };

const table: OptionTable<TcpTransportConfig> = {
  ...sharedTable,
  // Four TLS records. The header overhead is negligible, and at 100 MB/s another stream waits less
  // than a millisecond.
  maxFrameBytes: [64 * 1024, integer(1024, 1024 * 1024)],
};

/** The default value of every option that has one. */
export const tcpTransportDefaults: Omit<TcpTransportConfig, "credentials" | "identify"> =
  getDefaults(table);

/**
 * Applies the defaults and validates the options.
 * @throws RangeError that lists every invalid option.
 */
export function resolveTcpTransportOptions(options: TcpTransportOptions): TcpTransportConfig {
  return resolveTransportOptions("TCP", table, options);
}

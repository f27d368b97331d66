import {
  aFunction,
  anything,
  integer,
  nullable,
  type OptionTable,
  OptionValidator,
  text,
} from "@octopii/common";
import type { TlsTransportConfig, TlsTransportOptions } from "@octopii/interfaces";
import { maxSendBufferBytes } from "./base-stream.ts";

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const dayMs = 24 * 60 * 60 * 1000;
const count = integer(1, 1_000_000);

/** The options that both transports have. */
export const sharedTable: OptionTable<TlsTransportConfig> = {
  credentials: [undefined, anything],
  identify: [undefined, aFunction],
  // @octopii/certificates puts this name in every node certificate.
  serverName: ["node.octopii.internal", text("a DNS name")],
  // Allows for two lost handshake packets, which are retransmitted after 1 s and 2 s.
  connectTimeoutMs: [5_000, integer(10, dayMs)],
  handshakeTimeoutMs: [5_000, integer(10, dayMs)],
  // Outlasts a garbage collection pause or a brief overload, but detects a dead peer quickly.
  idleTimeoutMs: [10_000, integer(100, dayMs)],
  // A node's default maxClients plus its reserve. An idle connection uses about 100 KiB.
  maxConnections: [3_072, count],
  // Enough for a whole cluster that restarts at once. In QUIC, only validated addresses count.
  maxPendingHandshakes: [128, count],
  // Several times the number of calls in flight on a busy RPC connection.
  maxIncomingStreams: [4_096, count],
  // A few event loop turns of data at full speed.
  sendBufferBytes: [256 * kibibyte, integer(kibibyte, maxSendBufferBytes)],
  // Sustains 100 MB/s at a round-trip time of 10 ms.
  streamWindowBytes: [mebibyte, integer(16 * kibibyte, 512 * mebibyte)],
  // More than all transfers, snapshots and calls between two nodes can leave unread, so that they
  // cannot block heartbeats.
  connectionWindowBytes: [64 * mebibyte, integer(32 * kibibyte, 512 * mebibyte)],
  insecureKeyLogFile: [null, nullable(text("a path"))],
};

/**
 * Applies the defaults and validates the options.
 * @throws RangeError that lists every unknown or invalid option.
 */
export function resolveTransportOptions<Config extends TlsTransportConfig>(
  name: string,
  table: OptionTable<Config>,
  options: TlsTransportOptions,
): Config {
  const validator = new OptionValidator();
  const config = validator.resolve(table, options);
  const pem = text("PEM text");
  const credentials = { ...config.credentials };
  validator.check(
    credentials,
    { certificate: pem, privateKey: pem, authorities: pem },
    "credentials.",
  );
  let { streamWindowBytes, connectionWindowBytes }: TlsTransportConfig = config;
  if (connectionWindowBytes < streamWindowBytes) {
    if (options.streamWindowBytes === undefined) streamWindowBytes = connectionWindowBytes;
    else if (options.connectionWindowBytes === undefined) connectionWindowBytes = streamWindowBytes;
    else validator.add("connectionWindowBytes", "must be at least streamWindowBytes");
  }
  validator.throwIfInvalid(`${name} transport`);
  return { ...config, credentials, streamWindowBytes, connectionWindowBytes };
}

import {
  integer,
  nullable,
  OptionValidator,
  type Rules,
  rule,
  text,
  withDefaults,
} from "@octopii/common";
import type { TlsTransportOptions } from "@octopii/interfaces";
import type { SharedConfig } from "./context.js";

type Defaults<Config> = Omit<Config, "credentials" | "identify">;

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const dayMs = 24 * 60 * 60 * 1000;

/** The defaults of the options that both transports have. */
export const sharedDefaults: Defaults<SharedConfig> = {
  // @octopii/certificates puts this name in every node certificate.
  serverName: "node.octopii.internal",
  // Allows for two lost handshake packets, which are retransmitted after 1 s and 2 s.
  connectTimeoutMs: 5_000,
  handshakeTimeoutMs: 5_000,
  // Outlasts a garbage collection pause or a brief overload, but detects a dead peer quickly.
  idleTimeoutMs: 10_000,
  // A node's default maxClients plus its reserve. An idle connection uses about 100 KiB.
  maxConnections: 3_072,
  // Enough for a whole cluster that restarts at once. In QUIC, only validated addresses count.
  maxPendingHandshakes: 128,
  // Several times the number of calls in flight on a busy RPC connection.
  maxIncomingStreams: 4_096,
  maxWaitingStreams: 4_096,
  // A few event loop turns of data at full speed.
  sendBufferBytes: 256 * kibibyte,
  maxSendBufferBytes: 16 * mebibyte,
  // Sustains 100 MB/s at a round-trip time of 10 ms.
  streamWindowBytes: mebibyte,
  // More than all transfers, snapshots and calls between two nodes can leave unread, so that they
  // cannot block heartbeats.
  connectionWindowBytes: 64 * mebibyte,
  insecureKeyLogFile: null,
};

/**
 * Applies the defaults and validates the options.
 * @param rules - the rules for the transport's own options and for `connectionWindowBytes`.
 * @throws RangeError that lists every unknown or invalid option.
 */
export function resolveTransportOptions<Config extends SharedConfig>(
  name: string,
  options: TlsTransportOptions,
  defaults: Defaults<Config>,
  rules: Partial<Rules<Config>>,
): Config {
  const subject = `${name} transport`;
  const validator = new OptionValidator().rejectUnknown(options, {
    ...defaults,
    credentials: true,
    identify: true,
  });
  if (typeof options !== "object" || options === null) validator.throwIfInvalid(subject);
  const { credentials, identify } = options;
  const config = { ...withDefaults<object>(defaults, options), credentials, identify } as Config;
  const count = integer(1, 1_000_000);
  const pem = text("PEM text");
  validator
    .check<SharedConfig>(config, {
      identify: rule("a function", (value) => typeof value === "function"),
      serverName: text("a DNS name"),
      connectTimeoutMs: integer(10, dayMs),
      handshakeTimeoutMs: integer(10, dayMs),
      idleTimeoutMs: integer(100, dayMs),
      maxConnections: count,
      maxPendingHandshakes: count,
      maxIncomingStreams: count,
      maxWaitingStreams: count,
      sendBufferBytes: integer(kibibyte, 1024 * mebibyte),
      maxSendBufferBytes: integer(kibibyte, 1024 * mebibyte),
      streamWindowBytes: integer(16 * kibibyte, 512 * mebibyte),
      insecureKeyLogFile: nullable(text("a path")),
    })
    .check(config, rules)
    .check(
      credentials ?? {},
      { certificate: pem, privateKey: pem, authorities: pem },
      "credentials.",
    );
  if (config.maxSendBufferBytes < config.sendBufferBytes)
    validator.add("maxSendBufferBytes", "must be at least sendBufferBytes");
  if (config.connectionWindowBytes < config.streamWindowBytes)
    validator.add("connectionWindowBytes", "must be at least streamWindowBytes");
  validator.throwIfInvalid(subject);
  return { ...config, credentials: { ...credentials } };
}

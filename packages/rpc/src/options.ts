import {
  getDefaults,
  integer,
  maxTimerMs,
  type OptionTable,
  OptionValidator,
} from "@octopii/common";
import { cborLimitRules, defaultCborDepth, defaultMaxItems } from "./codecs/cbor-codec.ts";

/** Options of `createRpc`. Every limit is finite, and `undefined` selects the default. */
export interface RpcOptions {
  /**
   * The timeout of calls that do not set one, and of one-way handlers. Default: 10 s, or
   * `maxTimeoutMs` if that is less.
   */
  readonly defaultTimeoutMs?: number;
  /**
   * The longest timeout. A local call above it fails with a RangeError, and a peer's timeout is
   * capped to it. Default: 10 minutes, or `defaultTimeoutMs` if that is more.
   */
  readonly maxTimeoutMs?: number;
  /**
   * The largest frame in either direction, counting payload, method name, metadata and up to 16
   * bytes of header. Use the same value on both ends. Default: 4 MiB.
   */
  readonly maxFrameBytes?: number;
  /**
   * The limit on the values in one CBOR message of a service, counting keys and containers. A value
   * can take 200 bytes once decoded. Use the same limit on both ends. A `cborCodec()` that sets its
   * own limit keeps it. Default: 250,000.
   */
  readonly maxItems?: number;
  /** Like `maxItems`, for the nesting of a message: 1 to 512. Default: 64. */
  readonly maxDepth?: number;
  /**
   * The limit on each stream's write queue, apart from the one large message that each streaming
   * call may have in it. Calls and responses beyond it fail with
   * `RESOURCE_EXHAUSTED`, except that the unary calls of `connect()` and of a channel wait. A
   * server stops reading requests while its queue is a quarter full.
   * Default: 64 MiB, or `maxFrameBytes` if that is more.
   */
  readonly maxQueuedBytes?: number;
  /**
   * The limit on pending calls per connection. Further calls are rejected, except that the unary
   * calls of `connect()` and of a channel wait. Default: 4,096.
   */
  readonly maxOutboundCalls?: number;
  /**
   * The limit on running handlers per connection. Further requests are rejected. Default: 8,192.
   */
  readonly maxInboundCalls?: number;
  /**
   * The limit on the total payload size of a connection's running handlers. Further requests are
   * rejected. A caller paces its streams by its own value, and `connect()` and a channel keep their
   * pending requests below it. Default: 64 MiB, or `maxFrameBytes` if that is more.
   */
  readonly maxInboundBytes?: number;
  /**
   * The limit on running handlers across all connections, including closed ones. Further requests
   * are rejected. Default: 32,768.
   */
  readonly maxHandlers?: number;
  /**
   * The memory budget for incoming requests and their responses across all connections. One
   * connection may use a quarter of it. Beyond it, requests and responses above 1 KiB fail with
   * `RESOURCE_EXHAUSTED`. Streams instead wait before they produce their next message. The grown
   * windows of streams, also of a caller's, use up to a quarter. Usage may exceed the budget by one
   * frame for each connection. Default: 256 MiB.
   *
   * Each client may leave about 16 MiB of uploads unread. If you lower this or `maxInboundBytes` on
   * a server, lower them on its clients too. A message's size is known only once it exists. If
   * streams produce their first large messages at the same moment, and those exceed half of the
   * budget for one client, the rest fail with `RESOURCE_EXHAUSTED`. Start with messages of 64 KiB.
   */
  readonly maxMemoryBytes?: number;
}

/** {@link RpcOptions} after defaults and validation. */
export type RpcConfig = Readonly<Required<RpcOptions>>;

const table: OptionTable<RpcConfig> = {
  // About ten Raft election timeouts: a call survives a leader change, and still detects a dead
  // peer promptly.
  defaultTimeoutMs: [10_000, integer(1, maxTimerMs)],
  // Long enough for the slowest admin request, and short enough that an abandoned call frees its
  // memory.
  maxTimeoutMs: [600_000, integer(1, maxTimerMs)],
  // gRPC's default. Larger payloads should use the shipping lane.
  maxFrameBytes: [4_194_304, integer(32_768, 1_073_741_824)],
  maxItems: [defaultMaxItems, cborLimitRules.maxItems],
  maxDepth: [defaultCborDepth, cborLimitRules.maxDepth],
  // Sixteen maximum-size frames. This absorbs a burst and bounds the cost of a stalled peer.
  maxQueuedBytes: [67_108_864, integer(32_768, 4_294_967_296)],
  // Ten times the concurrency that saturates one core over loopback.
  maxOutboundCalls: [4_096, integer(1, 16_777_216)],
  // Twice `maxOutboundCalls`, because a caller frees its slot before the handler sees the
  // cancellation.
  maxInboundCalls: [8_192, integer(1, 16_777_216)],
  // Sixteen maximum-size frames.
  maxInboundBytes: [67_108_864, integer(32_768, 1_099_511_627_776)],
  // Four connections at their limit.
  maxHandlers: [32_768, integer(1, 16_777_216)],
  // Four connections at their limit.
  maxMemoryBytes: [268_435_456, integer(1_048_576, 1_099_511_627_776)],
};

/** The defaults of {@link RpcOptions}. */
export const rpcDefaults: RpcConfig = getDefaults(table);

/**
 * Applies the defaults and validates the options.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveRpcOptions(options: RpcOptions = {}): RpcConfig {
  const validator = new OptionValidator();
  const config = { ...validator.resolve(table, options) };
  // Comparing options makes sense only if each one is valid.
  validator.throwIfInvalid("RPC");
  if (options.defaultTimeoutMs === undefined)
    config.defaultTimeoutMs = Math.min(config.defaultTimeoutMs, config.maxTimeoutMs);
  if (options.maxTimeoutMs === undefined)
    config.maxTimeoutMs = Math.max(config.defaultTimeoutMs, config.maxTimeoutMs);
  if (config.defaultTimeoutMs > config.maxTimeoutMs)
    validator.add("defaultTimeoutMs", "must not exceed maxTimeoutMs");
  // A small queue does not lower `maxFrameBytes`, because both ends must use the same value.
  for (const name of ["maxQueuedBytes", "maxInboundBytes"] as const) {
    if (config[name] >= config.maxFrameBytes) continue;
    if (options[name] === undefined) config[name] = config.maxFrameBytes;
    else validator.add(name, `must be at least maxFrameBytes (${config.maxFrameBytes})`);
  }
  validator.throwIfInvalid("RPC");
  return Object.freeze(config);
}

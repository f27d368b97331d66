import { integer, maxTimerMs, OptionValidator, type Rules, withDefaults } from "@octopii/common";
import { maxChunkBytes } from "./protocol/frame-format.js";

/** Options of `createShippingLane`. Every limit is finite, and `undefined` selects the default. */
export interface ShippingLaneOptions {
  /**
   * The number of bytes read, checksummed and written at a time. Together with the stream's
   * buffers, it bounds the memory of a transfer. Default: 256 KiB.
   */
  readonly chunkBytes?: number;
  /**
   * Either side aborts a transfer that makes no progress for this long. It does not limit the total
   * duration. Default: 30 s.
   */
  readonly noProgressTimeoutMs?: number;
  /** The rate limit for all outgoing transfers together. Default: 0, which means no limit. */
  readonly maxBytesPerSecond?: number;
  /** The largest file or stream to receive. `maxBytes` overrides it. Default: 64 GiB. */
  readonly maxFileBytes?: number;
  /** The largest transfer to receive into memory. `toMemory()` can override it. Default: 64 MiB. */
  readonly maxMemoryBytes?: number;
  /**
   * The limit on the total size of concurrent transfers into memory. Further ones fail with `BUSY`.
   * Default: 256 MiB.
   */
  readonly maxMemoryTotalBytes?: number;
  /**
   * The limit on concurrent outgoing transfers per connection. Further ones are queued. Default:
   * 16.
   */
  readonly maxSendingPerConnection?: number;
  /**
   * The limit on queued outgoing transfers per connection. Further ones fail with `BUSY`. Default:
   * 1,024.
   */
  readonly maxWaitingPerConnection?: number;
  /**
   * The limit on concurrent incoming transfers per peer. Further ones fail with `BUSY`. Default:
   * 32.
   */
  readonly maxReceivingPerPeer?: number;
  /**
   * The limit on concurrent incoming transfers from all peers. Further ones fail with `BUSY`.
   * Default: 128.
   */
  readonly maxReceiving?: number;
  /**
   * The number of partial files kept per directory for resumption. The oldest are removed first,
   * and 0 keeps none. Default: 128.
   */
  readonly maxPartialFiles?: number;
  /** The limit on the total size of partial files per directory. Default: 64 GiB. */
  readonly maxPartialBytes?: number;
  /**
   * Older partial files are not resumed. They are removed when the next file is received into their
   * directory. Default: 3 days.
   */
  readonly maxPartialAgeMs?: number;
}

/**
 * {@link ShippingLaneOptions} after defaults and validation.
 * @internal
 */
export type ShippingLaneConfig = Readonly<Required<ShippingLaneOptions>>;

/** The defaults of {@link ShippingLaneOptions}. */
export const shippingLaneDefaults: ShippingLaneConfig = Object.freeze({
  /**
   * Large enough to amortise per-chunk costs, and small enough that hashing a chunk does not block
   * the event loop.
   */
  chunkBytes: 262_144,
  /**
   * Three times the transports' idle timeout, so that a brief stall is tolerated and the transport
   * detects a dead link first.
   */
  noProgressTimeoutMs: 30_000,
  /** Transfers already yield to other traffic on their connection. */
  maxBytesPerSecond: 0,
  /**
   * Larger than typical snapshots and images, but small enough that one mistake does not fill a
   * disk.
   */
  maxFileBytes: 68_719_476_736,
  /** Affordable for a small process. Larger content should be saved to a file. */
  maxMemoryBytes: 67_108_864,
  /** Four times `maxMemoryBytes`. */
  maxMemoryTotalBytes: 268_435_456,
  /** More concurrency does not increase a connection's throughput; it only slows each transfer. */
  maxSendingPerConnection: 16,
  /** Allows a burst of a thousand files. A queued transfer holds only its options and a promise. */
  maxWaitingPerConnection: 1_024,
  /** Twice `maxSendingPerConnection`, because the sender frees a slot before the receiver does. */
  maxReceivingPerPeer: 32,
  /** Four peers at their limit: about 64 MiB with 256 KiB chunks. */
  maxReceiving: 128,
  /** Equals `maxReceiving`, so that every transfer in progress at shutdown can be resumed. */
  maxPartialFiles: 128,
  /** Equals `maxFileBytes`. */
  maxPartialBytes: 68_719_476_736,
  /** Three days, so that a transfer interrupted on Friday can be resumed on Monday. */
  maxPartialAgeMs: 259_200_000,
});

const rules: Rules<ShippingLaneConfig> = {
  chunkBytes: integer(1_024, maxChunkBytes),
  noProgressTimeoutMs: integer(1, maxTimerMs),
  maxBytesPerSecond: integer(0),
  maxFileBytes: integer(0),
  maxMemoryBytes: integer(0, 4_294_967_296),
  maxMemoryTotalBytes: integer(0, 1_099_511_627_776),
  maxSendingPerConnection: integer(1, 65_536),
  maxWaitingPerConnection: integer(0, 1_048_576),
  maxReceivingPerPeer: integer(1, 65_536),
  maxReceiving: integer(1, 1_048_576),
  maxPartialFiles: integer(0, 4_096),
  maxPartialBytes: integer(0),
  maxPartialAgeMs: integer(1),
};

/**
 * Applies the defaults and validates the options.
 * @throws {RangeError} listing every invalid option.
 * @internal
 */
export function resolveShippingLaneOptions(options: ShippingLaneOptions = {}): ShippingLaneConfig {
  const config = withDefaults(shippingLaneDefaults, options);
  new OptionValidator()
    .rejectUnknown(options, config)
    .check(config, rules)
    .throwIfInvalid("shipping lane");
  return Object.freeze(config);
}

/**
 * Validates a per-transfer option.
 * @throws {RangeError} unless it is an integer of at least `min`.
 */
export function checkNumber(name: string, value: number, min: number): void {
  if (Number.isSafeInteger(value) && value >= min) return;
  throw new RangeError(`${name} must be an integer of at least ${min}, not ${String(value)}.`);
}

import { integer, maxTimerMs, type OptionTable, optional, resolveOptions } from "@octopii/common";
import { maxChunkBytes } from "./protocol/frame-format.ts";

/** Options of `createShippingLane`. Every limit is finite, and `undefined` selects the default. */
export interface ShippingLaneOptions {
  /**
   * The number of bytes read, checksummed and written at a time. Together with the stream's
   * buffers, it bounds the memory of a transfer. The sender's value applies. A transfer reports
   * progress and resumes in whole chunks. Default: 256 KiB, or 1 MiB for a file or buffer of 32 MiB
   * or more.
   */
  readonly chunkBytes?: number | undefined;
  /**
   * Either side aborts a transfer that makes no progress for this long. It does not limit the total
   * duration. Default: 30 s.
   */
  readonly noProgressTimeoutMs?: number;
  /**
   * How long the application may take for one step of an incoming transfer: a handler to accept it,
   * a sink to take a chunk or to finish, and a handler to return afterwards. Meanwhile the peer and
   * the queued transfers keep waiting, whatever their `noProgressTimeoutMs`. Default: 10 minutes.
   */
  readonly handlerTimeoutMs?: number;
  /** The rate limit for all outgoing transfers together. Default: 0, which means no limit. */
  readonly maxBytesPerSecond?: number;
  /** The largest file or stream to receive. `maxBytes` overrides it. Default: 64 GiB. */
  readonly maxFileBytes?: number;
  /** The largest transfer to receive into memory. `toMemory()` can override it. Default: 64 MiB. */
  readonly maxMemoryBytes?: number;
  /**
   * The limit on the total size of concurrent transfers into memory. Further ones wait in order,
   * for up to `handlerTimeoutMs`. A stream has no known size, so it fails with `BUSY` instead.
   * Default: 256 MiB.
   */
  readonly maxMemoryTotalBytes?: number;
  /**
   * The limit on concurrent outgoing transfers per connection. Up to 65,536 more are queued, and
   * further ones fail with `BUSY`. A queued stream is not read, so a producer that feeds several
   * streams in turn needs a place for each. Default: 16.
   *
   * Such a producer also needs a higher `maxReceivingPerPeer` on the receiver, or its streams time
   * out.
   */
  readonly maxSendingPerConnection?: number;
  /**
   * The limit on concurrent incoming transfers per peer. All peers together may have four times as
   * many. Up to 128 more per peer and 1,024 in total are queued, and further ones fail with `BUSY`.
   * Default: 32.
   */
  readonly maxReceivingPerPeer?: number;
  /** The limit on the total size of partial files per directory. Default: 64 GiB. */
  readonly maxPartialBytes?: number;
}

/** {@link ShippingLaneOptions} after defaults and validation. */
export type ShippingLaneConfig = Required<ShippingLaneOptions>;

/**
 * Each chunk costs a read, a write and an acknowledgement, so larger ones are faster. They also
 * make progress and resumption coarser, so only content with at least 32 of them gets the larger
 * size. Both sizes are small enough that hashing a chunk does not block the event loop.
 */
export const getDefaultChunkBytes = (size: number | null): number =>
  size !== null && size >= 33_554_432 ? 1_048_576 : 262_144;

const table: OptionTable<ShippingLaneConfig> = {
  // The default depends on the transfer; see `getDefaultChunkBytes`.
  chunkBytes: [undefined, optional(integer(1_024, maxChunkBytes))],
  // Three times the transports' idle timeout, so that a brief stall is tolerated and the transport
  // detects a dead link first.
  noProgressTimeoutMs: [30_000, integer(1, maxTimerMs)],
  // Slow code looks like code that hangs, and a slow import must not fail.
  handlerTimeoutMs: [600_000, integer(1, maxTimerMs)],
  // Transfers already yield to other traffic on their connection.
  maxBytesPerSecond: [0, integer(0)],
  // Larger than typical snapshots and images, but small enough that one mistake does not fill a
  // disk.
  maxFileBytes: [68_719_476_736, integer(0)],
  // Affordable for a small process. Larger content should be saved to a file.
  maxMemoryBytes: [67_108_864, integer(0, 4_294_967_296)],
  // Four times `maxMemoryBytes`.
  maxMemoryTotalBytes: [268_435_456, integer(0, 1_099_511_627_776)],
  // More concurrency does not increase a connection's throughput; it only slows each transfer.
  maxSendingPerConnection: [16, integer(1, 65_536)],
  // Twice `maxSendingPerConnection`, because the sender frees a slot before the receiver does.
  maxReceivingPerPeer: [32, integer(1, 65_536)],
  // Equals `maxFileBytes`.
  maxPartialBytes: [68_719_476_736, integer(0)],
};

/**
 * Applies the defaults and validates the options, as `createShippingLane` does.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveShippingLaneOptions(options: ShippingLaneOptions = {}): ShippingLaneConfig {
  return resolveOptions("shipping lane", table, options);
}

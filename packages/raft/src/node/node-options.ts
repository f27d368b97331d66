import {
  getDefaults,
  integer,
  maxTimerMs,
  type OptionTable,
  OptionValidator,
  positive,
  readRaftLimits,
} from "@octopii/common";
import {
  adaptDefaults,
  type CoreLimits,
  coreLimitTable,
  type RaftOptions,
  raftTable,
  validateCombination,
} from "../options.ts";

/** Options of a {@link RaftNode}: the protocol's and the driver's. */
export interface RaftNodeOptions extends RaftOptions {
  /**
   * The length of a tick. Default 100, so with ten election ticks an election starts 1 to 2 seconds
   * after the leader fails. Must be the same on every member with `leaseReads`.
   */
  readonly tickMs?: number;
  /** The timeout of calls that set none. Default 10,000, which covers several elections. */
  readonly requestTimeoutMs?: number;
  /**
   * The limit on pending proposals. It applies separately to pending reads and to all other calls.
   * Calls over it fail with `BUSY`. Default 16,384.
   */
  readonly maxQueuedProposals?: number;
  /**
   * Take a snapshot after applying this many entries. Default 100,000; 0 disables it.
   *
   * With fixed thresholds, the cost of snapshots per write would grow with the state. After a
   * snapshot of 64 MiB or more, this threshold and `snapshotBytes` therefore apply only once the
   * log has grown by a fifth of that snapshot's size.
   *
   * To take their snapshots at different times, voters with higher IDs use up to twice this number.
   * `snapshotBytes` limits the disk usage, so they lower that instead, by up to half.
   */
  readonly snapshotThreshold?: number;
  /** Take a snapshot after applying this many bytes of entries. Default 256 MiB; 0 disables it. */
  readonly snapshotBytes?: number;
  /**
   * Take a snapshot after slow commands have taken this long, because a restart replays them. Only
   * the time beyond 0.1 ms per entry and per KiB counts, and it must also reach ten times the
   * duration of the last snapshot. Voters vary it like `snapshotThreshold`. Default 1,000; 0
   * disables it, as does a `snapshotThreshold` of 0.
   */
  readonly snapshotApplyMs?: number;
  /**
   * Yield to the event loop after commands have blocked it for this long. Keep it well below the
   * election timeout. Default 50; 0 yields at every opportunity.
   */
  readonly maxApplyMs?: number;
  /**
   * How many entries before a snapshot to keep for slightly lagging followers. Default 10,000.
   * Fewer are kept if they are large: once the log has grown by `snapshotBytes` since an earlier
   * snapshot, this option no longer keeps the entries up to that snapshot.
   */
  readonly trailingEntries?: number;
  /**
   * The rate limit for writing a snapshot and for sending it to each follower, so that it does not
   * starve the log. Default 256 MiB; 0 for no limit.
   *
   * A server also slows a transfer when round trips grow by over 25 ms, so that heartbeats do not
   * queue behind it. On a link whose latency varies that much anyway, a new member catches up
   * slowly.
   */
  readonly snapshotBytesPerSecond?: number;
  /**
   * Abort taking, sending or receiving a snapshot after this long without progress. Default 10,000.
   */
  readonly snapshotStallMs?: number;
  /**
   * How long storage, local or on the receiving follower, may take to sync a fully written
   * snapshot. The node accepts no other snapshot meanwhile. It also limits the promise of the state
   * machine's `snapshot()`. Default 600,000, enough for many gigabytes on a slow disk.
   */
  readonly snapshotSyncMs?: number;
}

/** Internal limits, which are set through `hideRaftLimits`. */
interface NodeLimits extends CoreLimits {
  /**
   * How long an interrupted snapshot transfer can be resumed. Meanwhile the follower keeps the
   * partial data, and the leader keeps the snapshot and up to `maxCatchUpBytes` of log. An election
   * or a restart starts the transfer over. Default 120,000, longer than most outages.
   */
  readonly snapshotResumeMs: number;
  /**
   * How much log to keep, beyond `trailingEntries`, for followers that are receiving a snapshot or
   * catching up from one. A follower that falls further behind needs another snapshot.
   * Default 1 GiB.
   */
  readonly maxCatchUpBytes: number;
  /** How many rounds a new voter gets to catch up. Default 10, as in thesis §4.2.1. */
  readonly catchUpRounds: number;
}

/** {@link RaftNodeOptions} with defaults applied. */
export type RaftNodeConfig = Required<RaftNodeOptions> & NodeLimits;

const mebibyte = 1024 * 1024;
const duration = positive(maxTimerMs);

const table: OptionTable<Required<RaftNodeOptions>> = {
  ...raftTable,
  tickMs: [100, duration],
  requestTimeoutMs: [10_000, duration],
  maxQueuedProposals: [16_384, integer(1)],
  snapshotThreshold: [100_000, integer(0)],
  snapshotBytes: [256 * mebibyte, integer(0)],
  snapshotApplyMs: [1_000, integer(0)],
  maxApplyMs: [50, integer(0)],
  trailingEntries: [10_000, integer(0)],
  snapshotBytesPerSecond: [256 * mebibyte, integer(0)],
  snapshotStallMs: [10_000, duration],
  snapshotSyncMs: [600_000, duration],
};

const limitTable: OptionTable<NodeLimits> = {
  ...coreLimitTable,
  snapshotResumeMs: [120_000, duration],
  maxCatchUpBytes: [1024 * mebibyte, integer(0)],
  catchUpRounds: [10, integer(1)],
};

/** The defaults of {@link RaftNodeOptions}. */
export const raftDefaults: Required<RaftNodeOptions> = getDefaults(table);

/**
 * Applies the defaults and validates the options, as `openRaftNode` does.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveRaftNodeOptions(options: RaftNodeOptions): RaftNodeConfig {
  const validator = new OptionValidator();
  const config = adaptDefaults(validator.resolve(table, options), options);
  const limits = validator.applyDefaults(limitTable, readRaftLimits(options));
  validateCombination(config, validator);
  return { ...config, ...limits };
}

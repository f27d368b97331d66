import {
  anObject,
  boolean,
  checkArgument,
  integer,
  maxTimerMs,
  OptionValidator,
  positive,
  type Rules,
  rule,
  withDefaults,
} from "@octopii/common";
import type { RaftCoreOptions } from "../options.js";

/** Options of a {@link RaftNode}: the core's and the driver's. */
export interface RaftNodeOptions extends RaftCoreOptions {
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
   * The limit on messages waiting for the next turn. Further ones are dropped, which Raft
   * tolerates. Default 16,384.
   */
  readonly maxInboxMessages?: number;
  /**
   * Whether a follower forwards proposals to the leader instead of rejecting them with
   * `NOT_LEADER`. Default true.
   */
  readonly forwardProposals?: boolean;
  /** Take a snapshot after applying this many entries. Default 100,000; 0 disables it. */
  readonly snapshotThreshold?: number;
  /** Take a snapshot after applying this many bytes of entries. Default 256 MiB; 0 disables it. */
  readonly snapshotBytes?: number;
  /**
   * How many entries before a snapshot to keep for slightly lagging followers. Default 10,000.
   * Fewer are kept if they are large: none before an earlier snapshot since which `snapshotBytes`
   * were applied.
   */
  readonly trailingEntries?: number;
  /**
   * The rate limit for writing a snapshot and for sending it to each follower, so that it does not
   * starve the log. Default 64 MiB; 0 for no limit.
   */
  readonly snapshotBytesPerSecond?: number;
  /**
   * Abort taking, sending or receiving a snapshot after this long without progress. Default 10,000.
   */
  readonly snapshotStallMs?: number;
  /**
   * How long storage, local or on the receiving follower, may take to sync a fully written
   * snapshot. The node accepts no other snapshot meanwhile. Default 600,000, enough for many
   * gigabytes on a slow disk.
   */
  readonly snapshotSyncMs?: number;
  /**
   * How long an interrupted snapshot transfer can be resumed. Meanwhile the follower keeps the
   * partial data, and the leader keeps the snapshot and up to `maxCatchUpBytes` of log. An election
   * or a restart starts the transfer over. Default 120,000, longer than most outages; 0 disables
   * resuming.
   */
  readonly snapshotResumeMs?: number;
  /**
   * How much log to keep, beyond `trailingEntries`, for followers that are receiving a snapshot or
   * catching up from one. A follower that falls further behind needs another snapshot, so raise it
   * if transfers are slow and the write rate is high. Default 1 GiB.
   */
  readonly maxCatchUpBytes?: number;
  /** How many rounds a new voter gets to catch up. Default 10, as in thesis §4.2.1. */
  readonly catchUpRounds?: number;
}

/**
 * The driver's part of {@link RaftNodeOptions}, with defaults applied.
 * @internal
 */
export type RaftNodeConfig = Required<Omit<RaftNodeOptions, keyof RaftCoreOptions>>;

const mebibyte = 1024 * 1024;

/**
 * The driver's default options. {@link RaftNodeOptions} explains them.
 * @internal
 */
export const raftNodeDefaults: RaftNodeConfig = {
  tickMs: 100,
  requestTimeoutMs: 10_000,
  maxQueuedProposals: 16_384,
  maxInboxMessages: 16_384,
  forwardProposals: true,
  snapshotThreshold: 100_000,
  snapshotBytes: 256 * mebibyte,
  trailingEntries: 10_000,
  snapshotBytesPerSecond: 64 * mebibyte,
  snapshotStallMs: 10_000,
  snapshotSyncMs: 600_000,
  snapshotResumeMs: 120_000,
  maxCatchUpBytes: 1024 * mebibyte,
  catchUpRounds: 10,
};

const duration = positive(maxTimerMs);

const rules: Rules<RaftNodeConfig> = {
  tickMs: duration,
  requestTimeoutMs: duration,
  maxQueuedProposals: integer(1),
  maxInboxMessages: integer(1),
  forwardProposals: boolean,
  snapshotThreshold: integer(0),
  snapshotBytes: integer(0),
  trailingEntries: integer(0),
  snapshotBytesPerSecond: integer(0),
  snapshotStallMs: duration,
  snapshotSyncMs: duration,
  snapshotResumeMs: rule(`0 or ${duration.expected}`, (ms) => ms === 0 || duration.accepts(ms)),
  maxCatchUpBytes: integer(0),
  catchUpRounds: integer(1),
};

/**
 * Applies the defaults and validates the options.
 * @throws {RangeError} listing every invalid option.
 * @internal
 */
export function resolveRaftNodeOptions(options: RaftNodeOptions): RaftNodeConfig {
  checkArgument("resolveRaftNodeOptions()", "options", options, anObject);
  const config = withDefaults(raftNodeDefaults, options);
  new OptionValidator().check(config, rules).throwIfInvalid("Raft node");
  return config;
}

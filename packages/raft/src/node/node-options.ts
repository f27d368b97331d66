import {
  boolean,
  integer,
  maxTimerMs,
  OptionValidator,
  positive,
  type Rules,
  rule,
  withDefaults,
} from "@octopii/common";
import type { RaftCoreOptions } from "../options.js";

/** Settings of a {@link RaftNode}: those of the core, and the driver's own. */
export interface RaftNodeOptions extends RaftCoreOptions {
  /** Length of a tick. Default 100: with ten ticks an election follows a leader's death after 1 to 2 seconds. The same on every member with `leaseReads`. */
  readonly tickMs?: number;
  /** How long calls wait when the caller sets no deadline. Default 10,000: several elections long. */
  readonly requestTimeoutMs?: number;
  /**
   * Proposals that wait for the next turn or the leader's word; reads that wait for theirs; other calls. Of each, what is beyond it is refused
   * with `BUSY`. Default 16,384.
   */
  readonly maxQueuedProposals?: number;
  /** Messages that wait for the next turn. Default 16,384; beyond it they are lost, as Raft allows. */
  readonly maxInboxMessages?: number;
  /** A follower passes proposals on to the leader. Default true; otherwise it refuses them with `NOT_LEADER`. */
  readonly forwardProposals?: boolean;
  /** Entries applied since the last snapshot after which the next is taken. Default 100,000; 0 for never. */
  readonly snapshotThreshold?: number;
  /** Bytes of entries applied since the last snapshot after which the next is taken. Default 256 MiB; 0 for never. */
  readonly snapshotBytes?: number;
  /**
   * Entries before a snapshot that the log keeps for followers which are not far behind. Default 10,000. Of large ones it keeps fewer: none before
   * an earlier snapshot since which `snapshotBytes` were applied.
   */
  readonly trailingEntries?: number;
  /** Bytes per second at which a snapshot is written, and sent to each follower. Default 64 MiB: it must not starve the log; 0 for no limit. */
  readonly snapshotBytesPerSecond?: number;
  /** A snapshot that is taken, sent or received, and makes no progress for so long, is given up. Default 10,000. */
  readonly snapshotStallMs?: number;
  /**
   * How long storage may take, here or on the follower that it is sent to, to bring a snapshot to stable storage when it has all of it. Default
   * 600,000: many gigabytes on a slow disk. While it waits for this, a node takes no other snapshot.
   */
  readonly snapshotSyncMs?: number;
  /**
   * For how long leader and follower may lose each other, and still go on with a snapshot where it broke off. Both keep their part meanwhile, the
   * leader the log behind it too, within `maxCatchUpBytes`. An election or a restart has it begin anew. Default 120,000: most outages are shorter; 0 for never.
   */
  readonly snapshotResumeMs?: number;
  /**
   * Bytes of entries that the log keeps, beyond `trailingEntries`, for followers that are being sent a snapshot or catch up from one. Default 1 GiB.
   * A follower for which that is not enough needs another snapshot: raise it where a snapshot takes long to deliver and much is written.
   */
  readonly maxCatchUpBytes?: number;
  /** Rounds in which a new voter may catch up before it is given up. Default 10, as in the thesis §4.2.1. */
  readonly catchUpRounds?: number;
}

/** {@link RaftNodeOptions} of the driver alone, with everything decided. */
export type RaftNodeConfig = Required<Omit<RaftNodeOptions, keyof RaftCoreOptions>>;

const mebibyte = 1024 * 1024;

/** The defaults; the reasons stand with the options. */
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
 */
export function resolveRaftNodeOptions(options: RaftNodeOptions): RaftNodeConfig {
  const config = withDefaults(raftNodeDefaults, options);
  new OptionValidator().check(config, rules).throwIfInvalid("Raft node");
  return config;
}

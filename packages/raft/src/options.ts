import { between, boolean, defaultMaxEntryBytes, integer, OptionValidator } from "@octopii/common";
import type { OptionTable } from "@octopii/interfaces";

/**
 * The protocol's options. Durations are in ticks, whose length the driver chooses. See
 * `raftDefaults` for the defaults.
 */
export interface RaftOptions {
  /**
   * Ticks without leader contact before a follower campaigns. The actual timeout is random in
   * `[n, 2n)`. While there is no leader, it is longer on a node whose writes take more than a tick.
   */
  readonly electionTicks?: number;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks?: number;
  /**
   * Runs a pre-vote before raising the term, so that a partitioned node does not depose a working
   * leader. If disabled, a node still uses pre-vote after three failed elections, until it knows a
   * leader.
   */
  readonly preVote?: boolean;
  /**
   * A leader steps down after an election timeout without contact with a quorum, and voters ignore
   * vote requests while their leader is alive.
   */
  readonly checkQuorum?: boolean;
  /**
   * Extra ticks added to this node's election timeout; a higher value means a lower priority. It
   * only orders nodes that could all win, and cannot prevent an election. At most 1,000.
   */
  readonly electionDelayTicks?: number;
  /**
   * Lets a leader serve `lease` reads without a round trip while its lease is valid. Requires
   * `checkQuorum`. This option and the tick settings must be the same on every member. After
   * starting, a node grants no vote for an election timeout, since a lease may still depend on it.
   */
  readonly leaseReads?: boolean;
  /**
   * The maximum difference between members' clock rates, as a fraction in `[0, 0.5]`. The lease is
   * shortened by this fraction.
   */
  readonly maxClockDrift?: number;
  /** The maximum data bytes in one AppendEntries. A larger entry is sent alone. */
  readonly maxAppendBytes?: number;
  /** The maximum number of unacknowledged AppendEntries per follower. */
  readonly maxInflightMessages?: number;
  /** The maximum unacknowledged data bytes per follower. */
  readonly maxInflightBytes?: number;
  /**
   * The leader rejects proposals when its uncommitted and unapplied entries exceed this size,
   * counting 256 bytes of overhead each. Slow followers, a slow disk and a slow state machine all
   * cause back-pressure this way. The default grows to `maxEntryBytes` if that is more.
   */
  readonly maxUncommittedBytes?: number;
  /**
   * The maximum data bytes in one entry. Before you propose an entry above 64 MiB, raise this on
   * every member.
   */
  readonly maxEntryBytes?: number;
  /**
   * The size of the cache of recent entries, counting 256 bytes of overhead each. Entries that are
   * not yet durable and applied may exceed it. Of the entries that no follower needs, the cache
   * keeps only about 1,000.
   */
  readonly maxCacheBytes?: number;
  /**
   * How many election timeouts may pass without a write or an apply batch completing before the
   * node counts as stalled. A stalled node steps down and does not campaign. Raise it if a batch of
   * your commands takes longer to apply.
   */
  readonly stallTimeouts?: number;
  /** The maximum number of pending read index requests. All reads of one turn share a request. */
  readonly maxPendingReads?: number;
}

/** Options of `RaftCore`. Only etcd's conformance scenarios change those declared here. */
export interface RaftCoreOptions extends RaftOptions {
  /**
   * After a change of voters takes effect, the leader commits a barrier entry. A quorum of the new
   * voters has then persisted the commit of the change and no longer needs the removed nodes. A
   * leader that lost its vote stays until then and transfers leadership.
   */
  readonly confirmChanges?: boolean;
  /** Without `confirmChanges`, a removed or demoted leader steps down immediately. */
  readonly stepDownOnRemoval?: boolean;
  /** Rejects a change while another is pending or if it does not fit the configuration. */
  readonly validateChanges?: boolean;
  /**
   * Sends a new commit index immediately instead of with the next step's entries, and in an append
   * that is acknowledged.
   */
  readonly eagerCommits?: boolean;
}

/** Internal limits of the protocol, which the driver passes along with the options. */
export interface CoreLimits {
  /**
   * With this many AppendEntries in flight to a follower, the next one waits until it is full or a
   * response arrives. Batching is cheaper than a deep pipeline of small messages.
   */
  readonly maxEagerAppends: number;
  /** The maximum data bytes per apply batch. A batch also has at most 1,024 entries. */
  readonly maxApplyBytes: number;
}

/** {@link RaftCoreOptions} with defaults applied. */
export type RaftCoreConfig = Required<RaftCoreOptions> & CoreLimits;

const mebibyte = 1024 * 1024;

export const raftTable: OptionTable<Required<RaftOptions>> = {
  // Tolerates ten lost heartbeats, the ratio that etcd uses.
  electionTicks: [10, integer(1)],
  heartbeatTicks: [1, integer(1)],
  preVote: [true, boolean],
  checkQuorum: [true, boolean],
  electionDelayTicks: [0, integer(0, 1_000)],
  // Lease reads depend on clocks. ReadIndex does not, and all waiting reads share its round trip.
  leaseReads: [false, boolean],
  // A thousand times the drift of quartz, for virtual machines whose clocks are slewed by a time
  // server.
  maxClockDrift: [0.1, between(0, 0.5)],
  // Large enough to fill a fast link, and small enough not to delay heartbeats much.
  maxAppendBytes: [mebibyte, integer(1)],
  // The byte limit bounds memory. This count only bounds bookkeeping.
  maxInflightMessages: [256, integer(1)],
  maxInflightBytes: [16 * mebibyte, integer(1)],
  maxUncommittedBytes: [64 * mebibyte, integer(1)],
  maxEntryBytes: [defaultMaxEntryBytes, integer(1)],
  // One follower's in-flight window. A follower that lags further is served from storage.
  maxCacheBytes: [16 * mebibyte, integer(1)],
  // Ten seconds at the default tick: longer than a healthy disk takes, and equal to the request
  // timeout.
  stallTimeouts: [10, integer(1)],
  maxPendingReads: [65_536, integer(1)],
};

export const coreLimitTable: OptionTable<CoreLimits> = {
  // A few messages keep a link busy while the follower writes. Beyond that, batching is faster.
  maxEagerAppends: [4, integer(1)],
  maxApplyBytes: [4 * mebibyte, integer(1)],
};

const coreTable: OptionTable<RaftCoreConfig> = {
  ...raftTable,
  ...coreLimitTable,
  confirmChanges: [true, boolean],
  stepDownOnRemoval: [true, boolean],
  validateChanges: [true, boolean],
  // Under load, deferring the commit index halves the messages and the follower's steps.
  eagerCommits: [false, boolean],
};

/**
 * Applies the defaults and validates the options. Ignores those of the driver.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveRaftCoreOptions(options: RaftCoreOptions): RaftCoreConfig {
  const validator = new OptionValidator();
  const config = adaptDefaults(validator.applyDefaults(coreTable, options), options);
  validateCombination(config, validator);
  return config;
}

/**
 * Raises the default of `maxUncommittedBytes` to hold the largest entry. Other conflicts remain
 * errors, because resolving them would change an option that all members should share.
 */
export function adaptDefaults<Config extends Required<RaftOptions>>(
  config: Config,
  given: RaftOptions,
): Config {
  const isTooLow = config.maxUncommittedBytes < config.maxEntryBytes;
  if (!isTooLow || given.maxUncommittedBytes !== undefined) return config;
  return { ...config, maxUncommittedBytes: config.maxEntryBytes };
}

/**
 * Adds the conflicts between options to the problems in `validator`.
 * @throws {RangeError} listing all of those problems.
 */
export function validateCombination(
  config: Required<RaftOptions>,
  validator: { add(name: string, problem: string): unknown; throwIfInvalid(subject: string): void },
): void {
  const { electionTicks, heartbeatTicks, maxEntryBytes, maxUncommittedBytes } = config;
  if (electionTicks <= heartbeatTicks)
    validator.add(
      "electionTicks",
      `(${electionTicks}) must exceed heartbeatTicks (${heartbeatTicks})`,
    );
  if (maxEntryBytes > maxUncommittedBytes)
    validator.add(
      "maxUncommittedBytes",
      `(${maxUncommittedBytes}) must be at least maxEntryBytes (${maxEntryBytes})`,
    );
  if (config.leaseReads && !config.checkQuorum)
    validator.add("leaseReads", "needs checkQuorum, which makes voters honor the leader's lease");
  validator.throwIfInvalid("Raft");
}

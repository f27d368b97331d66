import {
  between,
  boolean,
  integer,
  OptionValidator,
  type Rules,
  withDefaults,
} from "@octopii/common";

/** Settings of the core. Every time is counted in ticks, whose length the driver chooses. */
export interface RaftCoreOptions {
  /**
   * Ticks without a leader's word before a follower campaigns; the real timeout is random in
   * `[n, 2n)`. While nobody leads it is longer on a node whose writes take more than a tick.
   */
  readonly electionTicks?: number;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks?: number;
  /**
   * Asks for a vote first without raising the term, so that a node that was cut off does not depose
   * a working leader. Where this is off, a node does so all the same once it has campaigned three
   * times in vain, until it knows of a leader.
   */
  readonly preVote?: boolean;
  /**
   * A leader that has not heard from a quorum for an election timeout steps down, and voters shield
   * a live leader.
   */
  readonly checkQuorum?: boolean;
  /**
   * Ticks that this node waits on top of its election timeout before it campaigns: the lower its
   * priority, the more. It orders elections among nodes that could all win, and can neither prevent
   * one nor stop one. At most 1,000.
   */
  readonly electionDelayTicks?: number;
  /**
   * After so many ticks in which nothing was asked, and all members were there and up to date, the
   * group stops its heartbeats and timers until something is. For processes with many groups, most
   * of them idle. A leader that dies meanwhile is missed only then, or when the network tells. At
   * least twice `electionTicks`, the same on every member, and needs `preVote`. 0: never.
   */
  readonly quiesceTicks?: number;
  /**
   * A leader answers `lease` reads from its own state while a quorum shields it from rivals. Must
   * be the same on every member, with the same ticks, and needs `checkQuorum`. A node that starts
   * then grants no vote for an election timeout, since it may have promised the shield.
   */
  readonly leaseReads?: boolean;
  /**
   * By how much two members' clocks may differ in rate: the lease is shortened by this share. In
   * `[0, 0.5]`.
   */
  readonly maxClockDrift?: number;
  /**
   * When a change of the voters is in effect on the leader, it has one entry more committed: then a
   * quorum of the new voters holds on disk that the change is committed, and needs nobody who was
   * taken out. A leader that votes no more leads until then, and hands over. Only the conformance
   * tests turn it off.
   */
  readonly confirmChanges?: boolean;
  /**
   * Without `confirmChanges`: a leader that a change has removed, or made a learner, steps down at
   * once. For the conformance tests.
   */
  readonly stepDownOnRemoval?: boolean;
  /**
   * A change waits for the one before it, and must fit the configuration it is proposed in. Only
   * the conformance tests turn it off.
   */
  readonly validateChanges?: boolean;
  /** Data bytes in one AppendEntries; a larger single entry is sent alone. */
  readonly maxAppendBytes?: number;
  /** AppendEntries on their way to one follower. */
  readonly maxInflightMessages?: number;
  /**
   * With this many AppendEntries on their way to a follower, the next waits until it is full or an
   * answer comes. So what arrives meanwhile goes out in one message: deep pipelines of small
   * messages cost more than the wait.
   */
  readonly maxEagerAppends?: number;
  /**
   * A new commit index goes out at once, if need be in a message of its own. Otherwise it waits for
   * the next step, which under load has entries to go with it. Only the conformance tests turn it
   * on.
   */
  readonly eagerCommits?: boolean;
  /** Data bytes on their way to one follower. */
  readonly maxInflightBytes?: number;
  /**
   * Bytes of entries not yet committed, or committed and not yet applied here, some 256 for each
   * besides its data, beyond which a leader refuses proposals: so slow followers, a slow disk and a
   * slow state machine all hold it back.
   */
  readonly maxUncommittedBytes?: number;
  /** Data bytes in one entry. */
  readonly maxEntryBytes?: number;
  /**
   * Bytes of recent entries kept in memory, some 256 for each besides its data. What is not durable
   * and applied stays regardless.
   */
  readonly maxCacheBytes?: number;
  /**
   * Data bytes of committed entries given to the state machine at once, which never are more than
   * 1,024.
   */
  readonly maxApplyBytes?: number;
  /**
   * For how many election timeouts storage, or the state machine, may work without bringing
   * anything to an end. After that a leader steps down, and nobody campaigns. Raise it if a batch
   * of your commands takes longer to apply.
   */
  readonly stallTimeouts?: number;
  /** Questions for a confirmation of reads that wait. The reads of one turn share one. */
  readonly maxPendingReads?: number;
  /**
   * Every message, write and step is an event too, as `createStateTrace` needs it. Off by default:
   * these are several for each command.
   */
  readonly traceSteps?: boolean;
}

/** {@link RaftCoreOptions} with everything decided. */
export type RaftCoreConfig = Readonly<Required<RaftCoreOptions>>;

const mebibyte = 1024 * 1024;

/** Why each value: see the comments. */
export const raftCoreDefaults: RaftCoreConfig = {
  // Ten heartbeats may be lost before anyone campaigns: the ratio that etcd has proven in the
  // field.
  electionTicks: 10,
  heartbeatTicks: 1,
  preVote: true,
  checkQuorum: true,
  electionDelayTicks: 0,
  // The heartbeats of one group cost next to nothing, and have a dead leader replaced before
  // anybody needs it.
  quiesceTicks: 0,
  // Reads then depend on clocks; ReadIndex does not, and costs one round trip that all waiting
  // reads share.
  leaseReads: false,
  // A thousand times what quartz does, for virtual machines that are slowed and sped up to follow a
  // time server.
  maxClockDrift: 0.1,
  confirmChanges: true,
  stepDownOnRemoval: true,
  validateChanges: true,
  // Large enough to fill a fast link per message, small enough that a heartbeat never waits long
  // behind one.
  maxAppendBytes: mebibyte,
  // Bytes bound memory; the count only bounds bookkeeping.
  maxInflightMessages: 256,
  // Two keep a link busy while the follower writes; from there on batches pay. Measured by
  // `pnpm bench raft`.
  maxEagerAppends: 4,
  // Under load one message then does for two, and one step of the follower for two.
  eagerCommits: false,
  traceSteps: false,
  maxInflightBytes: 16 * mebibyte,
  maxUncommittedBytes: 64 * mebibyte,
  maxEntryBytes: 16 * mebibyte,
  maxCacheBytes: 64 * mebibyte,
  maxApplyBytes: 4 * mebibyte,
  // Ten seconds at the driver's default tick: no disk that works takes so long, and callers wait no
  // longer either.
  stallTimeouts: 10,
  maxPendingReads: 65_536,
};

const rules: Rules<RaftCoreConfig> = {
  electionTicks: integer(1),
  heartbeatTicks: integer(1),
  preVote: boolean,
  checkQuorum: boolean,
  electionDelayTicks: integer(0, 1_000),
  quiesceTicks: integer(0),
  leaseReads: boolean,
  maxClockDrift: between(0, 0.5),
  confirmChanges: boolean,
  stepDownOnRemoval: boolean,
  validateChanges: boolean,
  maxAppendBytes: integer(1),
  maxInflightMessages: integer(1),
  maxEagerAppends: integer(1),
  eagerCommits: boolean,
  traceSteps: boolean,
  maxInflightBytes: integer(1),
  maxUncommittedBytes: integer(1),
  maxEntryBytes: integer(1),
  maxCacheBytes: integer(1),
  maxApplyBytes: integer(1),
  stallTimeouts: integer(1),
  maxPendingReads: integer(1),
};

/**
 * Applies the defaults and validates the options.
 * @throws {RangeError} listing every invalid option.
 */
export function resolveRaftCoreOptions(options: RaftCoreOptions): RaftCoreConfig {
  const config = withDefaults(raftCoreDefaults, options);
  const { electionTicks, heartbeatTicks, quiesceTicks, maxEntryBytes, maxUncommittedBytes } =
    config;
  const validator = new OptionValidator().check(config, rules);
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
  // Detecting an unreachable member takes two election timeouts.
  if (quiesceTicks > 0 && quiesceTicks < 2 * electionTicks)
    validator.add(
      "quiesceTicks",
      `(${quiesceTicks}) must be at least twice electionTicks (${electionTicks})`,
    );
  if (quiesceTicks > 0 && !config.preVote)
    validator.add("quiesceTicks", "needs preVote, or a restarted member would depose the leader");
  validator.throwIfInvalid("Raft");
  return config;
}

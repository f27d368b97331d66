import {
  anObject,
  aPath,
  arrayOf,
  aString,
  boolean,
  checkArgument,
  hideRaftLimits,
  integer,
  maxTimerMs,
  optional,
  positive,
} from "@octopii/common";
import type { RaftNodeOptions } from "@octopii/raft";
import { resolveRaftNodeOptions } from "@octopii/raft/internal";
import type { StorageOptions } from "../directory/storage-context.ts";
import { anAddress } from "../membership/address-rule.ts";
import type { MemberAddress } from "../network/peers/peers.ts";
import { maxSharedFrameBytes } from "../storage/log-limits.ts";

/** The options of a member, including those of its Raft node. */
export interface RaftServerOptions extends StorageOptions, RaftNodeOptions {
  /**
   * This node and the members to dial first. Without `join`, they are the voters of a new cluster,
   * which forms once all of them run with the same IDs and none has data. Later changes replicate
   * their addresses.
   *
   * A node that lists only itself creates a cluster if its directory is empty, and no member of an
   * existing one dials it within three seconds. It therefore accepts no second member: to grow,
   * list the new nodes too, and restart it.
   */
  readonly members: readonly MemberAddress[];
  /**
   * Set this on a node that is added to an existing cluster. It never creates a cluster, and waits
   * until the leader adds it. `members` must list a current member too. Default: false.
   */
  readonly join?: boolean;
  /**
   * Whether this node may take part in creating a cluster while its directory is empty. Set it to
   * false on every node once the cluster has had a leader. Nodes that start without their volumes
   * then wait, instead of serving an empty cluster. A leader still repairs or adds an empty node,
   * and a restore or a forced recovery ignores this option. Default: true.
   */
  readonly bootstrap?: boolean;
  /** Default: this node's address in `members`. */
  readonly listenAddress?: string;
  /**
   * The maximum backoff between two dials of a member. A new cluster of one first listens for six
   * times as long, and at most for three seconds. Default: 500.
   */
  readonly reconnectMaxMs?: number;
}

/** {@link RaftServerOptions} after validation, with the defaults filled in. */
export interface MemberConfig
  extends StorageOptions,
    Required<
      Pick<RaftServerOptions, "members" | "join" | "bootstrap" | "listenAddress" | "reconnectMaxMs">
    > {
  readonly raft: Required<RaftNodeOptions>;
  readonly electionTimeoutMs: number;
}

const call = "A Raft server";

/** @throws TypeError or RangeError for an invalid option. */
export function resolveMemberOptions(options: RaftServerOptions): MemberConfig {
  checkArgument(call, "options", options, anObject);
  const { cluster, id, directory, logSegmentBytes, bootstrap = true, ...others } = options;
  const { members, join = false, listenAddress, reconnectMaxMs = 500, ...raftOptions } = others;
  checkArgument(call, "options.cluster", cluster, aString);
  checkArgument(call, "options.directory", directory, aPath);
  checkArgument(call, "options.join", join, boolean);
  checkArgument(call, "options.bootstrap", bootstrap, boolean);
  checkArgument(call, "options.listenAddress", listenAddress, optional(aString));
  checkArgument(call, "options.reconnectMaxMs", reconnectMaxMs, positive(maxTimerMs));
  checkArgument(call, "options.members", members, arrayOf(anObject));
  for (const [at, member] of members.entries()) {
    checkArgument(call, `options.members[${at}].id`, member.id, integer(1));
    checkArgument(call, `options.members[${at}].address`, member.address, anAddress);
  }
  const ids = members.map((member) => member.id);
  const own = members.find((member) => member.id === id);
  if (own === undefined || new Set(ids).size < ids.length)
    throw new RangeError(`members must list node ${id}, and each ID once, but has [${ids}].`);
  const raft = hideRaftLimits(resolveRaftNodeOptions(raftOptions));
  return {
    cluster,
    id,
    directory,
    ...(logSegmentBytes !== undefined && { logSegmentBytes }),
    members: members.toSorted((a, b) => a.id - b.id),
    join,
    bootstrap,
    listenAddress: listenAddress ?? own.address,
    reconnectMaxMs,
    raft: { ...raft, maxAppendBytes: Math.min(raft.maxAppendBytes, maxSharedFrameBytes) },
    electionTimeoutMs: raft.electionTicks * raft.tickMs,
  };
}

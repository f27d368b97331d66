import type { NodeId, TlsCredentials } from "@octopii/interfaces";
import {
  type RaftCoreConfig,
  type RaftNodeOptions,
  raftCoreDefaults,
  raftNodeDefaults,
  resolveRaftCoreOptions,
  resolveRaftNodeOptions,
} from "@octopii/raft";
import {
  resolveShippingLaneOptions,
  type ShippingLaneConfig,
  type ShippingLaneOptions,
} from "@octopii/shipping-lane";
import { isWalrusError, resolveWalrusOptions, walrusDefaults } from "@octopii/walrus";
import { isAddress } from "../address.js";
import { configurationError } from "../errors.js";
import { maxEnvelopeOverheadBytes } from "../sessions/envelope.js";

/** One member of a cluster, as its founders agree on it. */
export interface Member {
  readonly id: NodeId;
  /** Where the others reach it: `host:port`, an IPv6 host in brackets. */
  readonly address: string;
}

/** What only the tests against another project's scenarios turn off. */
type ConformanceOnly = "settleChanges" | "stepDownOnRemoval" | "validateChanges" | "eagerCommits";

/** What is for those who run @octopii/raft themselves: a node has not the operations and guards that go with it. */
const raftAlone = ["zones", "maxApplyAheadBytes", "quiesceTicks", "traceSteps"] as const;

/** Who a node is, where it lives, and how it behaves. */
export interface NodeOptions
  extends Omit<RaftNodeOptions, ConformanceOnly | (typeof raftAlone)[number]> {
  /** This node's number: a safe integer above 0, unique in the cluster for all time. */
  readonly id: NodeId;
  /** The cluster's name: 1 to 63 of `a-z`, `0-9` and `-`. It stands in every certificate and data directory. */
  readonly cluster: string;
  /** Holds everything that the node must not forget. Made if missing; one node per directory. */
  readonly directory: string;
  /**
   * The founding members, this node among them; the same on every node. For a node that joins later: itself. It learns who the others are. An
   * address holds until `updateAddress` names another, so founders that have moved together start with their new ones.
   */
  readonly members: readonly Member[];
  /**
   * This node is none of the founders. With the address of any member it asks there, until it is heard, to be added as a learner, unless it is a
   * member already, or was one: whoever was removed stays out. `true` leaves all of that to an operator (`addLearner`). Default false.
   */
  readonly join?: boolean | string;
  /** Where to listen. Default: this node's address in `members`. */
  readonly listenAddress?: string;
  /** What proves who we are, and which authority's certificates we trust. Needed unless a transport is passed in. */
  readonly credentials?: TlsCredentials;
  /**
   * What nodes speak: `quic` over UDP, by `@octopii/transport-quic`, or `tcp`, by `@octopii/transport-tcp`; the same on every node. Whichever it
   * is must be installed. Default `quic`. Without meaning where a transport is passed in.
   */
  readonly transport?: "quic" | "tcp";
  /** The size at which a segment of the log is sealed. Default 64 MiB, Walrus's own. */
  readonly logSegmentBytes?: number;
  /** Limits of bulk transfer, in and out. Default: the package's own, `shippingLaneDefaults`. */
  readonly shippingLane?: ShippingLaneOptions;
  /** The first pause after a failed dial. Default 100. */
  readonly reconnectMinMs?: number;
  /** The longest pause between dials. Default 2,000: a peer that returns is back within an election. */
  readonly reconnectMaxMs?: number;
}

/** {@link NodeOptions} with everything decided. */
export interface NodeConfig {
  readonly id: NodeId;
  readonly cluster: string;
  readonly directory: string;
  readonly members: readonly Member[];
  readonly join: boolean;
  /** Where this node is to ask for its place in the cluster; null if it is not to. */
  readonly contact: string | null;
  readonly address: string;
  readonly listenAddress: string;
  readonly credentials: TlsCredentials | null;
  readonly transport: "quic" | "tcp";
  readonly requestTimeoutMs: number;
  /** How long a client's call is tried again here before the client is to ask another member. */
  readonly clientRetryMs: number;
  readonly logSegmentBytes: number;
  readonly shippingLane: ShippingLaneConfig;
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
  readonly maxEntryBytes: number;
  readonly maxAppendBytes: number;
  readonly maxInflightBytes: number;
  readonly raft: RaftNodeOptions;
}

/** The options that are not Raft's. */
const ownOptions: Record<Exclude<keyof NodeOptions, keyof RaftNodeOptions>, true> = {
  id: true,
  cluster: true,
  directory: true,
  members: true,
  join: true,
  listenAddress: true,
  credentials: true,
  transport: true,
  logSegmentBytes: true,
  shippingLane: true,
  reconnectMinMs: true,
  reconnectMaxMs: true,
};

const clusterPattern = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;

/** Fills in defaults and checks. @throws {CoreError} `CONFIGURATION_INVALID`, listing every problem at once. */
export function resolveNodeOptions(options: NodeOptions, hasTransport: boolean): NodeConfig {
  if (typeof options !== "object" || options === null)
    throw configurationError(["its options are missing"]);
  const strangers = Object.keys(options).filter(
    (name) => !Object.hasOwn(ownOptions, name) && !raftNames.includes(name),
  );
  const problems = strangers.map((name) => `${name} is not an option`);
  problems.push(
    ...identityProblems(options),
    ...memberProblems(options),
    ...timingProblems(options),
  );
  if (!hasTransport && options.credentials === undefined) {
    problems.push(
      "credentials are missing: give the node its certificate, its key and the cluster's authority, or pass a transport",
    );
  }
  if (problems.length > 0) throw configurationError(problems);
  const raft = { ...raftCoreDefaults, ...raftPart(options) };
  const { requestTimeoutMs, tickMs } = resolveRaftNodeOptions(options);
  const address = options.members.find(({ id }) => id === options.id)?.address ?? "";
  return {
    id: options.id,
    cluster: options.cluster,
    directory: options.directory,
    members: [...options.members].sort((a, b) => a.id - b.id),
    join: options.join !== undefined && options.join !== false,
    contact: typeof options.join === "string" ? options.join : null,
    address,
    listenAddress: options.listenAddress ?? address,
    credentials: options.credentials ?? null,
    transport: options.transport ?? "quic",
    requestTimeoutMs,
    // An election is over by then, as a rule.
    clientRetryMs: 2 * raft.electionTicks * tickMs,
    logSegmentBytes: options.logSegmentBytes ?? walrusDefaults.segmentBytes,
    shippingLane: resolveShippingLaneOptions(options.shippingLane),
    reconnectMinMs: options.reconnectMinMs ?? 100,
    reconnectMaxMs: options.reconnectMaxMs ?? 2_000,
    maxEntryBytes: raft.maxEntryBytes,
    maxAppendBytes: raft.maxAppendBytes,
    maxInflightBytes: raft.maxInflightBytes,
    raft: raftWithRoom(options, raft),
  };
}

function identityProblems(options: NodeOptions): string[] {
  const problems: string[] = [];
  if (!isId(options.id))
    problems.push(`id must be a whole number above 0, not ${show(options.id)}`);
  if (typeof options.cluster !== "string" || !clusterPattern.test(options.cluster)) {
    problems.push(`cluster must be 1 to 63 of a-z, 0-9 and -, not ${show(options.cluster)}`);
  }
  if (
    options.join !== undefined &&
    typeof options.join !== "boolean" &&
    !isAddress(options.join, 1)
  ) {
    problems.push(`join must be true, false, or a member's host:port, not ${show(options.join)}`);
  }
  if (typeof options.directory !== "string" || options.directory === "")
    problems.push("directory must be a path");
  if (options.transport !== undefined && !["quic", "tcp"].includes(options.transport)) {
    problems.push(`transport must be "quic" or "tcp", not ${show(options.transport)}`);
  }
  if (options.listenAddress !== undefined && !isAddress(options.listenAddress, 0)) {
    problems.push(`listenAddress must be host:port, not ${show(options.listenAddress)}`);
  }
  return problems;
}

function memberProblems(options: NodeOptions): string[] {
  if (!Array.isArray(options.members) || options.members.length === 0)
    return ["members must list at least this node"];
  const problems: string[] = [];
  const members = options.members.map((member: Partial<Member> | null | undefined) => member ?? {});
  members.forEach((member, i) => {
    if (!isId(member.id))
      problems.push(`members[${i}].id must be a whole number above 0, not ${show(member.id)}`);
    if (!isAddress(member.address, 1))
      problems.push(`members[${i}].address must be host:port, not ${show(member.address)}`);
    if (members.findIndex(({ id }) => id === member.id) !== i)
      problems.push(`member ${show(member.id)} is listed twice`);
    if (members.findIndex(({ address }) => address === member.address) !== i)
      problems.push(`address ${show(member.address)} is listed twice`);
  });
  if (isId(options.id) && !members.some(({ id }) => id === options.id))
    problems.push(`members must include this node, ${options.id}`);
  return problems;
}

function timingProblems(options: NodeOptions): string[] {
  const problems: string[] = [];
  for (const resolve of [resolveRaftCoreOptions, resolveRaftNodeOptions]) {
    try {
      resolve(raftPart(options));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      problems.push(
        ...error.message
          .replace(/^[^:]*: /, "")
          .replace(/\.$/, "")
          .split("; "),
      );
    }
  }
  problems.push(...logProblems(options), ...laneProblems(options));
  const { reconnectMinMs = 100, reconnectMaxMs = 2_000 } = options;
  if (!(reconnectMinMs > 0) || !(reconnectMaxMs >= reconnectMinMs)) {
    problems.push(
      `reconnectMinMs (${reconnectMinMs}) must be above 0 and at most reconnectMaxMs (${reconnectMaxMs})`,
    );
  }
  return problems;
}

function logProblems(options: NodeOptions): string[] {
  try {
    resolveWalrusOptions({ directory: "log", segmentBytes: options.logSegmentBytes });
    return [];
  } catch (error) {
    if (!isWalrusError(error)) throw error;
    return [`logSegmentBytes: ${error.message.replace(/^[^:]*: /, "").replace(/\.$/, "")}`];
  }
}

function laneProblems({ shippingLane }: NodeOptions): string[] {
  try {
    resolveShippingLaneOptions(shippingLane);
    return [];
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return [`shippingLane: ${error.message.replace(/^[^:]*: /, "").replace(/\.$/, "")}`];
  }
}

const raftNames = [...Object.keys(raftCoreDefaults), ...Object.keys(raftNodeDefaults)].filter(
  (name) => !raftAlone.some((one) => one === name),
);

function raftPart(options: NodeOptions): RaftNodeOptions {
  return Object.fromEntries(
    Object.entries(options).filter(
      ([name, value]) => raftNames.includes(name) && value !== undefined,
    ),
  );
}

/** Raft counts what surrounds a command in the log; whoever sends one need not. */
function raftWithRoom(
  options: NodeOptions,
  { maxEntryBytes, maxUncommittedBytes }: RaftCoreConfig,
): RaftNodeOptions {
  const bytes = maxEntryBytes + maxEnvelopeOverheadBytes;
  return {
    ...raftPart(options),
    maxEntryBytes: bytes,
    maxUncommittedBytes: Math.max(maxUncommittedBytes, bytes),
  };
}

const isId = (id: unknown): id is NodeId => Number.isSafeInteger(id) && (id as number) > 0;
const show = (value: unknown): string => (value === undefined ? "missing" : JSON.stringify(value));

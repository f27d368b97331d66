import type {
  ConfigurationChange,
  Entry,
  HardState,
  Index,
  Message,
  SnapshotMetadata,
  Term,
} from "./raft.ts";

/** A sender or recipient: a node, or one of the two threads of a node with asynchronous storage. */
export type Endpoint = number | "AppendThread" | "ApplyThread";

/** A command or membership change, which a follower forwards to the leader. */
export type Proposal =
  | { readonly kind: "command"; readonly data: Uint8Array }
  | { readonly kind: "change"; readonly change: ConfigurationChange; readonly isV1: boolean };

/** What the recipient of an envelope processes. */
export type Payload =
  | { readonly kind: "message"; readonly message: Message }
  /** A node's response to itself: all writes up to `sequence` are durable. */
  | { readonly kind: "durable"; readonly sequence: number }
  /** The append thread has completed all writes up to `sequence`. */
  | { readonly kind: "stored"; readonly sequence: number }
  /** The apply thread has applied everything up to `index`. */
  | { readonly kind: "applied"; readonly index: Index; readonly bytes: number }
  | { readonly kind: "proposal"; readonly proposal: Proposal }
  /** A request for a thread, which takes it from its own queue. */
  | { readonly kind: "work" };

/**
 * A message between nodes, or between a node and its storage threads, with the fields that etcd
 * prints.
 */
export interface Envelope {
  /** etcd's name for the message type. */
  readonly type: string;
  readonly from: Endpoint;
  readonly to: Endpoint;
  readonly term: Term;
  readonly logTerm: Term;
  readonly index: Index;
  /** Set only in a rejection. */
  readonly rejectHint: Index | null;
  readonly commit: Index;
  readonly vote: number;
  /** Fields that only our messages have. Printed if not empty. */
  readonly detail: string;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMetadata | null;
  readonly responses: readonly Envelope[];
  readonly payload: Payload;
}

/** etcd's error for a response from an unknown peer. */
export const peerNotFound = "raft: cannot step as peer not found";

const blank = {
  term: 0,
  logTerm: 0,
  index: 0,
  rejectHint: null,
  commit: 0,
  vote: 0,
  detail: "",
  entries: [],
  snapshot: null,
  responses: [],
} satisfies Partial<Envelope>;

type Fields = Partial<Omit<Envelope, "from" | "to" | "term" | "payload">> & Pick<Envelope, "type">;

/** Wraps a message of the core. */
export function toEnvelope(message: Message): Envelope {
  const { from, to, term } = message;
  return {
    ...blank,
    from,
    to,
    term,
    ...toEtcdFields(message),
    payload: { kind: "message", message },
  };
}

/** Returns etcd's name for the type of a message. */
export function getTypeName(message: Message): string {
  return toEtcdFields(message).type;
}

function toEtcdFields(message: Message): Fields {
  switch (message.type) {
    case "AppendEntries": {
      const { prevLogIndex: index, prevLogTerm: logTerm, leaderCommit: commit, entries } = message;
      return { type: "MsgApp", index, logTerm, commit, entries };
    }
    case "AppendEntriesResponse": {
      const { index, rejected, hintIndex } = message;
      // An unknown term is 0 in etcd and -1 in our core.
      return {
        type: "MsgAppResp",
        index,
        logTerm: Math.max(0, message.hintTerm),
        rejectHint: rejected ? hintIndex : null,
      };
    }
    case "InstallSnapshot":
      return { type: "MsgSnap", snapshot: message.snapshot };
    case "RequestVote":
      return { type: "MsgVote", index: message.lastLogIndex, logTerm: message.lastLogTerm };
    case "PreVote":
      return { type: "MsgPreVote", index: message.lastLogIndex, logTerm: message.lastLogTerm };
    case "RequestVoteResponse":
      return { type: "MsgVoteResp", rejectHint: message.granted ? null : 0 };
    case "PreVoteResponse":
      return { type: "MsgPreVoteResp", rejectHint: message.granted ? null : 0 };
    case "Heartbeat":
      return {
        type: "MsgHeartbeat",
        commit: message.commitIndex,
        detail: describeRound(message.readRound),
      };
    case "HeartbeatResponse":
      return { type: "MsgHeartbeatResp", detail: describeRound(message.readRound) };
    case "ReadIndex":
      return {
        type: "MsgReadIndex",
        detail: `Read:${message.requestId}${message.lease ? " lease" : ""}`,
      };
    case "ReadIndexResponse":
      return {
        type: "MsgReadIndexResp",
        index: message.index,
        detail: `Read:${message.requestId}`,
      };
    case "TimeoutNow":
      return { type: "MsgTimeoutNow" };
    default:
      return { type: message.type };
  }
}

function describeRound(readRound: number): string {
  return readRound === 0 ? "" : `Round:${readRound}`;
}

/**
 * Creates etcd's acknowledgement from a leader to itself that its entries up to `index` are
 * durable. Our core needs no such message.
 */
export function selfAppendResponse(
  id: number,
  term: Term,
  index: Index,
  sequence: number,
): Envelope {
  return {
    ...blank,
    type: "MsgAppResp",
    from: id,
    to: id,
    term,
    index,
    payload: { kind: "durable", sequence },
  };
}

/** Wraps a candidate's vote for itself, which counts once it is durable. */
export function selfVote(message: Message, sequence: number): Envelope {
  return { ...toEnvelope(message), payload: { kind: "durable", sequence } };
}

/** Creates the message that forwards a proposal to the leader. */
export function createForwardedProposal(
  leaderId: number,
  from: Endpoint,
  proposal: Proposal,
  data: Uint8Array,
): Envelope {
  const entry: Entry = {
    index: 0,
    term: 0,
    kind: proposal.kind === "command" ? "command" : "configuration",
    data,
  };
  return {
    ...blank,
    type: "MsgProp",
    from,
    to: leaderId,
    entries: [entry],
    payload: { kind: "proposal", proposal },
  };
}

/** A write for the append thread. */
export interface AppendRequest {
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMetadata | null;
}

/** Creates a request for the append thread. `responses` are sent when it completes. */
export function storageAppend(
  id: number,
  { hardState, entries, snapshot }: AppendRequest,
  responses: readonly Envelope[],
): Envelope {
  const {
    currentTerm: term,
    commitIndex: commit,
    votedFor: vote,
  } = hardState ?? { currentTerm: 0, commitIndex: 0, votedFor: 0 };
  const payload = { kind: "work" } as const;
  return {
    ...blank,
    type: "MsgStorageAppend",
    from: id,
    to: "AppendThread",
    term,
    commit,
    vote,
    entries,
    snapshot,
    responses,
    payload,
  };
}

/**
 * The index and term of a log's last entry. In an append response, both are 0 if no entry is
 * unstable.
 */
export interface LastEntry {
  readonly index: Index;
  readonly term: Term;
}

/** Creates the append thread's response to its node. */
export function storageAppendResponse(
  id: number,
  term: Term,
  last: LastEntry,
  snapshot: SnapshotMetadata | null,
  sequence: number,
): Envelope {
  const fields = { type: "MsgStorageAppendResp", index: last.index, logTerm: last.term, snapshot };
  return {
    ...blank,
    ...fields,
    from: "AppendThread",
    to: id,
    term,
    payload: { kind: "stored", sequence },
  };
}

/** Creates a request for the apply thread. @param bytes - the size of the entries. */
export function storageApply(
  id: number,
  entries: readonly Entry[],
  index: Index,
  bytes: number,
): Envelope {
  const payload = { kind: "applied", index, bytes } as const;
  const response: Envelope = {
    ...blank,
    type: "MsgStorageApplyResp",
    from: "ApplyThread",
    to: id,
    entries,
    payload,
  };
  const responses = [response];
  return {
    ...blank,
    type: "MsgStorageApply",
    from: id,
    to: "ApplyThread",
    entries,
    responses,
    payload: { kind: "work" },
  };
}

/** Returns whether an envelope stays within its node and therefore cannot be lost. */
export function isLocal({ from, to }: Envelope): boolean {
  return from === to || typeof from === "string" || typeof to === "string";
}

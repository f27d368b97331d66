import type { NodeId } from "@octopii/interfaces";
import type { ConfigurationChange, MemberChange } from "../configuration/index.js";
import type { Message } from "../messages.js";
import type { Role } from "../types.js";

/** The event names of the TLA+ trace. */
export type StateTraceEventName =
  | "InitState"
  | "BecomeFollower"
  | "BecomeCandidate"
  | "BecomeLeader"
  | "Commit"
  | "Replicate"
  | "ChangeConf"
  | "ApplyConfChange"
  | "Ready"
  | "SendAppendEntriesRequest"
  | "ReceiveAppendEntriesRequest"
  | "SendAppendEntriesResponse"
  | "ReceiveAppendEntriesResponse"
  | "SendRequestVoteRequest"
  | "ReceiveRequestVoteRequest"
  | "SendRequestVoteResponse"
  | "ReceiveRequestVoteResponse";

/** A message in the trace. Ids are decimal strings. */
export interface TracedMessage {
  readonly type:
    | "MsgApp"
    | "MsgAppResp"
    | "MsgHeartbeat"
    | "MsgHeartbeatResp"
    | "MsgSnap"
    | "MsgVote"
    | "MsgVoteResp";
  readonly term: number;
  readonly from: string;
  readonly to: string;
  /** The number of entries sent, or covered by a snapshot. */
  readonly entries: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly vote: string;
  readonly reject: boolean;
  readonly rejectHint: number;
}

/** A proposed change, or the voters that took effect. */
export interface TracedChange {
  readonly changes?: readonly {
    readonly nid: string;
    readonly action: "AddNewServer" | "AddLearner" | "RemoveServer";
  }[];
  readonly newconf?: readonly string[];
}

/** One line of the trace: an event and the node's state at that time. */
export interface StateTraceEvent {
  readonly name: StateTraceEventName;
  readonly nid: string;
  readonly state: { readonly term: number; readonly vote: string; readonly commit: number };
  readonly role: string;
  /** The last index of the log. */
  readonly log: number;
  /** The voters, and while joint the outgoing ones. */
  readonly conf: readonly [readonly string[], readonly string[]];
  readonly msg?: TracedMessage;
  readonly prop?: { readonly cc?: TracedChange; readonly match?: number; readonly next?: number };
}

export const roleNames: Readonly<Record<Role, string>> = {
  follower: "StateFollower",
  preCandidate: "StatePreCandidate",
  candidate: "StateCandidate",
  leader: "StateLeader",
};

/** Returns the event name for a message; null if the specification does not model it. */
export function messageEventName(
  way: "Send" | "Receive",
  { type }: Message,
): StateTraceEventName | null {
  switch (type) {
    case "AppendEntries":
    case "Heartbeat":
    case "InstallSnapshot":
      return `${way}AppendEntriesRequest`;
    case "AppendEntriesResponse":
    case "HeartbeatResponse":
      return `${way}AppendEntriesResponse`;
    case "RequestVote":
      return `${way}RequestVoteRequest`;
    case "RequestVoteResponse":
      return `${way}RequestVoteResponse`;
    default:
      return null;
  }
}

/** Converts a message; null if the specification does not model it. */
export function tracedMessage(message: Message): TracedMessage | null {
  const { from, to, term } = message;
  const blank = {
    entries: 0,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: "0",
    reject: false,
    rejectHint: 0,
  };
  const of = (type: TracedMessage["type"], fields: Partial<TracedMessage>): TracedMessage => {
    return { type, term, from: String(from), to: String(to), ...blank, ...fields };
  };
  switch (message.type) {
    case "AppendEntries": {
      const { prevLogIndex: index, prevLogTerm: logTerm, entries, leaderCommit: commit } = message;
      return of("MsgApp", { entries: entries.length, logTerm, index, commit });
    }
    case "AppendEntriesResponse": {
      const { rejected: reject, index, hintIndex: rejectHint, hintTerm } = message;
      return of("MsgAppResp", { logTerm: Math.max(0, hintTerm), index, reject, rejectHint });
    }
    case "Heartbeat":
      return of("MsgHeartbeat", { commit: message.commitIndex });
    case "HeartbeatResponse":
      return of("MsgHeartbeatResp", {});
    case "InstallSnapshot":
      return of("MsgSnap", { entries: message.snapshot.index });
    case "RequestVote":
      return of("MsgVote", { logTerm: message.lastLogTerm, index: message.lastLogIndex });
    case "RequestVoteResponse":
      return of("MsgVoteResp", { reject: !message.granted });
    default:
      return null;
  }
}

export const formatIds = (ids: readonly NodeId[]): string[] => ids.map(String);

const actions: Readonly<
  Record<MemberChange["type"], "AddNewServer" | "AddLearner" | "RemoveServer" | null>
> = {
  addVoter: "AddNewServer",
  addLearner: "AddLearner",
  removeNode: "RemoveServer",
  updateNode: null,
};

/**
 * Returns the steps that change membership. A change without any, such as leaving a joint
 * configuration, is not traced.
 */
export function tracedChanges({
  changes,
}: ConfigurationChange): NonNullable<TracedChange["changes"]> {
  return changes.flatMap(({ type, nodeId }) => {
    const action = actions[type];
    return action === null || nodeId === 0 ? [] : [{ nid: String(nodeId), action }];
  });
}

import type { AppendEntries, Message } from "@octopii/raft";

/** A message in a few words; what stands before the first comma is enough for a label. */
export const messageDetail = (message: Message): string =>
  `${wordsOf(message)}, term ${message.term}`;

function wordsOf(message: Message): string {
  switch (message.type) {
    case "AppendEntries":
      return `append ${rangeOf(message)}, after ${message.prevLogIndex} of term ${message.prevLogTerm}, commit ${message.leaderCommit}`;
    case "AppendEntriesResponse":
      return message.rejected
        ? `refuses ${message.index}, try ${message.hintIndex}`
        : `has ${message.index}`;
    case "Heartbeat":
      return `heartbeat, commit ${message.commitIndex}, round ${message.readRound}`;
    case "HeartbeatResponse":
      return `alive, round ${message.readRound}`;
    case "RequestVote":
      return `vote?, log to ${message.lastLogIndex} of term ${message.lastLogTerm}`;
    case "PreVote":
      return `pre-vote?, log to ${message.lastLogIndex} of term ${message.lastLogTerm}`;
    case "RequestVoteResponse":
      return `vote: ${yesOrNo(message.granted)}`;
    case "PreVoteResponse":
      return `pre-vote: ${yesOrNo(message.granted)}`;
    case "InstallSnapshot":
      return `snapshot ${message.snapshot.index}`;
    case "ReadIndex":
      return `read?, request ${message.requestId}`;
    case "ReadIndexResponse":
      return `${message.refusal ?? `read at ${message.index}`}, request ${message.requestId}`;
    case "ForwardProposals":
      return `propose ×${message.commands.length}, request ${message.requestId}`;
    case "ForwardProposalsResponse":
      return `${message.refusal ?? `proposed at ${message.firstIndex}`}, request ${message.requestId}`;
    default:
      return message.type;
  }
}

const yesOrNo = (granted: boolean): string => (granted ? "yes" : "no");

function rangeOf({ prevLogIndex, entries: { length } }: AppendEntries): string {
  if (length === 0) return "nothing";
  return length === 1 ? String(prevLogIndex + 1) : `${prevLogIndex + 1}–${prevLogIndex + length}`;
}

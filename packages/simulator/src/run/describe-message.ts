import type { AppendEntries, Message } from "@octopii/raft";

/** Summarises a Raft message. The viewer uses the text before the first comma as a label. */
export const describeMessage = (message: Message): string =>
  `${formatDetail(message)}, term ${message.term}`;

function formatDetail(message: Message): string {
  switch (message.type) {
    case "AppendEntries":
      return `append ${formatRange(message)}, after ${message.prevLogIndex} of term ${message.prevLogTerm}, commit ${message.leaderCommit}`;
    case "AppendEntriesResponse":
      return message.rejected
        ? `rejects ${message.index}, try ${message.hintIndex}`
        : `ack ${message.index}`;
    case "Heartbeat":
      return `heartbeat, commit ${message.commitIndex}, round ${message.readRound}`;
    case "HeartbeatResponse":
      return `heartbeat ack, round ${message.readRound}`;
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
      return `${message.rejection ?? `read at ${message.index}`}, request ${message.requestId}`;
    default:
      return message.type;
  }
}

const yesOrNo = (granted: boolean): string => (granted ? "yes" : "no");

function formatRange({ prevLogIndex, entries: { length } }: AppendEntries): string {
  if (length === 0) return "empty";
  return length === 1 ? String(prevLogIndex + 1) : `${prevLogIndex + 1}–${prevLogIndex + length}`;
}

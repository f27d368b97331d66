import { describeConfiguration } from "../../describe.ts";
import { hexadecimal as hex } from "../describe.ts";
import { getTypeName } from "../envelope.ts";
import type { LogLine } from "../printer.ts";
import type { Message, TraceEvent } from "../raft.ts";
import type { ReplicaView } from "../replica-view.ts";
import {
  countedLines,
  describeVerdict,
  skippedCampaignLine,
  timeoutNowLines,
  transferLines,
  voteMessageNames,
} from "./elections.ts";
import { info, warn } from "./levels.ts";
import { membershipLines } from "./membership.ts";
import {
  appendMismatchLine,
  appendRejectedLine,
  droppedProposalLines,
  messageLines,
  progressLine,
  truncateLines,
} from "./replication.ts";

/**
 * Returns the lines that etcd logs where our core traces `event`.
 * @param view - the replica's state before the event.
 * @param cause - the message being handled, or null.
 */
export function toLogLines(event: TraceEvent, view: ReplicaView, cause: Message | null): LogLine[] {
  const id = hex(view.id);
  switch (event.type) {
    case "restore":
      return [
        info(`${id} switched to configuration ${describeConfiguration(view.configuration)}`),
        ...bootLines(view),
      ];
    case "role":
      return [info(`${id} became ${roleWords[event.role]} at term ${event.term}`)];
    case "leader":
      // etcd logs no second line if a change of role has already cleared the leader.
      return event.leaderId === 0 && view.leaderId !== 0
        ? [info(`${id} forgetting leader ${hex(view.leaderId)} at term ${view.term}`)]
        : [];
    case "campaign":
      return [
        ...timeoutNowLines(view, cause),
        info(`${id} is starting a new election at term ${event.term}`),
      ];
    case "campaignSkipped":
      return [...timeoutNowLines(view, cause), skippedCampaignLine(event, view)];
    case "voteRequested":
      return [
        info(
          `${id} [logterm: ${view.log.last.term}, index: ${view.log.last.index}] sent ${voteMessageNames[event.ballot]} request to ${hex(event.voter)} at term ${event.term}`,
        ),
      ];
    case "vote": {
      const name = voteMessageNames[event.ballot];
      const verdict = event.granted ? `cast ${name} for` : `rejected ${name} from`;
      return [info(describeVerdict(view, verdict, event.candidate, event))];
    }
    case "voteCounted":
      return countedLines(event, view);
    case "inLease": {
      const { message, remainingTicks } = event;
      const text = describeVerdict(
        view,
        `ignored ${getTypeName(message)} from`,
        message.from,
        message,
      );
      return [info(`${text}: lease is not expired (remaining ticks: ${remainingTicks})`)];
    }
    case "quorumLost":
      return [warn(`${id} stepped down to follower since quorum is not active`)];
    case "stalled":
      return [warn(`${id} stepped down to follower since its ${event.part} is stalled`)];
    case "transfer":
      return transferLines(event, view, cause);
    case "truncate":
      return truncateLines(event, view);
    case "appendMismatch":
      return [appendMismatchLine(event, view)];
    case "appendRejected":
      return [appendRejectedLine(event, view)];
    case "progress":
      return [progressLine(event, view)];
    case "proposalsDropped":
      return droppedProposalLines(event, view);
    case "higherTerm":
    case "drop":
      return messageLines(event, view);
    default:
      return membershipLines(event, view);
  }
}

const roleWords = {
  follower: "follower",
  preCandidate: "pre-candidate",
  candidate: "candidate",
  leader: "leader",
} as const;

function bootLines(view: ReplicaView): LogLine[] {
  const { id, term, commitIndex, appliedIndex, log, configuration } = view;
  const peers = [...new Set([...configuration.voters, ...configuration.votersOutgoing])]
    .sort((a, b) => a - b)
    .map(hex);
  const state = `term: ${term}, commit: ${commitIndex}, applied: ${appliedIndex}, lastindex: ${log.last.index}, lastterm: ${log.last.term}`;
  return [
    info(`${hex(id)} became follower at term ${term}`),
    info(`newRaft ${hex(id)} [peers: [${peers.join(",")}], ${state}]`),
  ];
}

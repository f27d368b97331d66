import { hexadecimal as hex } from "../describe.ts";
import type { LogLine } from "../printer.ts";
import { listMembers, type Message } from "../raft.ts";
import type { ReplicaView } from "../replica-view.ts";
import { debug, type Event, info, warn } from "./levels.ts";

export const voteMessageNames = { preVote: "MsgPreVote", vote: "MsgVote" } as const;

export function timeoutNowLines({ id, term }: ReplicaView, cause: Message | null): LogLine[] {
  if (cause?.type !== "TimeoutNow") return [];
  return [
    info(
      `${hex(id)} [term ${term}] received MsgTimeoutNow from ${hex(cause.from)} and starts an election to get leadership.`,
    ),
  ];
}

export function skippedCampaignLine(
  { obstacle }: Event<"campaignSkipped">,
  { id, term, leaderId }: ReplicaView,
): LogLine {
  switch (obstacle) {
    case "leader":
      return debug(`${hex(id)} ignoring MsgHup because already leader`);
    case "notVoter":
    case "restoring":
      return warn(`${hex(id)} is unpromotable and can not campaign`);
    case "stalled":
      return warn(
        `${hex(id)} does not campaign at term ${term}: its storage or state machine is stalled`,
      );
    case "unappliedChange":
      return warn(
        `${hex(id)} cannot campaign at term ${term} since there are still pending configuration changes to apply`,
      );
    case "inLease":
      return info(
        `${hex(id)} does not campaign at term ${term}: the lease of ${leaderId === 0 ? "a previous leader" : `leader ${hex(leaderId)}`} has not expired`,
      );
  }
}

/** Describes a replica's response to a candidate. */
export function describeVerdict(
  { id, log, votedFor, term }: ReplicaView,
  verdict: string,
  candidate: number,
  { lastLogTerm, lastLogIndex }: Record<"lastLogTerm" | "lastLogIndex", number>,
): string {
  const own = `[logterm: ${log.last.term}, index: ${log.last.index}, vote: ${hex(votedFor)}]`;
  return `${hex(id)} ${own} ${verdict} ${hex(candidate)} [logterm: ${lastLogTerm}, index: ${lastLogIndex}] at term ${term}`;
}

export function countedLines(event: Event<"voteCounted">, { id }: ReplicaView): LogLine[] {
  const responseType = `${voteMessageNames[event.ballot]}Resp`;
  const rejection = event.granted ? "" : " rejection";
  return [
    info(
      `${hex(id)} received ${responseType}${rejection} from ${hex(event.voter)} at term ${event.term}`,
    ),
    info(
      `${hex(id)} has received ${event.grantedCount} ${responseType} votes and ${event.rejectedCount} vote rejections`,
    ),
  ];
}

export function transferLines(
  { phase, target }: Event<"transfer">,
  view: ReplicaView,
  cause: Message | null,
): LogLine[] {
  const { id, term } = view;
  const to = hex(target);
  switch (phase) {
    case "started":
      return [info(`${hex(id)} [term ${term}] starts to transfer leadership to ${to}`)];
    case "repeated":
      return [
        info(
          `${hex(id)} [term ${term}] transfer leadership to ${to} is in progress, ignores request to same node ${to}`,
        ),
      ];
    case "replaced":
      return [info(`${hex(id)} [term ${term}] abort previous transferring leadership to ${to}`)];
    case "timeoutNow":
      if (cause !== null)
        return [info(`${hex(id)} sent MsgTimeoutNow to ${to} after received MsgAppResp`)];
      return [
        info(
          `${hex(id)} sends MsgTimeoutNow to ${to} immediately as ${to} already has up-to-date log`,
        ),
      ];
    case "rejected":
      return [debug(`${hex(id)} ${describeTransferRejection(target, view)}`)];
    case "aborted":
      // etcd logs nothing when a transfer times out.
      return [];
  }
}

function describeTransferRejection(target: number, { id, configuration }: ReplicaView): string {
  if (!listMembers(configuration).includes(target))
    return `no progress available for ${hex(target)}`;
  if (configuration.learners.includes(target)) return "is learner. Ignored transferring leadership";
  return target === id
    ? "is already leader. Ignored transferring leadership to self"
    : `ignored transferring leadership to ${hex(target)}`;
}

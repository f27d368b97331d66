/** What a reader can choose to see, and the kinds of records that belong to it: the first that fits. */
const groups: readonly (readonly [RegExp, EventGroup])[] = [
  [/^violation$/, "violation"],
  [
    /^(fault|armed):|^net:(fault|heal)$|^aftermath$|^disk:(failure|stall|flip|power|restore|rotOnRead|misdirect)$/,
    "fault",
  ],
  [/^net:(lost|cut)$/, "loss"],
  [/^sent:Heartbeat/, "heartbeat"],
  [/^sent:AppendEntries/, "append"],
  [/^sent:.*Snapshot|^raft:snapshot-|^node:restored$/, "snapshot"],
  [
    /^sent:.*(Vote|TimeoutNow)|^node:(vote|voteCounted|campaign|leader|quorumLost|stalled|transfer)$/,
    "vote",
  ],
  [/^sent:/, "request"],
  [/^raft:commit$|^node:applied$/, "commit"],
  [/^raft:(configuration|compact)$|^node:(append|truncate|appendRejected|change.*)$/, "log"],
  [/^raft:/, "role"],
  [/^call:/, "client"],
  [/^operator:/, "operator"],
  [/^process:|^member:|^node:restore$/, "process"],
];

/** `audit`: what the simulator itself does to the disks, when all nodes are closed. */
export type EventGroup =
  | "violation"
  | "fault"
  | "loss"
  | "heartbeat"
  | "append"
  | "snapshot"
  | "vote"
  | "request"
  | "commit"
  | "log"
  | "role"
  | "client"
  | "operator"
  | "process"
  | "audit"
  | "other";

/** What happens thousands of times and says little, and what is shown as a part of something else. */
const unlisted =
  /^(net:(arrival|retransmit)|timer|turn|delivery|culprit|disk|(disk|client|received|strike):.*)$/;

/** Null for what is no event of its own on the page. */
export function groupOf(kind: string): EventGroup | null {
  return (
    groups.find(([pattern]) => pattern.test(kind))?.[1] ?? (unlisted.test(kind) ? null : "other")
  );
}

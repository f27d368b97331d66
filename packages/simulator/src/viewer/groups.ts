/** Maps record kinds to the groups that the viewer can toggle. The first match wins. */
const groups: readonly (readonly [RegExp, EventGroup])[] = [
  [/^violation$/, "violation"],
  [
    /^(fault|armed):|^net:(fault|heal)$|^recovery$|^disk:(failure|stall|flip|power|restore|rotOnRead|misdirect)$/,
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

/** A filter category. `audit` is the simulator's own disk access after all nodes have closed. */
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

/** Kinds that are too frequent to list, or that are shown as part of another event. */
const unlisted =
  /^(net:(arrival|retransmit)|timer|turn|delivery|culprit|disk|(disk|client|received|inject):.*)$/;

/** Returns the group of a record kind, or null if the page does not list it. */
export function getEventGroup(kind: string): EventGroup | null {
  return (
    groups.find(([pattern]) => pattern.test(kind))?.[1] ?? (unlisted.test(kind) ? null : "other")
  );
}

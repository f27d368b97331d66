import type { RunRecord } from "../run/tracer.ts";

/** The data embedded in the page. Uses tuples to keep the page small. */
export interface Lanes {
  /** Machines in lane order. */
  readonly nodes: readonly string[];
  /** `[time, node, kind, detail, group]`, in time order. */
  readonly events: readonly (readonly [number, string, string, string | number, EventGroup])[];
  /**
   * `[lane, from, to, role, term]`. The role is `down` while the process is dead or the node
   * stopped.
   */
  readonly spans: readonly (readonly [number, number, number, string, number])[];
  /** `[send event, recipient, arrival time (null if lost), label]`. */
  readonly messages: readonly (readonly [number, string, number | null, string])[];
  /**
   * `[invoke event, completion event (-1 if none), node (empty if unknown), label]`, in call order.
   */
  readonly calls: readonly (readonly [number, number, string, string])[];
  readonly periods: readonly Period[];
  /** The event of the first non-linearizable response, or -1. */
  readonly culprit: number;
  readonly end: number;
}

/** Cluster-wide faults. They are recorded with a random node, which is irrelevant. */
const clusterWide =
  /^fault:(halves|bridge|chain|majorityRing|swizzleClog|lateLeader|loss|duplication|blackout)$/;

/** Converts a trace to the page's data. */
export function buildLanes(records: readonly RunRecord[]): Lanes {
  const nodes = [...new Set(records.map(({ node }) => node))]
    .filter((node) => /^n\d+$/.test(node))
    .sort(byNumber);
  const end = records.reduce((latest, { time }) => Math.max(latest, time), 0);
  const listed = records.filter(({ kind }) => getEventGroup(kind) !== null);
  const culprit = placeViolation(listed, records.find(({ kind }) => kind === "culprit")?.index);
  const audit = listed.findIndex(({ node }) => node.endsWith("-reader"));
  const arrivals = matchArrivals(records);
  return {
    nodes,
    events: listed.map((record, at) => {
      const { time, node, kind } = record;
      const group =
        audit >= 0 && at >= audit && kind !== "violation" ? "audit" : getEventGroup(kind);
      return [
        time,
        clusterWide.test(kind) ? "world" : node,
        kind,
        formatDetail(record, arrivals.get(record)),
        group ?? "other",
      ];
    }),
    spans: nodes.flatMap((node, lane) => buildSpans(records, node, lane, end)),
    messages: listed.flatMap((record, at) => {
      const { kind, peer = "", detail } = record;
      return kind.startsWith("sent:")
        ? [[at, peer, arrivals.get(record) ?? null, String(detail).replace(/,.*/, "")] as const]
        : [];
    }),
    calls: buildCalls(listed),
    periods: findFaultPeriods(records, end),
    culprit,
    end,
  };
}

const byNumber = (a: string, b: string): number => Number(a.slice(1)) - Number(b.slice(1));

/**
 * Moves a linearizability violation, which is detected at the end of the run, next to the response
 * that caused it.
 * @returns the index of that response, or -1.
 */
function placeViolation(listed: RunRecord[], index: number | undefined): number {
  const culprit = listed.findIndex((record) => index !== undefined && record.index === index);
  const found = listed.findIndex(({ kind }) => kind === "violation");
  const [response, violation] = [listed[culprit], listed[found]];
  if (response === undefined || violation === undefined || found < culprit) return -1;
  listed.splice(found, 1);
  listed.splice(culprit + 1, 0, {
    ...violation,
    time: response.time,
    node: response.peer ?? "world",
  });
  return culprit;
}

function formatDetail(
  { time, kind, detail, peer, index }: RunRecord,
  arrival: number | undefined,
): string | number {
  if (kind.startsWith("sent:"))
    return `→ ${peer} ${detail} (${arrival === undefined ? "never arrived" : `${(arrival - time).toFixed(1)} ms`})`;
  if (kind.startsWith("call:"))
    return `${kind === "call:invoke" ? "called" : "returned"} ${index}${peer === undefined ? "" : ` on ${peer}`}: ${detail}`;
  return kind === "net:lost" || kind === "net:cut" ? `a packet from ${detail}` : detail;
}

function buildCalls(listed: readonly RunRecord[]): Lanes["calls"] {
  const calls: Lanes["calls"][number][] = [];
  const open = new Map<string, { place: number; called: number }>();
  for (const [at, { node, kind, detail, peer = "" }] of listed.entries()) {
    if (kind === "call:invoke") open.set(node, { place: calls.length, called: at });
    const call = kind.startsWith("call:") ? open.get(node) : undefined;
    if (call !== undefined)
      calls[call.place] = [call.called, at === call.called ? -1 : at, peer, String(detail)];
  }
  return calls;
}

/** Splits a node's timeline at each role change, start, pause and stop. */
function buildSpans(
  records: readonly RunRecord[],
  node: string,
  lane: number,
  end: number,
): Lanes["spans"][number][] {
  const spans: Lanes["spans"][number][] = [];
  let [since, role, term] = [0, "down", 0];
  let roleBeforePause = role;
  const next = (time: number, nextRole: string, nextTerm: number): void => {
    if (time > since) spans.push([lane, since, time, role, term]);
    [since, role, term] = [time, nextRole, nextTerm];
  };
  for (const { time, node: of, kind, detail } of records) {
    if (of !== node) continue;
    if (kind === "process:crash" || kind === "process:kill" || kind === "member:stopped")
      next(time, "down", term);
    else if (kind === "process:pause") {
      roleBeforePause = role;
      next(time, "paused", term);
    } else if (kind === "process:resume") next(time, roleBeforePause, term);
    else if (kind === "process:start") next(time, "follower", term);
    else if (kind === "node:restore") term = Number(/\d+/.exec(String(detail))?.[0] ?? term);
    else if (/^raft:(follower|preCandidate|candidate|leader)$/.test(kind))
      next(time, kind.slice("raft:".length), Number(detail));
  }
  next(end, "", 0);
  return spans;
}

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
type EventGroup =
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
function getEventGroup(kind: string): EventGroup | null {
  return (
    groups.find(([pattern]) => pattern.test(kind))?.[1] ?? (unlisted.test(kind) ? null : "other")
  );
}

/**
 * Returns the arrival time of each sent message that was received. Messages have no IDs, so among
 * identical messages the latest possible ones are assumed to have arrived, in order.
 */
function matchArrivals(records: readonly RunRecord[]): Map<RunRecord, number> {
  const arrivals = new Map<RunRecord, number>();
  const unmatched = new Map<string, number[]>();
  for (const record of records.toReversed()) {
    const { time, node, kind, detail, peer } = record;
    if (kind.startsWith("received:")) {
      const key = `${peer} ${node} ${detail}`;
      unmatched.set(key, [...(unmatched.get(key) ?? []), time]);
    } else if (kind.startsWith("sent:")) {
      const arrival = unmatched.get(`${node} ${peer} ${detail}`)?.shift();
      if (arrival !== undefined) arrivals.set(record, arrival);
    }
  }
  return arrivals;
}

/** A fault with a duration: `[from, to, label]`. */
type Period = [number, number, string];

/** Faults that end after their duration. */
const timed = /^inject:(latency|mtuBlackhole|slowLink|diskFull|tooManyFiles)$/;
/** Faults that last until the next one of the same kind. */
const untilNext = /^inject:(loss|duplication)$/;

/** Returns the periods of partitions, clogs, and link and disk faults. */
function findFaultPeriods(records: readonly RunRecord[], end: number): Period[] {
  const faultsEnd = records.find(({ kind }) => kind === "recovery")?.time ?? end;
  const periods: Period[] = [];
  const close = (what: string, time: number): void => {
    const open = periods.find(([, to, name]) => name === what && to > time);
    if (open !== undefined) open[1] = time;
  };
  for (const { time, node, kind, detail } of records) {
    const name = kind.slice(kind.indexOf(":") + 1);
    if (kind === "net:fault") periods.push([time, end, String(detail)]);
    else if (kind === "net:heal") close(String(detail), time);
    else if (kind === "disk:stall")
      periods.push([time, Math.min(end, time + Number(detail)), `slowDisk ${node}`]);
    else if (timed.test(kind) && detail !== 0)
      periods.push([time, Math.min(faultsEnd, time + Number(detail)), `${name} ${node}`]);
    else if (untilNext.test(kind)) {
      close(name, time);
      if (detail !== 0) periods.push([time, faultsEnd, name]);
    }
  }
  return periods;
}

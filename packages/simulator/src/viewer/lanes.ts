import type { RunRecord } from "../run/narrator.js";
import { arrivalsOf, type Period, periodsOf } from "./durations.js";
import { type EventGroup, groupOf } from "./groups.js";

/** What a page is drawn from: short names, for there are many. */
export interface Lanes {
  /** Machines in the order of their lanes. */
  readonly nodes: readonly string[];
  /** `[time, who, kind, detail, group]`, in order of time. */
  readonly events: readonly (readonly [number, string, string, string | number, EventGroup])[];
  /** `[lane, from, to, role, term]`: `down` while there is no process, or its node has stopped. */
  readonly spans: readonly (readonly [number, number, number, string, number])[];
  /** `[event of its sending, to whom, when it arrived (null: never), label]`. */
  readonly messages: readonly (readonly [number, string, number | null, string])[];
  /** `[event of the call, event of its end (-1: none), node (empty: not known), label]`, in order of call. */
  readonly calls: readonly (readonly [number, number, string, string])[];
  readonly periods: readonly Period[];
  /** The event of the answer that nothing explains; -1 if there is none. */
  readonly culprit: number;
  readonly end: number;
}

/** Every fault is recorded with a node that was drawn for it; these take no notice of which. */
const ofAll =
  /^fault:(halves|bridge|chain|majorityRing|swizzleClog|lateLeader|loss|duplication|blackout)$/;

/** Makes lanes of a trace. */
export function lanesOf(records: readonly RunRecord[]): Lanes {
  const nodes = [...new Set(records.map(({ node }) => node))]
    .filter((node) => /^n\d+$/.test(node))
    .sort(byNumber);
  const end = records.reduce((latest, { time }) => Math.max(latest, time), 0);
  const listed = records.filter(({ kind }) => groupOf(kind) !== null);
  const culprit = placeViolation(listed, records.find(({ kind }) => kind === "culprit")?.index);
  const audit = listed.findIndex(({ node }) => node.endsWith("-reader"));
  const arrivals = arrivalsOf(records);
  return {
    nodes,
    events: listed.map((record, at) => {
      const { time, node, kind } = record;
      const group = audit >= 0 && at >= audit && kind !== "violation" ? "audit" : groupOf(kind);
      return [
        time,
        ofAll.test(kind) ? "world" : node,
        kind,
        wordsOf(record, arrivals.get(record)),
        group ?? "other",
      ];
    }),
    spans: nodes.flatMap((node, lane) => spansOf(records, node, lane, end)),
    messages: listed.flatMap((record, at) => {
      const { kind, peer = "", detail } = record;
      return kind.startsWith("sent:")
        ? [[at, peer, arrivals.get(record) ?? null, String(detail).replace(/,.*/, "")] as const]
        : [];
    }),
    calls: callsOf(listed),
    periods: periodsOf(records, end),
    culprit,
    end,
  };
}

const byNumber = (a: string, b: string): number => Number(a.slice(1)) - Number(b.slice(1));

/** A history is judged when all is over; this moves the verdict to the answer that it is about. @returns the place of that answer, or -1. */
function placeViolation(listed: RunRecord[], index: number | undefined): number {
  const culprit = listed.findIndex((record) => index !== undefined && record.index === index);
  const found = listed.findIndex(({ kind }) => kind === "violation");
  const [answer, violation] = [listed[culprit], listed[found]];
  if (answer === undefined || violation === undefined || found < culprit) return -1;
  listed.splice(found, 1);
  listed.splice(culprit + 1, 0, { ...violation, time: answer.time, node: answer.peer ?? "world" });
  return culprit;
}

function wordsOf(
  { time, kind, detail, peer, index }: RunRecord,
  arrival: number | undefined,
): string | number {
  if (kind.startsWith("sent:"))
    return `→ ${peer} ${detail} (${arrival === undefined ? "never arrived" : `${(arrival - time).toFixed(1)} ms`})`;
  if (kind.startsWith("call:"))
    return `${kind === "call:invoke" ? "called" : "returned"} ${index}${peer === undefined ? "" : ` on ${peer}`}: ${detail}`;
  return kind === "net:lost" || kind === "net:cut" ? `a packet from ${detail}` : detail;
}

function callsOf(listed: readonly RunRecord[]): Lanes["calls"] {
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

/** From one change of role, or of life, to the next. */
function spansOf(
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

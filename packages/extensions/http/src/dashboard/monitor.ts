import type { Alarm, NodeStatus } from "@octopii/core";
import {
  type ClusterEvent,
  type DashboardState,
  getClusterPage,
  type MemberRow,
  type Sample,
} from "@octopii/dashboard";
import type { Clock, NodeId } from "@octopii/interfaces";
import { describeAlarm, findProblems } from "../problems.ts";
import { createReply, type Routes } from "../router.ts";
import type { MemberReport, PollMembers } from "./member-report.ts";

const maxEvents = 100;

/** The page polls once per second. More viewers cause no more polls. */
const minIntervalMs = 900;
/** A longer interval between polls hides when the writes and events happened. */
const maxIntervalMs = 5_000;
const maxSamples = 330;

/**
 * Polls a cluster on demand and keeps about five minutes of history.
 *
 * The server polls the members, so that the browser needs one address and no certificate.
 */
export class Monitor {
  readonly log: EventLog = new EventLog();
  readonly #poll: PollMembers;
  readonly #clock: Clock;
  readonly #samples: Sample[] = [];
  /** The last status received from each current member. */
  #known = new Map<NodeId, NodeStatus | undefined>();
  #previous: readonly MemberReport[] = [];
  #polledAt = Number.NEGATIVE_INFINITY;
  #pollEndedAt = Number.NEGATIVE_INFINITY;
  #isPolling = false;
  #state: Promise<DashboardState> | null = null;

  constructor(poll: PollMembers, clock: Clock) {
    this.#poll = poll;
    this.#clock = clock;
  }

  /** Polls the members, unless a poll is running or recent. */
  read(): Promise<DashboardState> {
    const elapsedMs = this.#clock.now() - this.#polledAt;
    if (this.#state !== null && (this.#isPolling || elapsedMs < minIntervalMs)) return this.#state;
    this.#polledAt = this.#clock.now();
    this.#isPolling = true;
    this.#state = this.#update(elapsedMs).finally(() => {
      this.#isPolling = false;
    });
    return this.#state;
  }

  async #update(elapsedMs: number): Promise<DashboardState> {
    const time = this.#clock.wallTime();
    const reports = await this.#poll();
    this.#recordEvents(reports);
    this.#pollEndedAt = this.#clock.now();
    const before = this.#previous.flatMap(({ status }) => status ?? []);
    const now = reports.flatMap(({ status }) => status ?? []);
    this.#previous = reports;
    this.#known = new Map(reports.map(({ id, status }) => [id, status ?? this.#known.get(id)]));
    const known = [...this.#known.values()].flatMap((status) => status ?? []);
    const term = Math.max(0, ...known.map((status) => status.term));
    const [leader] = now.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
    const members = reports.map((report) => toRow(report, known, now, leader));
    const hasRates = elapsedMs <= maxIntervalMs && before.length > 0 && now.length > 0;
    const entries = Math.max(0, getCommitIndex(now) - getCommitIndex(before));
    this.#samples.push({
      time,
      entriesPerSecond: hasRates ? (entries * 1_000) / elapsedMs : null,
      commitLatencyMs: hasRates ? getMeanLatencyMs(before, now) : null,
      lag: Object.fromEntries(members.map(({ id, lag }) => [id, lag])),
    });
    this.#samples.splice(0, this.#samples.length - maxSamples);
    return {
      cluster: known[0]?.cluster ?? "",
      mayBeStore: known.every((one) => !one.isTyped && one.stateMachine?.startsWith("store/")),
      leaderId: leader?.id ?? null,
      term,
      lastBackupAt: leader?.lastBackupAt ?? null,
      members,
      samples: this.#samples,
      events: this.log.events,
    };
  }

  /**
   * A status does not say when its leader was elected or its alarms were raised. An event therefore
   * gets the current time only if a recent poll showed the state before it.
   */
  #recordEvents(reports: readonly MemberReport[]): void {
    const isRecent = this.#polledAt - this.#pollEndedAt <= maxIntervalMs;
    const time = isRecent ? this.#clock.wallTime() : null;
    for (const { id, status } of reports) {
      const previous = this.#previous.find((report) => report.id === id)?.status;
      if (previous && status === null) this.log.add("down", `Node ${id} is not responding`, time);
      if (previous === null && status !== null)
        this.log.add("up", `Node ${id} is responding`, time);
    }
    const observedIds = this.#previous.flatMap(({ status }) => status?.id ?? []);
    for (const { id, status } of reports) {
      if (status === null) continue;
      this.log.observeLeader(status.leaderId, status.term, observedIds.length > 0 ? time : null);
      this.log.observeAlarms(status, observedIds.includes(id) ? time : null);
    }
  }
}

/** Creates the routes of the page and of the data that it polls. */
export function createDashboardRoutes(monitor: Monitor): Routes {
  return {
    "/": () => {
      const { html, policy } = getClusterPage();
      return createReply(200, html, {
        "content-type": "text/html; charset=utf-8",
        "content-security-policy": `${policy}; frame-ancestors 'self'`,
      });
    },
    "/dashboard.json": async () =>
      createReply(200, JSON.stringify(await monitor.read()), {
        "content-type": "application/json",
      }),
  };
}

function getCommitIndex(statuses: readonly NodeStatus[]): number {
  return Math.max(0, ...statuses.map(({ commitIndex }) => commitIndex));
}

function getMeanLatencyMs(before: readonly NodeStatus[], now: readonly NodeStatus[]) {
  let count = 0;
  let totalMs = 0;
  for (const { id, commitLatency: to } of now) {
    const from = before.find((status) => status.id === id)?.commitLatency;
    // A restart resets the totals.
    if (from === undefined || to.count <= from.count || to.totalMs < from.totalMs) continue;
    count += to.count - from.count;
    totalMs += to.totalMs - from.totalMs;
  }
  return count === 0 ? null : totalMs / count;
}

function toRow(
  { id, address, status }: MemberReport,
  known: readonly NodeStatus[],
  responding: readonly NodeStatus[],
  leader: NodeStatus | undefined,
): MemberRow {
  const last = known.find((other) => other.id === id);
  const findIn = (view: NodeStatus | undefined) => view?.members.find((member) => member.id === id);
  const isLearner = findIn(leader ?? last)?.membership === "learner";
  // A member that has never responded has applied at most what the leader has sent it. A new leader
  // reports a match index of 0 until the member has responded to it.
  const applied = last?.appliedIndex ?? (findIn(leader)?.matchIndex || null);
  const problems = status === null ? [] : findProblems(status);
  const pendingVote = findIn(leader)?.pendingVote;
  if (pendingVote) problems.push({ reason: "recovering", message: pendingVote.message });
  const files = status?.files;
  // After a start, a member is incomplete until it has compared its copies with the leader's list.
  const isCheckingFiles = files?.isComplete === false && files.missingCount === 0;
  if (files?.isComplete === false && !isCheckingFiles)
    problems.push({
      reason: "recovering",
      message: `Missing files: ${files.missingCount}. Lost files: ${files.lostCount}.`,
    });
  return {
    id,
    address,
    role: status === null ? "down" : isLearner ? "learner" : status.role,
    octopiiVersion: last?.octopiiVersion ?? null,
    version: last?.version ?? null,
    release: last?.release ?? null,
    stateVersion: last?.stateVersion ?? null,
    term: last?.term ?? null,
    appliedIndex: last?.appliedIndex ?? null,
    lag:
      applied === null || leader === undefined ? null : Math.max(0, leader.commitIndex - applied),
    disk: last?.disk ?? null,
    ...(last?.isBackupPerNode && { lastBackupAt: last.lastBackupAt }),
    problems,
    isCheckingFiles,
    connectionError: responding.map((view) => findIn(view)?.connectionError).find(Boolean) ?? null,
  };
}

/** Records each election, alarm and outage once, however often it is observed. */
class EventLog {
  /** Newest first. */
  readonly events: ClusterEvent[] = [];
  readonly #alarms = new Map<NodeId, readonly string[]>();
  #term = 0;

  add(kind: ClusterEvent["kind"], text: string, time: number | null): void {
    this.events.unshift({ time, kind, text });
    this.events.splice(maxEvents);
  }

  observeAlarms({ id, alarms }: NodeStatus, time: number | null): void {
    for (const type of this.#alarms.get(id) ?? [])
      if (!alarms.some((alarm) => alarm.type === type)) this.clearAlarm(id, type, time);
    for (const alarm of alarms) this.raiseAlarm(id, alarm, time);
  }

  /** @param leaderId - 0 if no leader is known. */
  observeLeader(leaderId: NodeId, term: number, time: number | null): void {
    if (leaderId === 0 || term <= this.#term) return;
    this.#term = term;
    this.add("election", `Node ${leaderId} is the leader in term ${term}`, time);
  }

  raiseAlarm(id: NodeId, alarm: Alarm, time: number | null): void {
    const active = this.#alarms.get(id) ?? [];
    if (active.includes(alarm.type)) return;
    this.#alarms.set(id, [...active, alarm.type]);
    this.add("alarm", `Node ${id} raised ${describeAlarm(alarm)}`, time);
  }

  clearAlarm(id: NodeId, type: string, time: number | null): void {
    const active = this.#alarms.get(id) ?? [];
    if (!active.includes(type)) return;
    const remaining = active.filter((other) => other !== type);
    if (remaining.length > 0) this.#alarms.set(id, remaining);
    else this.#alarms.delete(id);
    this.add("cleared", `Node ${id} cleared ${type}`, time);
  }
}

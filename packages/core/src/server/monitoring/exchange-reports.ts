import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import { toCallerError } from "../../protocol/error-mapping.js";
import { statusMethod } from "../../protocol/methods.js";
import type { HashReport } from "../../replication/divergence/divergence-detector.js";
import type { BackupMoment } from "../../types/backup.js";
import { isCoreError } from "../../types/errors.js";
import { BusyLeaderRelief } from "../busy-leader.js";
import type { StateRepairer } from "../disk/state-repairer.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { Timekeeper, type TimeReport } from "../time/timekeeper.js";

/** More rounds than an ordinary election takes. */
const minLeaderlessRounds = 3;

const roundMs = 1_000;

/** The message that each member sends to the others once per round. */
export interface MemberReport {
  readonly time: TimeReport;
  /** Null between rounds, and while the sender has no state to compare. */
  readonly hashes: HashReport | null;
  /** How long a turn of the sender's event loop takes, in milliseconds. */
  readonly turnMs: number;
  /** The end of the continuous backup, if the sender knows of one. */
  readonly backup?: BackupMoment;
}

export const memberReportMethod: OneWayMethod<MemberReport> = defineOneWay(
  "octopii.report",
  cborCodec<MemberReport>(),
);

/**
 * Sends this replica's hashes, clock and load to the other members once per round, and compares
 * theirs with its own, until the node closes. A lost report is made up for by the next one.
 */
export function exchangeReports(
  context: NodeContext,
  { rpc, memberCalls, group }: Pick<RunningNode, "rpc" | "memberCalls" | "group">,
  repairer: StateRepairer,
): Pick<RunningNode, "isStateConfirmed" | "timekeeper" | "removal" | "backup"> {
  const { config, dependencies } = context;
  const { id, cluster } = config;
  const { polls } = dependencies;
  const { raft, stateMachine, alarms } = group;
  const { detector } = repairer;
  const relief = new BusyLeaderRelief(context, { rpc, group, memberCalls });
  const backup: RunningNode["backup"] = { position: null };
  const send = (member: NodeId, time: TimeReport, hashes: HashReport | null = null): void =>
    void memberCalls.notify(
      member,
      memberReportMethod,
      { time, hashes, turnMs: relief.turnMs, ...(backup.position && { backup: backup.position }) },
      {},
    );
  const timekeeper = new Timekeeper(context, group, send);
  const removal = new RemovalDetector(context, { memberCalls, group });
  rpc.router.onOneWay(memberReportMethod, ({ time, hashes, turnMs, ...report }, { peer }) => {
    const { configuration } = raft.status();
    const from = listMembers(configuration).find((member) => member === peer.nodeId);
    if (from === undefined || (peer.cluster ?? cluster) !== cluster) return;
    timekeeper.receive(from, time);
    relief.receive(from, turnMs);
    if (from === raft.leaderId) backup.position = report.backup ?? null;
    const own = stateMachine.getHashes();
    if (own === null || hashes === null) return;
    detector.compare(own, from, hashes);
    detector.updateAlarm(configuration);
  });
  const runRound = (): void => {
    if (raft.stoppedBy !== null) return;
    polls.setTimer(roundMs, runRound);
    repairer.runRound();
    removal.runRound(roundMs);
    const failure = stateMachine.sampleDigest();
    if (failure === null) alarms.clear("digestFailed");
    else if (!alarms.list().some(({ type }) => type === "digestFailed")) {
      const message = `digest() failed: ${failure}. The state of this node is not compared with other replicas until you fix it.`;
      alarms.raise({ type: "digestFailed", message });
    }
    const { configuration } = raft.status();
    detector.updateAlarm(configuration);
    const own = stateMachine.getHashes();
    timekeeper.runRound();
    if (configuration.voters.length > 1) void relief.runRound();
    for (const member of listMembers(configuration)) {
      if (member === id) continue;
      const hashes = own && { ...own, hasMajority: detector.outvotes(member) };
      send(member, timekeeper.createReport(member), hashes);
    }
  };
  polls.setTimer(roundMs, runRound);
  const isStateConfirmed = (index: number): boolean => {
    const own = stateMachine.getHashes();
    if (own === null) return false;
    const [, lastCommandIndex = 0] = own.results.at(-1) ?? [];
    const hasDigest = dependencies.stateMachine.digest !== undefined && !alarms.get("digestFailed");
    const { configuration } = raft.status();
    return detector.isConfirmed(configuration, Math.min(index, lastCommandIndex), hasDigest);
  };
  return { isStateConfirmed, timekeeper, removal, backup };
}

/** A member's status, or its refusal to serve a removed node, which does not say how old it is. */
type Report = { readonly appliedIndex: number; readonly isListed: boolean } | "refused";

/** Follows the newest status, unless refusals outnumber the statuses that list this node. */
export function isRemovalLikely(reports: readonly Report[]): boolean {
  const statuses = reports.filter((report) => report !== "refused");
  const [newest] = statuses.sort((a, b) => b.appliedIndex - a.appliedIndex);
  const refusals = reports.length - statuses.length;
  return newest?.isListed === false || refusals > statuses.filter((one) => one.isListed).length;
}

/**
 * Finds out whether this node was removed while it was unreachable. No leader sends it that entry,
 * so it polls the members for as long as it has no leader. A member may be stale, so the result
 * affects only errors and the status, and the next poll or a leader replaces it.
 */
class RemovalDetector {
  /** Whether a member reports a removal that this node has not applied. */
  isRemoved = false;
  readonly #context: NodeContext;
  readonly #running: Pick<RunningNode, "memberCalls" | "group">;
  #leaderlessRounds = 0;

  constructor(context: NodeContext, running: Pick<RunningNode, "memberCalls" | "group">) {
    this.#context = context;
    this.#running = running;
  }

  /** @param timeoutMs - How long to wait for the members' responses. */
  runRound(timeoutMs: number): void {
    const { raft } = this.#running.group;
    const isCutOff = raft.leaderId === 0 && raft.isMember(this.#context.config.id);
    this.#leaderlessRounds = isCutOff ? this.#leaderlessRounds + 1 : 0;
    if (!isCutOff) this.#record(false);
    else if (this.#leaderlessRounds >= minLeaderlessRounds) void this.#poll(timeoutMs);
  }

  async #poll(timeoutMs: number): Promise<void> {
    const { raft } = this.#running.group;
    const { id, configuration } = raft.status();
    const others = listMembers(configuration).filter((member) => member !== id);
    const answers = await Promise.all(others.map((one) => this.#fetchReport(one, timeoutMs)));
    const reports = answers.filter((answer) => answer !== null);
    if (raft.leaderId === 0 && reports.length > 0) this.#record(isRemovalLikely(reports));
  }

  /** Returns null if the member does not know, or does not respond. */
  async #fetchReport(member: NodeId, timeoutMs: number): Promise<Report | null> {
    const { memberCalls, group } = this.#running;
    try {
      // With `discovery`, a removed node may read the status.
      const status = await memberCalls.callNow(member, statusMethod, undefined, { timeoutMs });
      const { id, appliedIndex } = group.raft.status();
      if (appliedIndex === 0 || status.appliedIndex < appliedIndex) return null;
      const isListed = status.members.some((one) => one.id === id);
      return { appliedIndex: status.appliedIndex, isListed };
    } catch (cause) {
      const error = toCallerError(cause);
      return isCoreError(error) && error.details.role === "removed" ? "refused" : null;
    }
  }

  #record(isRemoved: boolean): void {
    if (isRemoved === this.isRemoved) return;
    this.isRemoved = isRemoved;
    this.#running.group.raft.setRemoved(isRemoved);
    if (!isRemoved) return;
    const { config, dependencies } = this.#context;
    dependencies.logger.warn(
      {},
      `A member reports that this node was removed from the cluster. Stop it, or add it again with "octopii members add ${config.id} ${config.address}".`,
    );
  }
}

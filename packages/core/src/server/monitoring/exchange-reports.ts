import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import type { HashReport } from "../../replication/divergence/divergence-detector.js";
import type { StateRepairer } from "../disk/state-repairer.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { Timekeeper, type TimeReport } from "../time/timekeeper.js";
import { RemovalDetector } from "./removal-detector.js";

const roundMs = 1_000;

/** The message that each member sends to the others once per round. */
export interface MemberReport {
  readonly time: TimeReport;
  /** Null between rounds, and while the sender has no state to compare. */
  readonly hashes: HashReport | null;
}

export const memberReportMethod: OneWayMethod<MemberReport> = defineOneWay(
  "octopii.report",
  cborCodec<MemberReport>(),
);

/**
 * Sends this replica's hashes and clock to the other members once per round, and compares theirs
 * with its own, until the node closes. A lost report is made up for by the next one.
 */
export function exchangeReports(
  context: NodeContext,
  { rpc, memberCalls, group }: Pick<RunningNode, "rpc" | "memberCalls" | "group">,
  repairer: StateRepairer,
): Pick<RunningNode, "isStateConfirmed" | "timekeeper" | "removal"> {
  const { config, dependencies } = context;
  const { id, cluster } = config;
  const { polls } = dependencies;
  const { raft, stateMachine, alarms } = group;
  const { detector } = repairer;
  const send = (member: NodeId, time: TimeReport, hashes: HashReport | null = null): void =>
    void memberCalls.notify(member, memberReportMethod, { time, hashes }, {});
  const timekeeper = new Timekeeper(context, group, send);
  const removal = new RemovalDetector(context, { memberCalls, group });
  rpc.router.onOneWay(memberReportMethod, ({ time, hashes }, { peer }) => {
    const { configuration } = raft.status();
    const from = listMembers(configuration).find((member) => member === peer.nodeId);
    if (from === undefined || (peer.cluster ?? cluster) !== cluster) return;
    timekeeper.receive(from, time);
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
  return { isStateConfirmed, timekeeper, removal };
}

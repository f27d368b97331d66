import { listMembers } from "@octopii/raft";
import { cborCodec, defineOneWay, type OneWayMethod } from "@octopii/rpc";
import {
  DivergenceDetector,
  type HashReport,
} from "../../replication/divergence/divergence-detector.js";
import type { NodeContext, RunningNode } from "../node-context.js";

const roundMs = 1_000;

export const hashesMethod: OneWayMethod<HashReport> = defineOneWay(
  "octopii.hashes",
  cborCodec<HashReport>(),
);

/**
 * Sends this replica's hashes to the other members once per round, and compares theirs with its
 * own, until the node closes. A lost report is made up for by the next one.
 * @returns See {@link RunningNode.isStateConfirmed}.
 */
export function exchangeHashes(
  { config: { id, cluster }, dependencies }: NodeContext,
  { rpc, memberCalls, group }: Pick<RunningNode, "rpc" | "memberCalls" | "group">,
): RunningNode["isStateConfirmed"] {
  const { scheduler } = dependencies;
  const { raft, stateMachine, alarms } = group;
  const detector = new DivergenceDetector(id, alarms);
  rpc.router.onOneWay(hashesMethod, (report, { peer }) => {
    const { configuration } = raft.status();
    const from = listMembers(configuration).find((member) => member === peer.nodeId);
    if (from === undefined || (peer.cluster ?? cluster) !== cluster) return;
    const own = stateMachine.getHashes();
    if (own === null) return;
    detector.compare(own, from, report);
    detector.updateAlarm(configuration);
  });
  const runRound = (): void => {
    if (raft.stoppedBy !== null) return;
    scheduler.setTimer(roundMs, runRound);
    const failure = stateMachine.sampleDigest();
    if (failure === null) alarms.clear("digestFailed");
    else if (!alarms.list().some(({ type }) => type === "digestFailed")) {
      const message = `digest() failed: ${failure}. The state of this node is not compared with other replicas until you fix it.`;
      alarms.raise({ type: "digestFailed", message });
    }
    const { configuration } = raft.status();
    detector.updateAlarm(configuration);
    const own = stateMachine.getHashes();
    if (own === null) return;
    const report = { ...own, hasMajority: detector.hasMajority };
    for (const member of listMembers(configuration))
      if (member !== id) memberCalls.notify(member, hashesMethod, report, {});
  };
  scheduler.setTimer(roundMs, runRound);
  return (index) => {
    const own = stateMachine.getHashes();
    if (own === null) return false;
    const [, lastCommandIndex = 0] = own.results.at(-1) ?? [];
    const hasDigest = dependencies.stateMachine.digest !== undefined && !alarms.get("digestFailed");
    const { configuration } = raft.status();
    return detector.isConfirmed(configuration, Math.min(index, lastCommandIndex), hasDigest);
  };
}
